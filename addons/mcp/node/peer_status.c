// SPDX-License-Identifier: Apache-2.0
/* peer_status.c - sets the status of a registered peer, which is `doing` in its metadata */
#include "addons/mcp/node/peer_status.h"

#include <string.h>

#include "addons/mcp/node/limits.h"
#include "base/json_scan.h"
#include "base/json_writer.h"
#include "base/utf8.h"
#include "node/cluster/control_message.h"
#include "node/registry/api/addon.h"
#include "node/registry/api/api_command.h"
#include "node/registry/peers/peer_record.h"

/* A note has its kind and the status's length in one byte each, the status, and the peer's ID. */
#define NOTE_HEAD_BYTES 2

static void metadata_write(struct buffer *out, struct span metadata, struct span status)
{
    struct json_writer json;
    struct json_members members;
    struct json_member member;

    writer_begin(&json, out);
    writer_object_open(&json);
    if (metadata.len > 0 && json_scan_members_begin(&members, metadata))
        while (json_scan_members_next(&members, &member)) {
            if (json_scan_equals(member.key, span_of_text("doing")))
                continue;
            writer_raw_key(&json, member.key);
            writer_raw(&json, member.value);
        }
    if (status.len > 0)
        writer_put_text(&json, "doing", status);
    writer_object_close(&json);
}

static bool record_send(struct api *api, const struct record *record, struct permit permit)
{
    struct gossip_registration registration = {
        .peer = record->peer, .has_shown = true, .permit = permit};
    struct record_change change = {.kind = RECORD_DESCRIBE, .registration = &registration};

    memcpy(registration.shown_hash, record->token_hash, LEASE_TOKEN_HASH_BYTES);
    (void)peer_record_change(api, &change);
    return api_tell_core(
        api, &(struct gossip_command){.kind = GOSSIP_REGISTER, .registration = &registration});
}

static bool status_note_send(struct api *api, const struct record *record, struct span status)
{
    uint8_t text[NOTE_HEAD_BYTES + AGENT_STATUS_MAX + PEER_ID_MAX_BYTES] = {NOTE_PEER_STATUS,
                                                                            (uint8_t)status.len};
    struct span id = record->peer.peer_id;
    struct span note = span_of(text, NOTE_HEAD_BYTES + status.len + id.len);

    memcpy(text + NOTE_HEAD_BYTES, status.data, status.len);
    memcpy(text + NOTE_HEAD_BYTES + status.len, id.data, id.len);
    return control_message_send(api->options.bridge, record->home, 0, note);
}

/* If the home node cannot get the note, any MCP call adopts a peer without a check anyway. */
static bool change_send(struct api *api, const struct view_peer *peer, const struct record *record,
                        struct span status, struct permit permit)
{
    bool is_orphaned = view_peer_is_orphaned(&api->view, peer);

    if (!is_orphaned && record->home == api->view.own_tag)
        return record_send(api, record, permit);
    if (!is_orphaned && view_member_find(&api->view, record->home) != NULL)
        return status_note_send(api, record, status);
    return !health_is_node_managed(record) && record_send(api, record, permit);
}

const char *peer_status_set(struct api *api, const struct view_peer *peer, struct span status,
                            struct permit permit)
{
    struct buffer metadata;
    struct record record;
    const char *error = NULL;

    statement_record_of(peer->record, &record);
    if (record.peer.is_signed)
        return "This peer signs its own record, so only its own program can change its status.";
    if (addon_is_off_at(view_home_of(&api->view, peer)->member, MCP_FLAG))
        return "MCP is disabled on this peer's home node (--mcp off), so its status cannot change.";
    size_t room = PEER_METADATA_ROOM(record.peer.metadata.len);
    buffer_init(&metadata, SIZE_MAX);
    metadata_write(&metadata, record.peer.metadata, status);
    record.peer.metadata = buffer_span(&metadata);
    if (metadata.len > room)
        error = "doing: does not fit into this peer's metadata; use a shorter status";
    else if (!change_send(api, peer, &record, status, permit))
        error = "This peer's home node is unavailable; try again later.";
    buffer_free(&metadata);
    return error;
}

void peer_status_on_note(struct api *api, struct span note)
{
    if (note.len <= NOTE_HEAD_BYTES || note.len - NOTE_HEAD_BYTES <= note.data[1])
        return;
    struct span status = span_of(note.data + NOTE_HEAD_BYTES, note.data[1]);
    struct span id = span_of(status.data + status.len, note.len - NOTE_HEAD_BYTES - status.len);

    if (status.len <= AGENT_STATUS_MAX && utf8_is_valid(status) &&
        view_is_home_of(&api->view, id) && !view_is_static_service(&api->view, id))
        (void)peer_status_set(api, view_peer_find(&api->view, id), status, (struct permit){0});
}

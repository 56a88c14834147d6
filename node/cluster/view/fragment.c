// SPDX-License-Identifier: Apache-2.0
/* fragment.c - a bounded cache of peers as JSON, complete except for `last_seen` */
#include "node/cluster/view/fragment.h"

#include <assert.h>
#include <string.h>

#include "base/json_scan.h"
#include "base/json_writer.h"
#include "base/mem.h"
#include "node/system/time_text.h"

/* Maximum size of a peer as JSON. Escaping turns one byte into up to six characters, as in
 * "\u0001", and the member names take the rest. */
#define FRAGMENT_MAX_BYTES (6 * STATEMENT_MAX_BYTES + PEER_METADATA_MAX_BYTES + 256)

/* The member names alone are longer than this. */
#define FRAGMENT_MIN_BYTES 70
static_assert(FRAGMENTS_MAX_BYTES / FRAGMENT_MIN_BYTES < VIEW_SLOT_MAX(VIEW_FRAGMENT_BITS),
              "view_peer.fragment is wide enough");

static struct fragment *fragment_cached(const struct view *view, const struct view_peer *peer)
{
    return *(struct fragment **)cells_at(&view->fragments.pointers, peer->fragment);
}

void fragment_drop(struct view *view, struct view_peer *peer)
{
    if (peer->fragment == 0)
        return;
    struct fragment *fragment = fragment_cached(view, peer);
    assert(view->fragments.bytes >= fragment->len);
    TAILQ_REMOVE(&view->fragments.by_age, fragment, by_age);
    view->fragments.bytes -= fragment->len;
    cells_give(&view->fragments.pointers, peer->fragment);
    peer->fragment = 0;
    mem_free(fragment);
}

/* Writes the metadata, or {} if it is not a valid JSON object. Nodes do not check the metadata in
 * each other's records, so a single faulty node could otherwise break every list of peers. */
static void metadata_put(struct json_writer *json, struct span metadata)
{
    bool is_object =
        metadata.len > 0 && metadata.data[0] == '{' && json_scan_is_valid(metadata, NULL);

    writer_put_raw(json, "metadata", is_object ? metadata : span_of("{}", 2));
}

static void peer_put(struct json_writer *json, const struct peer_description *peer)
{
    writer_put_text(json, "peer_id", peer->peer_id);
    writer_put_text(json, "address", peer->address);
    writer_put_number(json, "port", peer->port);
    writer_put_array(json, "archetypes");
    for (size_t i = 0; i < peer->archetype_count; i++)
        writer_text(json, peer->archetypes[i]);
    writer_array_close(json);
}

void fragment_put_description(struct json_writer *json, const struct peer_description *peer)
{
    peer_put(json, peer);
    metadata_put(json, peer->metadata);
}

/* Writes the peer's JSON text for the cache. Returns the offset at which to insert last_seen. */
static size_t fragment_write(struct buffer *out, const struct peer_description *peer)
{
    struct json_writer json;

    writer_begin(&json, out);
    writer_object_open(&json);
    /* Drop the opening brace, because fragment_put adds members to an open object. */
    buffer_clear(out);
    peer_put(&json, peer);
    writer_put_string(&json, "last_seen", "");
    size_t hole = out->len - 1;
    metadata_put(&json, peer->metadata);
    return hole;
}

const struct fragment *fragment_of(struct view *view, struct view_peer *peer)
{
    struct record record;
    struct buffer text;

    if (peer->fragment != 0)
        return fragment_cached(view, peer);
    statement_record_of(peer->record, &record);
    buffer_init(&text, FRAGMENT_MAX_BYTES);
    size_t hole = fragment_write(&text, &record.peer);
    assert(!text.is_full && hole < text.len && text.len >= FRAGMENT_MIN_BYTES);
    struct fragment *fragment = mem_alloc(sizeof *fragment + text.len);
    fragment->peer = peer;
    fragment->len = text.len;
    fragment->hole = hole;
    memcpy(fragment->text, text.data, text.len);
    buffer_free(&text);
    struct fragments *all = &view->fragments;
    uint32_t reference;
    *(struct fragment **)cells_take(&all->pointers, &reference) = fragment;
    peer->fragment = reference & VIEW_SLOT_MAX(VIEW_FRAGMENT_BITS);
    TAILQ_INSERT_TAIL(&all->by_age, fragment, by_age);
    all->bytes += fragment->len;
    while (all->bytes > FRAGMENTS_MAX_BYTES && TAILQ_FIRST(&all->by_age) != fragment)
        fragment_drop(view, TAILQ_FIRST(&all->by_age)->peer);
    return fragment;
}

void fragment_put(struct json_writer *json, const struct fragment *fragment, const char *last_seen)
{
    size_t time = TIME_TEXT_ISO_BYTES - 1;
    char *room = buffer_extend(json->out, fragment->len + time);

    assert(!json->has_value);
    json->has_value = true;
    if (room == NULL)
        return;
    memcpy(room, fragment->text, fragment->hole);
    memcpy(room + fragment->hole, last_seen, time);
    memcpy(room + fragment->hole + time, fragment->text + fragment->hole,
           fragment->len - fragment->hole);
}

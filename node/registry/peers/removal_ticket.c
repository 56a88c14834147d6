// SPDX-License-Identifier: Apache-2.0
/* removal_ticket.c - lets `aurora run` deregister its peer while its only node is down */
#include "node/registry/peers/removal_ticket.h"

#include <string.h>

#include "crypto/number.h"
#include "gossip/wire/peer_health.h"
#include "node/system/net.h"

#define TICKETS_VERSION 9
#define TICKET_NAME     "removal-ticket"
#define TICKET_MARK     'R' /* a gossip packet starts with SEAL_VERSION_BYTE */
/* Enough to reach a node after several have failed. The client sends the ticket to all of them. */
#define TICKET_NODES_MAX 8
#define RECEIPT_BYTES    16

/* Only the used part of `peer_id` is encrypted and sent. */
struct ticket_content {
    uint8_t registered_at_ms[NUMBER_BYTES];
    uint8_t token_hash[LEASE_TOKEN_HASH_BYTES];
    uint8_t peer_id[PEER_ID_MAX_BYTES];
};
#define TICKET_HEAD_BYTES offsetof(struct ticket_content, peer_id)
#define TICKET_MAX_BYTES  (HIDDEN_TAG_BYTES + sizeof(struct ticket_content))

static void removal_ticket_put_nodes(const struct view *view, struct json_writer *json)
{
    char text[NET_TEXT_BYTES];

    writer_put_array(json, "nodes");
    for (size_t i = 0, count = 0; i < view->member_count && count < TICKET_NODES_MAX; i++) {
        const struct view_member *member = view->members[i];

        if (member->is_self || member->state >= MEMBER_DEAD || member->addr.family == ADDR_NONE ||
            !view_member_reads(member, TICKETS_VERSION))
            continue;
        writer_string(json, net_text(&member->addr, text));
        count++;
    }
    writer_array_close(json);
}

void removal_ticket_put(struct api *api, struct json_writer *json, const struct blob *record,
                        const uint8_t token_hash[LEASE_TOKEN_HASH_BYTES])
{
    struct span id = statement_peer_id_of(blob_span(record));
    uint8_t key[HIDDEN_KEY_BYTES], sealed[TICKET_MAX_BYTES];
    char text[1 + BASE64_SIZE(TICKET_MAX_BYTES)] = {TICKET_MARK};
    struct ticket_content content;
    size_t len = TICKET_HEAD_BYTES + id.len;

    if (!access_hidden_key(api->options.access, 0, key))
        return;
    number_to_bytes(statement_order_of(blob_span(record)).registered_at_ms,
                    content.registered_at_ms);
    memcpy(content.token_hash, token_hash, sizeof content.token_hash);
    memcpy(content.peer_id, id.data, id.len);
    hidden_make(key, TICKET_NAME, &content, len, sealed + HIDDEN_TAG_BYTES, sealed);
    key_wipe(key, sizeof key);
    base64_encode(BASE64_URL, sealed, HIDDEN_TAG_BYTES + len, text + 1, sizeof text - 1);
    writer_put_object(json, "removal");
    writer_put_string(json, "ticket", text);
    removal_ticket_put_nodes(&api->view, json);
    writer_object_close(json);
}

/* Returns the length of the peer's ID, or 0 if none of the cluster's keys has issued the ticket. */
static size_t removal_ticket_open(struct access *access, struct span text,
                                  struct ticket_content *content)
{
    uint8_t key[HIDDEN_KEY_BYTES], sealed[TICKET_MAX_BYTES];
    bool is_valid = false;
    size_t len;

    if (!base64_decode(BASE64_URL, (const char *)text.data, text.len, sealed, sizeof sealed,
                       &len) ||
        len <= HIDDEN_TAG_BYTES + TICKET_HEAD_BYTES)
        return 0;
    len -= HIDDEN_TAG_BYTES;
    for (size_t i = 0; !is_valid && access_hidden_key(access, i, key); i++)
        is_valid = hidden_read(key, TICKET_NAME, sealed + HIDDEN_TAG_BYTES, len, sealed, content);
    key_wipe(key, sizeof key);
    return is_valid ? len - TICKET_HEAD_BYTES : 0;
}

/* The client repeats the ticket until it gets a receipt, so this keeps no state. */
bool removal_ticket_receive(void *access, struct gossip *gossip, struct udp *udp,
                            const struct udp_packet *packet)
{
    const uint8_t *space = packet->len > 0 && packet->bytes[0] == TICKET_MARK
                               ? memchr(packet->bytes, ' ', packet->len)
                               : NULL;
    struct ticket_content content;
    struct gossip_peer_info peer;

    if (space == NULL)
        return false;
    struct span ticket = span_of(packet->bytes + 1, (size_t)(space - packet->bytes) - 1);
    struct span exit = span_of(space + 1, packet->len - ticket.len - 2);
    size_t id_len = removal_ticket_open(access, ticket, &content);
    if (id_len == 0 || exit.len == 0 || !health_reason_is_fine(exit))
        return false;
    struct span id = span_of(content.peer_id, id_len);
    if (!gossip_peer_find(gossip, id, &peer) || !peer.visible) {
        struct udp_packet *receipt = udp_slot(udp);

        *receipt = *packet;
        receipt->len = RECEIPT_BYTES;
        udp_queue(udp);
        udp_flush(udp);
    } else if (statement_order_of(blob_span(peer.record)).registered_at_ms ==
               number_from_bytes(content.registered_at_ms)) {
        struct gossip_command command = {.kind = GOSSIP_TELL_HOME,
                                         .to_home = {.kind = COMMAND_DEREGISTER,
                                                     .peer_id = id,
                                                     .has_token = true,
                                                     .change.reason = exit}};

        memcpy(command.to_home.token_hash, content.token_hash, sizeof content.token_hash);
        gossip_command(gossip, driver_now(), &(struct gossip_command *){&command}, 1);
    }
    return true;
}

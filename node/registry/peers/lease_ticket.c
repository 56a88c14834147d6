// SPDX-License-Identifier: Apache-2.0
/* lease_ticket.c - issues and verifies lease tickets */
#include "node/registry/peers/lease_ticket.h"

#include <string.h>

#include "crypto/hmac.h"
#include "node/registry/access/token_expiry.h"
#include "node/system/net.h"

#define TICKET_NAME "lease-ticket"
#define TICKET_MARK 'R' /* a gossip packet starts with SEAL_VERSION_BYTE */

/* Only the used part of `peer_id` is encrypted and sent. */
struct ticket_content {
    uint8_t issuer[NUMBER_BYTES], registered_at_ms[NUMBER_BYTES], digest[NUMBER_BYTES];
    uint8_t token_hash[LEASE_TOKEN_HASH_BYTES];
    /* From the claims of the access token, or zeros if the client needs none. */
    uint8_t ends_s[NUMBER_BYTES], is_lasting;
    char id[CLAIMS_ID_SIZE - 1], signer[2 * SEAL_TAG_BYTES];
    uint8_t peer_id[PEER_ID_MAX_BYTES];
};
#define TICKET_HEAD_BYTES offsetof(struct ticket_content, peer_id)
#define TICKET_MAX_BYTES  (HIDDEN_TAG_BYTES + sizeof(struct ticket_content))

/* Writes the addresses at which a client can reach the member, and returns their number.
 *
 * If the member responds to this node at an address that it advertises, that is the only one.
 * Any other may be a NAT's mapping or a proxy's socket, which works for no other sender, so the
 * member's main address comes first. But with the same port, the observed address is probably
 * forwarded, and may be the only one that works, so it comes second. */
static size_t lease_ticket_addresses(const struct view_member *member, struct addr out[2])
{
    const struct alive *alive = &member->alive;
    /* Of two addresses in one family, the second is a local one behind a NAT. */
    size_t main_index = alive->address_count > 1 &&
                        alive->addresses[0].family != member->addr.family &&
                        alive->addresses[1].family == member->addr.family;
    bool is_advertised = addr_among(&member->addr, alive->addresses, alive->address_count);

    out[0] = is_advertised ? member->addr : alive->addresses[main_index];
    out[1] = member->addr;
    return out[1].port == out[0].port && !addr_is_same_host(&out[0], &out[1]) ? 2 : 1;
}

/* The list starts at a different member for each peer, which spreads the datagrams. A second pass
 * fills it up with dead members, because it may be this host that is cut off. */
static void lease_ticket_put_nodes(const struct view *view, struct span peer_id,
                                   struct json_writer *json)
{
    size_t first = (size_t)(view_hash(view, peer_id) >> 33);
    char text[NET_TEXT_BYTES];

    writer_put_array(json, "nodes");
    for (size_t i = 0, count = 0; i / 2 < view->member_count && count < TICKET_NODES_MAX; i++) {
        const struct view_member *member = view->members[(first + i) % view->member_count];
        bool is_due =
            i < view->member_count ? member->state < MEMBER_DEAD : member->state == MEMBER_DEAD;

        if (member->is_self || !is_due || member->addr.family == ADDR_NONE)
            continue;
        struct addr addrs[2];
        size_t addr_count = lease_ticket_addresses(member, addrs);
        for (size_t k = 0; k < addr_count && count < TICKET_NODES_MAX; k++, count++)
            writer_string(json, net_text(&addrs[k], text));
    }
    writer_array_close(json);
}

static void lease_ticket_set_claims(struct ticket_content *content, const struct claims *claims)
{
    /* Only the client's own node can replace an automatic token, so its expiry would remove a
     * service merely because that node is down. */
    number_to_bytes(token_expiry_is_automatic(claims) ? UINT64_MAX : claims->ends_s,
                    content->ends_s);
    content->is_lasting = claims->is_lasting;
    memcpy(content->id, claims->id, sizeof content->id);
    memcpy(content->signer, claims->signer, sizeof content->signer);
}

static bool lease_ticket_is_void(struct access *access, const struct ticket_content *content,
                                 uint64_t now_s)
{
    struct claims claims = {.is_lasting = content->is_lasting != 0};

    memcpy(claims.id, content->id, sizeof content->id);
    memcpy(claims.signer, content->signer, sizeof content->signer);
    return claims.id[0] != '\0' &&
           (number_from_bytes(content->ends_s) <= now_s || access_is_void(access, &claims));
}

void lease_ticket_put(struct api *api, struct json_writer *json, const struct blob *record,
                      const uint8_t token_hash[LEASE_TOKEN_HASH_BYTES], const struct claims *claims)
{
    struct span id = statement_peer_id_of(blob_span(record));
    uint8_t key[HIDDEN_KEY_BYTES], message_key[HMAC_BYTES], sealed[TICKET_MAX_BYTES];
    char text[1 + BASE64_SIZE(TICKET_MAX_BYTES)] = {TICKET_MARK};
    struct ticket_content content = {0};
    struct record fields;
    size_t len = TICKET_HEAD_BYTES + id.len;

    if (!access_hidden_key(api->options.access, 0, key))
        return;
    number_to_bytes(api->options.tag, content.issuer);
    statement_record_of(record, &fields);
    number_to_bytes(fields.registered_at_ms, content.registered_at_ms);
    number_to_bytes(ticket_digest(&fields.peer), content.digest);
    memcpy(content.token_hash, token_hash, sizeof content.token_hash);
    memcpy(content.peer_id, id.data, id.len);
    if (claims != NULL)
        lease_ticket_set_claims(&content, claims);
    hidden_make(key, TICKET_NAME, &content, len, sealed + HIDDEN_TAG_BYTES, sealed);
    hmac_of(key, sizeof key, sealed, HIDDEN_TAG_BYTES, message_key);
    key_wipe(key, sizeof key);
    base64_encode(BASE64_URL, sealed, HIDDEN_TAG_BYTES + len, text + 1, sizeof text - 1);
    writer_put_object(json, "lease_ticket");
    writer_put_string(json, "ticket", text);
    hex_encode(message_key, sizeof message_key, text, sizeof text);
    writer_put_string(json, "key", text);
    lease_ticket_put_nodes(&api->view, id, json);
    writer_object_close(json);
}

/* Returns the length of the peer's ID, or 0 if none of the cluster's keys has issued the ticket. */
static size_t lease_ticket_open(struct access *access, struct span text,
                                struct ticket_content *content, uint8_t message_key[HMAC_BYTES])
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
    if (is_valid)
        hmac_of(key, sizeof key, sealed, HIDDEN_TAG_BYTES, message_key);
    key_wipe(key, sizeof key);
    return is_valid ? len - TICKET_HEAD_BYTES : 0;
}

bool lease_ticket_receive(void *access, struct gossip *gossip, struct gossip_time now,
                          struct udp *udp, const struct udp_packet *packet)
{
    const uint8_t *space = packet->len > 0 && packet->bytes[0] == TICKET_MARK
                               ? memchr(packet->bytes, ' ', packet->len)
                               : NULL;
    struct ticket_content content;
    struct ticket_message message;
    uint8_t key[HMAC_BYTES];

    if (space == NULL)
        return false;
    struct span text = span_of(packet->bytes + 1, (size_t)(space - packet->bytes) - 1);
    size_t id_len = lease_ticket_open(access, text, &content, key);
    if (id_len == 0 ||
        !ticket_message_open(key, span_of(space + 1, packet->len - text.len - 2), &message))
        return false;
    struct ticket ticket = {.peer_id = span_of(content.peer_id, id_len),
                            .issuer = number_from_bytes(content.issuer),
                            .registered_at_ms = number_from_bytes(content.registered_at_ms),
                            .digest = number_from_bytes(content.digest),
                            .is_void = lease_ticket_is_void(
                                access, &content, token_clock_at_s(now.mono_ms, now.wall_ms))};
    memcpy(ticket.token_hash, content.token_hash, sizeof ticket.token_hash);
    if (gossip_ticket(gossip, now, &ticket, &message)) {
        struct udp_packet *response = udp_slot(udp);

        *response = *packet;
        response->len = ticket_message_seal(key, &message, response->bytes);
        udp_queue(udp);
        udp_flush(udp);
    }
    return true;
}

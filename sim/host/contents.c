// SPDX-License-Identifier: Apache-2.0
/* contents.c - decrypts a packet and lists its messages, for the trace and the checkers */
#include "sim/host/contents.h"

#include "gossip/wire/wire.h"
#include "sim/checks/checks.h"
#include "sim/world/world.h"

#include <inttypes.h>
#include <stdio.h>

static const char *const names[WIRE_TYPES] = {
    [WIRE_PING] = "ping",
    [WIRE_ACK] = "ack",
    [WIRE_PING_REQUEST] = "ping-request",
    [WIRE_NACK] = "nack",
    [WIRE_NEWS] = "news",
    [WIRE_JOIN] = "join",
    [WIRE_JOIN_REPLY] = "join-reply",
    [WIRE_MEMBERS_PULL] = "members-pull",
    [WIRE_MEMBERS] = "members",
    [WIRE_MEMBERS_HASHES] = "members-hashes",
    [WIRE_MEMBERS_LIST] = "members-list",
    [WIRE_SPREAD_BATCH] = "spread-batch",
    [WIRE_SPREAD_NEWS] = "spread-news",
    [WIRE_HOP_ACKS] = "hop-acks",
    [WIRE_ANNOUNCE] = "announce",
    [WIRE_LOGS_HASHES] = "logs-hashes",
    [WIRE_LOGS_LIST] = "logs-list",
    [WIRE_PULL] = "pull",
    [WIRE_RANGE] = "range",
    [WIRE_HEAD_PULL] = "head-pull",
    [WIRE_FORWARD] = "forward",
    [WIRE_FORWARD_REPLY] = "forward-reply",
    [WIRE_ACK_MOVED] = "ack-moved",
    [WIRE_MANIFEST] = "manifest",
    [WIRE_STREAM] = "stream",
    [WIRE_STREAM_ACK] = "stream-ack",
    [WIRE_CONFIRM] = "confirm",
    [WIRE_CONFIRMED] = "confirmed",
    [WIRE_REPEAT] = "repeat",
    [WIRE_JOIN_REFUSED] = "join-refused",
};

/* Appends a message's name to `out` and returns the new length. Omits the name if it does not
 * fit. */
static size_t add_message(const struct world *world, const struct wire_message *message, char *out,
                          size_t used, size_t bytes)
{
    const char *name = names[message->type] != NULL ? names[message->type] : "?";
    const char *comma = used > 0 ? "," : "";
    int wrote = 0;

    if (message->type == WIRE_PING_REQUEST)
        wrote = snprintf(out + used, bytes - used, "%s%s:n%zu", comma, name,
                         world_node_of_tag(world, message->ping_request.target));
    else
        wrote = snprintf(out + used, bytes - used, "%s%s", comma, name);
    if (used + (size_t)wrote < bytes)
        return used + (size_t)wrote;
    out[used] = '\0';
    return used;
}

void contents_describe(struct world *world, size_t from, const uint8_t *bytes, size_t len,
                       char *out, size_t out_bytes)
{
    const struct seal_keyring *ring =
        world_is_foreign(world, from) ? &world->foreign_keyring : &world->keyring;
    uint8_t plain[PACKET_PLAIN_MAX_BYTES];
    struct wire_reader reader;
    struct wire_header header;
    struct wire_message message;
    size_t plain_len = 0, used = 0;
    enum wire_next next = WIRE_NEXT_END;

    snprintf(out, out_bytes, "?");
    if (seal_open(ring, bytes, len, plain, sizeof(plain), &plain_len) != SEAL_OK ||
        !wire_read_header(&reader, span_of(plain, plain_len), &header))
        return;
    while ((next = wire_read_next(&reader, &message)) == WIRE_NEXT_MESSAGE ||
           next == WIRE_NEXT_SKIPPED)
        if (next == WIRE_NEXT_MESSAGE)
            used = add_message(world, &message, out, used, out_bytes);
}

/* Decrypts a packet into `buf` if necessary, and reads its header. Returns false if the packet is
 * damaged or belongs to another cluster. */
static bool packet_read(const struct world *world, struct span packet,
                        uint8_t buf[PACKET_PLAIN_MAX_BYTES], struct wire_reader *reader,
                        struct wire_header *header)
{
    struct span plain = sealed_plain(&world->sealed, packet);
    size_t len = 0;

    if (plain.len == 0 && seal_open(&world->keyring, packet.data, packet.len, buf,
                                    PACKET_PLAIN_MAX_BYTES, &len) == SEAL_OK)
        plain = span_of(buf, len);
    return plain.len > 0 && wire_read_header(reader, plain, header);
}

void contents_report_pings(struct world *world, size_t node, const struct addr *to,
                           struct span packet)
{
    uint8_t buf[PACKET_PLAIN_MAX_BYTES];
    struct wire_reader reader;
    struct wire_header header;
    struct wire_message message;

    if (!check_address_is_unverified(world, to) ||
        !packet_read(world, packet, buf, &reader, &header))
        return;
    while (wire_read_next(&reader, &message) == WIRE_NEXT_MESSAGE)
        if (message.type == WIRE_PING)
            check_address_ping(world, node, to, header.receiver, message.probe.random);
}

void contents_report_acks(struct world *world, size_t node, struct span packet)
{
    uint8_t buf[PACKET_PLAIN_MAX_BYTES];
    struct wire_reader reader;
    struct wire_header header;
    struct wire_message message;

    if (!check_address_awaits_ack(world, node) ||
        !packet_read(world, packet, buf, &reader, &header))
        return;
    while (wire_read_next(&reader, &message) == WIRE_NEXT_MESSAGE)
        if (message.type == WIRE_ACK)
            check_address_ack(world, node, header.sender, message.probe.random);
}

// SPDX-License-Identifier: Apache-2.0
/* wire_shape.c - the fields of each message type
 *
 * The reader and the writer share this table, so they cannot diverge, and a new message type takes
 * only one line. */
#include "gossip/wire/wire_shape.h"

#include <assert.h>

static_assert(sizeof(struct wire_message) <= UINT8_MAX, "offsets in struct wire_field are bytes");

#define AT(kind, member)                                             \
    {                                                                \
        FIELD_##kind, (uint8_t)offsetof(struct wire_message, member) \
    }
#define IN_BATCH(kind, member)                                     \
    {                                                              \
        FIELD_##kind, (uint8_t)offsetof(struct wire_batch, member) \
    }

/* clang-format off */
static const struct wire_shape shapes[WIRE_TYPES] = {
    [WIRE_PING] = {3, {AT(UINT, probe.random), AT(UINT, probe.members_digest),
                       AT(UINT, probe.records_digest)}},
    [WIRE_ACK] = {3, {AT(UINT, probe.random), AT(UINT, probe.members_digest),
                      AT(UINT, probe.records_digest)}},
    [WIRE_PING_REQUEST] = {2, {AT(UINT, ping_request.random), AT(UINT, ping_request.target)}},
    [WIRE_NACK] = {1, {AT(UINT, nack.random)}},
    [WIRE_NEWS] = {1, {AT(BINS, news.statements)}},
    [WIRE_JOIN] = {3, {AT(BIN, join.statement), AT(UINT, join.request), AT(BIN, join.padding)}},
    [WIRE_JOIN_REPLY] = {5, {AT(UINT, join_reply.request), AT(UINT, join_reply.remembered_epoch),
                             AT(BIN_OR_NIL, join_reply.remembered),
                             AT(BIN, join_reply.seen_address), AT(BIN, join_reply.statement)}},
    [WIRE_MEMBERS_PULL] = {1, {AT(UINT, members_pull.after)}},
    [WIRE_MEMBERS] = {3, {AT(UINT, members.after), AT(UINT, members.through),
                          AT(LISTS, members.entries)}},
    [WIRE_MEMBERS_HASHES] = {2, {AT(UINT, hashes.flags), AT(UINTS, hashes.hashes)}},
    [WIRE_MEMBERS_LIST] = {3, {AT(UINT, list.flags), AT(UINT, list.buckets),
                               AT(LISTS, list.entries)}},
    [WIRE_SPREAD_BATCH] = {4, {AT(UINT, spread.token), AT(UINT, spread.arc_low),
                               AT(UINT, spread.arc_high), AT(BATCH, spread.batch),
                               AT(BIN, spread.head)}},
    [WIRE_SPREAD_NEWS] = {4, {AT(UINT, spread.token), AT(UINT, spread.arc_low),
                              AT(UINT, spread.arc_high), AT(BINS, spread.statements)}},
    [WIRE_HOP_ACKS] = {1, {AT(UINTS, hop_acks.tokens)}},
    [WIRE_ANNOUNCE] = {1, {AT(LISTS, announce.entries)}},
    [WIRE_LOGS_HASHES] = {2, {AT(UINT, hashes.flags), AT(UINTS, hashes.hashes)}},
    [WIRE_LOGS_LIST] = {3, {AT(UINT, list.flags), AT(UINT, list.buckets),
                            AT(LISTS, list.entries)}},
    [WIRE_PULL] = {6, {AT(UINT, pull.request), AT(UINT, pull.home), AT(UINT, pull.epoch),
                       AT(UINT, pull.after), AT(UINT, pull.window_bytes),
                       AT(BOOL, pull.is_reset)}},
    [WIRE_RANGE] = {4, {AT(UINT, range.request), AT(BOOL, range.is_reset),
                        AT(BOOL, range.is_last), AT(BATCH, range.batch)}},
    [WIRE_HEAD_PULL] = {1, {AT(LISTS, announce.entries)}},
    [WIRE_FORWARD] = {1, {AT(BIN, forward.statement)}},
    [WIRE_FORWARD_REPLY] = {6, {AT(UINT, forward_reply.origin), AT(UINT, forward_reply.target),
                                AT(UINT, forward_reply.request), AT(UINT, forward_reply.result),
                                AT(UINT, forward_reply.expires_in_ms),
                                AT(UINT, forward_reply.seq)}},
    [WIRE_ACK_MOVED] = {4, {AT(UINT, probe.random), AT(UINT, probe.members_digest),
                            AT(UINT, probe.records_digest), AT(BIN, probe.address)}},
    [WIRE_MANIFEST] = {3, {AT(UINT, manifest.request), AT(BIN, manifest.hashes),
                           AT(BIN, manifest.signature)}},
    [WIRE_STREAM] = {6, {AT(UINT, stream.epoch), AT(UINT, stream.lane), AT(UINT, stream.session),
                         AT(UINT, stream.number), AT(UINT, stream.size), AT(BIN, stream.bytes)}},
    [WIRE_STREAM_ACK] = {5, {AT(UINT, stream_ack.lane), AT(UINT, stream_ack.session),
                             AT(UINT, stream_ack.upto), AT(UINT, stream_ack.bits),
                             AT(UINT, stream_ack.room)}},
    [WIRE_CONFIRM] = {5, {AT(UINT, confirm.request), AT(UINT, confirm.home),
                          AT(UINT, confirm.epoch), AT(UINT, confirm.version),
                          AT(UINT, confirm.save_from)}},
    [WIRE_CONFIRMED] = {4, {AT(UINT, confirmed.request), AT(BOOL, confirmed.is_shown),
                            AT(BOOL, confirmed.has_more), AT(LISTS, confirmed.logs)}},
    [WIRE_REPEAT] = {3,
                     {AT(UINT, repeat.request), AT(BIN, repeat.peer_id), AT(UINT, repeat.digest)}},
    [WIRE_JOIN_REFUSED] = {1, {AT(UINT, join_reply.request)}},
};

const struct wire_shape wire_batch_shape = {
    7, {IN_BATCH(UINT, home), IN_BATCH(UINT, epoch), IN_BATCH(UINT, v0), IN_BATCH(UINT, v1),
        IN_BATCH(UINT, applied), IN_BATCH(UINT, floor), IN_BATCH(BINS, statements)}};
/* clang-format on */

const struct wire_shape *wire_shape_of(uint64_t type)
{
    return type < WIRE_TYPES && shapes[type].count > 0 ? &shapes[type] : NULL;
}

// SPDX-License-Identifier: Apache-2.0
/* receiver.c - receives message bodies from one member by joining their parts, in order and without
 * duplicates */
#include "gossip/stream/receiver.h"

#include <assert.h>

#include "base/mem.h"

/* A part of a message that arrived too early, because an earlier one is still missing. */
struct buffered_part {
    uint64_t size;
    size_t len;
    uint8_t bytes[];
};

struct receiving_lane {
    uint64_t session;
    uint64_t upto; /* all parts up to this number have been processed */
    uint8_t *body; /* the message being assembled, or the last one returned; may be NULL */
    size_t size, len;
    /* Ring buffer for up to STREAM_PARTS_AHEAD parts that arrived too early, indexed by part
     * number. Unused entries are NULL. */
    struct buffered_part **buffered;
    size_t buffered_count;
    /* The buffered part that was returned last, kept while the caller reads it. */
    struct buffered_part *read;
    /* True after an incomplete message was dropped. Further parts are then rejected until the
     * sender starts a new session. */
    bool is_broken;
};

/* --- Memory --- */

static void held_add(struct receiver *receiver, size_t bytes)
{
    *receiver->held += bytes;
}

static void held_remove(struct receiver *receiver, size_t bytes)
{
    assert(*receiver->held >= bytes);
    *receiver->held -= bytes;
}

static void body_drop(struct receiver *receiver, struct receiving_lane *lane)
{
    if (lane->body != NULL)
        held_remove(receiver, lane->size);
    mem_free(lane->body);
    lane->body = NULL;
    lane->size = lane->len = 0;
}

static void buffered_part_drop(struct receiver *receiver, struct buffered_part *part)
{
    if (part != NULL)
        held_remove(receiver, part->len);
    mem_free(part);
}

static void buffered_drop_all(struct receiver *receiver, struct receiving_lane *lane)
{
    for (size_t i = 0; i < STREAM_PARTS_AHEAD && lane->buffered_count > 0; i++) {
        lane->buffered_count -= lane->buffered[i] != NULL;
        buffered_part_drop(receiver, lane->buffered[i]);
    }
    mem_free(lane->buffered);
    lane->buffered = NULL;
    buffered_part_drop(receiver, lane->read);
    lane->read = NULL;
}

static void lane_drop(struct receiver *receiver, struct receiving_lane *lane)
{
    body_drop(receiver, lane);
    buffered_drop_all(receiver, lane);
}

void receiver_free(struct receiver *receiver)
{
    for (size_t i = 0; i < STREAM_LANES; i++) {
        if (receiver->lanes[i] != NULL)
            lane_drop(receiver, receiver->lanes[i]);
        mem_free(receiver->lanes[i]);
    }
}

size_t receiver_list_bytes(const struct receiver *receiver)
{
    size_t bytes = 0;
    for (size_t i = 0; i < STREAM_LANES; i++) {
        const struct receiving_lane *lane = receiver->lanes[i];
        if (lane != NULL)
            bytes += sizeof *lane + lane->buffered_count * sizeof(struct buffered_part) +
                     (lane->buffered == NULL ? 0 : STREAM_PARTS_AHEAD * sizeof *lane->buffered);
    }
    return bytes;
}

bool receiver_has_unfinished(const struct receiver *receiver, size_t number)
{
    const struct receiving_lane *lane = receiver->lanes[number];
    return lane != NULL && (lane->body != NULL || lane->buffered_count > 0);
}

void receiver_drop_unfinished(struct receiver *receiver)
{
    for (size_t i = 0; i < STREAM_LANES; i++) {
        struct receiving_lane *lane = receiver->lanes[i];
        if (!receiver_has_unfinished(receiver, i))
            continue;
        lane_drop(receiver, lane);
        lane->is_broken = true;
    }
}

/* --- Parts --- */

/* Returns the lane (one of several independent queues) for a received part. If the part belongs to
 * a new session, resets the lane. Returns NULL if the part belongs to an old session. */
static struct receiving_lane *receiving_lane_of(struct receiver *receiver,
                                                const struct stream_part *part)
{
    struct receiving_lane *lane = receiver->lanes[part->lane];
    if (lane == NULL)
        lane = receiver->lanes[part->lane] = mem_alloc(sizeof *lane);
    if (part->session < lane->session)
        return NULL;
    if (part->session > lane->session) {
        lane_drop(receiver, lane);
        *lane = (struct receiving_lane){.session = part->session};
    }
    return lane;
}

static struct buffered_part **buffered_at(const struct receiving_lane *lane, uint64_t number)
{
    return &lane->buffered[number % STREAM_PARTS_AHEAD];
}

static enum part_verdict buffered_add(struct receiver *receiver, struct receiving_lane *lane,
                                      const struct stream_part *part)
{
    if (part->number > lane->upto + STREAM_PARTS_AHEAD ||
        *receiver->held + part->bytes.len > STREAM_HELD_MAX_BYTES)
        return PART_NO_ROOM;
    if (lane->buffered == NULL)
        lane->buffered = mem_alloc(STREAM_PARTS_AHEAD * sizeof *lane->buffered);
    struct buffered_part **buffered = buffered_at(lane, part->number);
    if (*buffered != NULL)
        return PART_REPEATED;
    *buffered = mem_alloc(sizeof **buffered + part->bytes.len);
    (*buffered)->size = part->size;
    (*buffered)->len = part->bytes.len;
    memcpy((*buffered)->bytes, part->bytes.data, part->bytes.len);
    lane->buffered_count++;
    held_add(receiver, part->bytes.len);
    return PART_USED;
}

enum part_verdict receiver_on_part(struct receiver *receiver, const struct stream_part *part)
{
    if (part->lane >= STREAM_LANES || part->session == 0 || part->number == 0 ||
        part->bytes.len == 0 || part->size > STREAM_BODY_MAX_BYTES)
        return PART_BAD;
    struct receiving_lane *lane = receiving_lane_of(receiver, part);
    if (lane == NULL)
        return PART_LATE_SESSION;
    if (lane->is_broken)
        return PART_NO_ROOM;
    receiver->owed |= 1u << part->lane;
    if (part->number <= lane->upto)
        return PART_REPEATED;
    return part->number == lane->upto + 1 ? PART_USED : buffered_add(receiver, lane, part);
}

/* --- Bodies --- */

/* Gets the next part in order, which may be the one that has just arrived or a buffered one.
 * Returns false if it has not arrived yet. */
static bool lane_look(struct receiver *receiver, struct receiving_lane *lane,
                      const struct stream_part *part, uint64_t *size, struct span *bytes)
{
    buffered_part_drop(receiver, lane->read);
    lane->read = NULL;
    if (part->number == lane->upto + 1) {
        *size = part->size;
        *bytes = part->bytes;
        return true;
    }
    const struct buffered_part *buffered =
        lane->buffered_count == 0 ? NULL : *buffered_at(lane, lane->upto + 1);
    if (buffered == NULL)
        return false;
    *size = buffered->size;
    *bytes = span_of(buffered->bytes, buffered->len);
    return true;
}

/* Marks the next part as processed. If the part was buffered, its memory is kept until the caller
 * has read it. */
static void lane_step(struct receiving_lane *lane)
{
    lane->upto++;
    if (lane->buffered_count == 0 || *buffered_at(lane, lane->upto) == NULL)
        return;
    lane->read = *buffered_at(lane, lane->upto);
    *buffered_at(lane, lane->upto) = NULL;
    if (--lane->buffered_count > 0)
        return;
    mem_free(lane->buffered);
    lane->buffered = NULL;
}

/* Allocates memory for a message body whose first part has arrived. Returns false if this would
 * exceed the memory limit. The sender will then resend the part, and we try again. */
static bool body_begin(struct receiver *receiver, struct receiving_lane *lane, uint64_t size,
                       struct span bytes)
{
    if (size < bytes.len || *receiver->held + size > STREAM_HELD_MAX_BYTES)
        return false;
    lane->body = mem_alloc((size_t)size);
    lane->size = (size_t)size;
    held_add(receiver, lane->size);
    return true;
}

bool receiver_next(struct receiver *receiver, const struct stream_part *part, struct span *body)
{
    struct receiving_lane *lane = receiver->lanes[part->lane];
    uint64_t size;
    struct span bytes;
    if (lane->len == lane->size)
        body_drop(receiver, lane);
    while (lane_look(receiver, lane, part, &size, &bytes)) {
        if (lane->body == NULL && size == bytes.len) {
            lane_step(lane);
            *body = bytes;
            return true;
        }
        if ((lane->body == NULL && !body_begin(receiver, lane, size, bytes)) ||
            bytes.len > lane->size - lane->len)
            break;
        memcpy(lane->body + lane->len, bytes.data, bytes.len);
        lane->len += bytes.len;
        lane_step(lane);
        if (lane->len == lane->size) {
            *body = span_of(lane->body, lane->size);
            return true;
        }
    }
    return false;
}

/* --- Acknowledgements --- */

static uint64_t lane_bits(const struct receiving_lane *lane)
{
    uint64_t bits = 0;
    for (uint64_t i = 0; i < 64 && lane->buffered_count > 0; i++)
        bits |= (uint64_t)(*buffered_at(lane, lane->upto + 1 + i) != NULL) << i;
    return bits;
}

bool receiver_next_ack(struct receiver *receiver, bool is_pressed, struct stream_ack *out)
{
    if (receiver->owed == 0)
        return false;
    uint64_t number = (uint64_t)__builtin_ctz(receiver->owed);
    const struct receiving_lane *lane = receiver->lanes[number];
    receiver->owed &= receiver->owed - 1;
    *out = (struct stream_ack){
        .lane = number,
        .session = lane->session,
        .upto = lane->upto,
        .bits = lane_bits(lane),
        .room = is_pressed && number != STREAM_OWN_LANE ? 0 : STREAM_PARTS_AHEAD,
    };
    return true;
}

void receiver_say_again(struct receiver *receiver)
{
    for (size_t i = 0; i < STREAM_LANES; i++)
        if (receiver->lanes[i] != NULL)
            receiver->owed |= 1u << i;
}

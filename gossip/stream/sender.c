// SPDX-License-Identifier: Apache-2.0
/* sender.c - sends message bodies to one member by splitting them into parts, and resends lost ones
 *
 * As in QUIC (RFC 9002, section 6.1.1), a packet counts as lost if later packets have arrived. This
 * can't be based on parts instead of packets, because one packet can contain many small parts. The
 * congestion window works as in TCP (RFC 5681). */
#include "gossip/stream/sender.h"

#include <assert.h>

#include "base/mem.h"
#include "gossip/core/letter.h"

#define RING_FIRST_CAPACITY 8
/* A packet counts as lost if another one that was sent this many packets later was acknowledged. */
#define OVERTAKEN_MAX 3
/* A message body that does not fit into the rest of a packet is split only if the first piece is at
 * least this large, because each part causes some overhead. */
#define PIECE_LEAST_BYTES 256
#define DOUBLINGS_MAX     6

enum sent_state { SENT_OPEN = 0, SENT_LOST, SENT_THERE };

/* A part of a message that was sent. It is kept until it and all parts before it are
 * acknowledged. */
struct sent {
    uint32_t body; /* index of the part's body, see sending_lane.first */
    uint32_t at;
    uint32_t flight;
    uint16_t len;
    uint8_t state;
    bool is_last : 1; /* true for the last part of a body */
    bool is_again : 1;
};

struct sending_lane {
    struct body *bodies;    /* ring buffer */
    uint32_t body_capacity; /* a power of two */
    /* Indexes of bodies, counted from the first one ever added: the oldest that is still in the
     * queue, the one from which the next part is taken, and the next one to be added. */
    uint32_t first, cut, end;
    uint32_t cut_at;
    size_t bytes;       /* total size of the bodies in the queue */
    struct sent *parts; /* ring buffer, indexed by part number */
    uint32_t part_capacity;
    uint32_t lost;
    /* `acked`: all parts up to this number were acknowledged. `next`: number of the next new
     * part. */
    uint64_t acked, next;
    uint64_t lost_from; /* part number from which to search for the next lost part */
    uint64_t room;
};

size_t body_size(const struct body *body)
{
    return body->head_len + (body->letter == NULL ? 0 : letter_size(body->letter));
}

size_t body_limit(const struct body *body, size_t limit)
{
    return body->uses_reserve ? limit + limit / 2 : limit;
}

/* --- Ring buffers --- */

static struct body *lane_body(const struct sending_lane *lane, uint32_t index)
{
    return &lane->bodies[index & (lane->body_capacity - 1)];
}

static struct sent *lane_part(const struct sending_lane *lane, uint64_t number)
{
    return &lane->parts[number & (lane->part_capacity - 1)];
}

static void bodies_reserve(struct sending_lane *lane)
{
    uint32_t capacity = lane->body_capacity;
    if (lane->end - lane->first < capacity)
        return;
    struct sending_lane old = *lane;
    lane->body_capacity = capacity == 0 ? RING_FIRST_CAPACITY : 2 * capacity;
    lane->bodies = mem_alloc(lane->body_capacity * sizeof *lane->bodies);
    for (uint32_t i = old.first; i != old.end; i++)
        *lane_body(lane, i) = *lane_body(&old, i);
    mem_free(old.bodies);
}

static void parts_reserve(struct sending_lane *lane)
{
    uint32_t capacity = lane->part_capacity;
    if (lane->next - lane->acked <= capacity && capacity > 0)
        return;
    struct sending_lane old = *lane;
    lane->part_capacity = capacity == 0 ? RING_FIRST_CAPACITY : 2 * capacity;
    lane->parts = mem_alloc(lane->part_capacity * sizeof *lane->parts);
    for (uint64_t i = old.acked + 1; i < old.next; i++)
        *lane_part(lane, i) = *lane_part(&old, i);
    mem_free(old.parts);
}

static void lane_begin(struct sending_lane *lane)
{
    lane->acked = 0;
    lane->next = lane->lost_from = 1;
    lane->lost = 0;
    lane->cut = lane->end;
    lane->cut_at = 0;
    lane->room = STREAM_PARTS_AHEAD;
}

static struct sending_lane *lane_of(struct sender *sender, uint8_t number)
{
    assert(number < STREAM_LANES);
    if (sender->lanes[number] == NULL) {
        sender->lanes[number] = mem_alloc(sizeof *sender->lanes[number]);
        lane_begin(sender->lanes[number]);
    }
    return sender->lanes[number];
}

void sender_free(struct sender *sender)
{
    for (size_t i = 0; i < STREAM_LANES; i++) {
        struct sending_lane *lane = sender->lanes[i];
        if (lane == NULL)
            continue;
        for (uint32_t k = lane->first; k != lane->end; k++)
            letter_release(lane_body(lane, k)->letter);
        mem_free(lane->bodies);
        mem_free(lane->parts);
        mem_free(lane);
    }
}

size_t sender_list_bytes(const struct sender *sender)
{
    size_t bytes = 0;
    for (size_t i = 0; i < STREAM_LANES; i++) {
        const struct sending_lane *lane = sender->lanes[i];
        if (lane != NULL)
            bytes += sizeof *lane + lane->body_capacity * sizeof *lane->bodies +
                     lane->part_capacity * sizeof *lane->parts;
    }
    return bytes;
}

/* Returns the time by which a part sent now should be acknowledged. The timeout doubles with each
 * consecutive expiry. */
static uint64_t sender_due_ms(const struct sender *sender, uint64_t now_ms)
{
    uint64_t wait_ms = (uint64_t)sender->answer_ms << sender->timeouts;
    uint64_t most_ms = sender->answer_ms > STREAM_ASK_MS ? sender->answer_ms : STREAM_ASK_MS;
    return now_ms + (wait_ms < most_ms ? wait_ms : most_ms);
}

/* --- Bodies --- */

bool sender_add(struct sender *sender, const struct body *body, uint64_t now_ms)
{
    struct sending_lane *lane = lane_of(sender, body->lane);
    size_t size = body_size(body);
    assert(sender->session != 0 && size > 0 && size <= STREAM_BODY_MAX_BYTES);
    if (lane->bytes + size > body_limit(body, STREAM_LANE_MAX_BYTES) ||
        lane->end - lane->first >= body_limit(body, STREAM_LANE_MAX))
        return false;
    bodies_reserve(lane);
    *lane_body(lane, lane->end) = *body;
    lane_body(lane, lane->end++)->fate = BODY_WAITS;
    lane->bytes += size;
    if (sender->window == 0) {
        sender->window = STREAM_WINDOW_BYTES;
        sender->threshold = STREAM_WINDOW_MAX_BYTES;
    }
    if (sender->waiting++ == 0) {
        sender->heard_ms = now_ms;
        sender->due_ms = sender_due_ms(sender, now_ms);
    }
    return true;
}

bool sender_has_ticket(const struct sender *sender, uint8_t number, uint64_t ticket, uint64_t mask)
{
    const struct sending_lane *lane = sender->lanes[number];
    for (uint32_t i = 0; lane != NULL && i < lane->end - lane->first; i++)
        if (((lane_body(lane, lane->first + i)->ticket ^ ticket) & mask) == 0)
            return true;
    return false;
}

static void body_end(struct sender *sender, struct sending_lane *lane, uint32_t index,
                     enum body_fate fate)
{
    struct body *body = lane_body(lane, index);
    assert(body->fate == BODY_WAITS && sender->waiting > 0);
    body->fate = (uint8_t)fate;
    lane->bytes -= body_size(body);
    sender->waiting--;
    sender->ended++;
    if (sender->waiting == 0)
        sender->due_ms = UINT64_MAX;
}

bool sender_next_end(struct sender *sender, struct body *out)
{
    for (size_t i = 0; i < STREAM_LANES && sender->ended > 0; i++) {
        struct sending_lane *lane = sender->lanes[i];
        if (lane == NULL || lane->first == lane->end ||
            lane_body(lane, lane->first)->fate == BODY_WAITS)
            continue;
        *out = *lane_body(lane, lane->first++);
        sender->ended--;
        return true;
    }
    return false;
}

void sender_give_up(struct sender *sender)
{
    for (size_t i = 0; i < STREAM_LANES; i++) {
        struct sending_lane *lane = sender->lanes[i];
        if (lane == NULL)
            continue;
        uint32_t unsent = lane->cut + (lane->cut_at > 0);
        for (uint32_t k = lane->first; k != lane->end; k++)
            if (lane_body(lane, k)->fate == BODY_WAITS)
                body_end(sender, lane, k, (int32_t)(k - unsent) >= 0 ? BODY_UNSENT : BODY_GIVEN_UP);
        lane_begin(lane);
    }
    sender->session = 0;
    sender->window = sender->open = sender->timeouts = 0;
}

/* --- Sending parts --- */

static uint32_t sent_cost(const struct sent *sent)
{
    return sent->len + STREAM_OVERHEAD_MAX_BYTES;
}

static bool lane_has_next(const struct sending_lane *lane)
{
    return lane->lost > 0 || (lane->cut != lane->end && lane->next <= lane->acked + lane->room);
}

bool sender_has_next(const struct sender *sender)
{
    if (sender->waiting == 0 || sender->open >= sender->window)
        return false;
    for (size_t i = 0; i < STREAM_LANES; i++)
        if (sender->lanes[i] != NULL && lane_has_next(sender->lanes[i]))
            return true;
    return false;
}

void sender_begin_packet(struct sender *sender)
{
    sender->flight++;
}

/* Returns the content of a part of a message body. A body consists of a header and a letter. If the
 * part includes any of the header, its content is copied to `scratch`. */
static struct span body_bytes(const struct body *body, uint32_t at, uint16_t len,
                              uint8_t scratch[STREAM_PART_MAX_BYTES])
{
    if (at >= body->head_len)
        return span_of(body->letter->bytes + (at - body->head_len), len);
    size_t from_head = body->head_len - at < len ? body->head_len - at : len;
    memcpy(scratch, body->head + at, from_head);
    if (len > from_head)
        memcpy(scratch + from_head, body->letter->bytes, len - from_head);
    return span_of(scratch, len);
}

static void part_leave(struct sender *sender, const struct sending_lane *lane, uint64_t number,
                       uint8_t scratch[STREAM_PART_MAX_BYTES], struct stream_part *out)
{
    struct sent *sent = lane_part(lane, number);
    const struct body *body = lane_body(lane, sent->body);
    sent->flight = sender->flight;
    sent->state = SENT_OPEN;
    sender->open += sent_cost(sent);
    *out = (struct stream_part){
        .lane = body->lane,
        .session = sender->session,
        .number = number,
        .size = sent->at == 0 ? body_size(body) : 0,
        .bytes = body_bytes(body, sent->at, sent->len, scratch),
    };
}

/* Returns how many bytes a part needs in a packet in addition to its content. This stays the same
 * when the part is resent. */
static size_t part_overhead(const struct sender *sender, uint64_t number)
{
    return STREAM_OVERHEAD_MAX_BYTES - 2 * wire_uint_bytes(UINT64_MAX) + wire_uint_bytes(number) +
           wire_uint_bytes(sender->session);
}

/* Returns the number of the first lost part. Returns 0 if no part is lost, or if that part does not
 * fit into `room` bytes. */
static uint64_t lane_lost(const struct sender *sender, struct sending_lane *lane, size_t room)
{
    if (lane->lost == 0)
        return 0;
    if (lane->lost_from <= lane->acked)
        lane->lost_from = lane->acked + 1;
    while (lane_part(lane, lane->lost_from)->state != SENT_LOST)
        lane->lost_from++;
    assert(lane->lost_from < lane->next);
    size_t bytes = lane_part(lane, lane->lost_from)->len + part_overhead(sender, lane->lost_from);
    return bytes <= room ? lane->lost_from : 0;
}

/* Takes the next part from the bodies in the queue and returns its number. Returns 0 if there is
 * none, or not enough room. */
static uint64_t lane_cut(const struct sender *sender, struct sending_lane *lane, size_t room)
{
    size_t overhead = part_overhead(sender, lane->next);
    if (!lane_has_next(lane) || room <= overhead)
        return 0;
    size_t rest = body_size(lane_body(lane, lane->cut)) - lane->cut_at;
    size_t most = room - overhead;
    if (rest > most && most < PIECE_LEAST_BYTES)
        return 0;
    size_t limit = sender->part_bytes > 0 ? sender->part_bytes : STREAM_PART_MAX_BYTES;
    if (most > limit)
        most = limit;
    parts_reserve(lane);
    *lane_part(lane, lane->next) = (struct sent){
        .body = lane->cut,
        .at = lane->cut_at,
        .len = (uint16_t)(rest < most ? rest : most),
        .is_last = rest <= most,
    };
    lane->cut_at = rest <= most ? 0 : lane->cut_at + (uint32_t)most;
    lane->cut += rest <= most;
    return lane->next++;
}

bool sender_next(struct sender *sender, uint64_t now_ms, size_t room,
                 uint8_t scratch[STREAM_PART_MAX_BYTES], struct stream_part *out)
{
    assert(room <= STREAM_PART_MAX_BYTES + STREAM_OVERHEAD_MAX_BYTES);
    if (!sender_has_next(sender))
        return false;
    for (uint32_t i = 0; i < STREAM_LANES; i++) {
        struct sending_lane *lane = sender->lanes[(sender->turn + i) % STREAM_LANES];
        if (lane == NULL)
            continue;
        uint64_t number = lane_lost(sender, lane, room);
        if (number != 0) {
            lane->lost--;
            lane_part(lane, number)->is_again = true;
        } else if (lane->lost > 0 || (number = lane_cut(sender, lane, room)) == 0) {
            continue;
        }
        if (sender->open == 0)
            sender->due_ms = sender_due_ms(sender, now_ms);
        part_leave(sender, lane, number, scratch, out);
        sender->turn = (sender->turn + i + 1) % STREAM_LANES;
        return true;
    }
    return false;
}

/* --- Acknowledgements and losses --- */

static void part_lose(struct sender *sender, struct sending_lane *lane, uint64_t number)
{
    struct sent *sent = lane_part(lane, number);
    sent->state = SENT_LOST;
    sender->open -= sent_cost(sent);
    if (lane->lost++ == 0 || number < lane->lost_from)
        lane->lost_from = number;
}

/* Marks a part as received. Returns its size if it was still unacknowledged, and otherwise 0. */
static uint32_t part_arrive(struct sender *sender, struct sending_lane *lane, uint64_t number)
{
    struct sent *sent = lane_part(lane, number);
    uint32_t bytes = sent->state == SENT_OPEN ? sent_cost(sent) : 0;
    if (sent->state == SENT_LOST)
        lane->lost--;
    if (sent->state != SENT_THERE && (int32_t)(sent->flight - sender->heard) > 0)
        sender->heard = sent->flight;
    sent->state = SENT_THERE;
    sender->open -= bytes;
    return bytes;
}

static uint32_t parts_arrive(struct sender *sender, struct sending_lane *lane,
                             const struct stream_ack *ack)
{
    uint32_t bytes = 0;
    while (lane->acked < ack->upto) {
        bytes += part_arrive(sender, lane, ++lane->acked);
        if (lane_part(lane, lane->acked)->is_last)
            body_end(sender, lane, lane_part(lane, lane->acked)->body, BODY_TAKEN);
    }
    for (uint64_t i = 0; i < 64 && ack->bits >> i != 0 && ack->upto + 1 + i < lane->next; i++)
        if ((ack->bits >> i & 1) != 0)
            bytes += part_arrive(sender, lane, ack->upto + 1 + i);
    return bytes;
}

static void window_cut(struct sender *sender, uint32_t window)
{
    uint32_t half = sender->window / 2;
    sender->threshold = half > STREAM_WINDOW_MIN_BYTES ? half : STREAM_WINDOW_MIN_BYTES;
    sender->window = window > 0 ? window : sender->threshold;
    sender->cut = sender->flight;
}

/* Marks parts as lost if enough later packets have arrived. Except for resent ones, parts are sent
 * in order, so the search ends at the first part that was neither resent nor overtaken. */
static void lane_find_lost(struct sender *sender, struct sending_lane *lane)
{
    for (uint64_t i = lane->acked + 1; i < lane->next; i++) {
        const struct sent *sent = lane_part(lane, i);
        bool is_overtaken = (int32_t)(sender->heard - sent->flight) >= OVERTAKEN_MAX;
        if (!is_overtaken && !sent->is_again)
            return;
        if (!is_overtaken || sent->state != SENT_OPEN)
            continue;
        if ((int32_t)(sent->flight - sender->cut) > 0)
            window_cut(sender, 0);
        part_lose(sender, lane, i);
    }
}

/* Up to the threshold, the window doubles with every round trip. Above that, it only grows by one
 * packet per round trip. */
static void window_grow(struct sender *sender, uint32_t bytes)
{
    if (sender->window >= sender->threshold)
        bytes = (uint32_t)((uint64_t)bytes * PACKET_MAX_BYTES / sender->window);
    sender->window += bytes;
    if (sender->window > STREAM_WINDOW_MAX_BYTES)
        sender->window = STREAM_WINDOW_MAX_BYTES;
}

bool sender_on_ack(struct sender *sender, const struct stream_ack *ack, uint64_t now_ms)
{
    struct sending_lane *lane = ack->lane < STREAM_LANES ? sender->lanes[ack->lane] : NULL;
    if (lane == NULL || ack->session != sender->session || ack->upto >= lane->next)
        return false;
    if (ack->upto < lane->acked)
        /* Ignore an acknowledgement for fewer parts than an earlier one. It is not an error: it has
         * arrived late, or the receiver has restarted and can't get the missing parts any more. */
        return true;
    sender->heard_ms = now_ms;
    lane->room = ack->room < STREAM_PARTS_AHEAD ? ack->room : STREAM_PARTS_AHEAD;
    bool is_full = sender->open >= sender->window / 2;
    uint32_t bytes = parts_arrive(sender, lane, ack);
    if (bytes == 0)
        return true;
    if (ack->room > 0)
        sender->timeouts = 0;
    if (sender->waiting > 0)
        sender->due_ms = sender_due_ms(sender, now_ms);
    if (is_full)
        window_grow(sender, bytes);
    sender->has_news = true;
    return true;
}

void sender_find_lost(struct sender *sender)
{
    for (size_t i = 0; i < STREAM_LANES && sender->has_news; i++)
        if (sender->lanes[i] != NULL)
            lane_find_lost(sender, sender->lanes[i]);
    sender->has_news = false;
}

/* Marks all unacknowledged parts as lost. If the receiver had no room for more, allows one part to
 * be sent anyway, to find out whether there is room now. */
static void lane_time_out(struct sender *sender, struct sending_lane *lane)
{
    for (uint64_t i = lane->acked + 1; i < lane->next; i++)
        if (lane_part(lane, i)->state == SENT_OPEN)
            part_lose(sender, lane, i);
    if (lane->room == 0)
        lane->room = 1;
}

bool sender_on_time(struct sender *sender, uint64_t now_ms)
{
    if (sender->waiting == 0 || now_ms < sender->due_ms)
        return true;
    if (now_ms - sender->heard_ms >= STREAM_SILENCE_MS)
        return false;
    if (sender->open > 0)
        window_cut(sender, STREAM_WINDOW_MIN_BYTES);
    for (size_t i = 0; i < STREAM_LANES; i++)
        if (sender->lanes[i] != NULL)
            lane_time_out(sender, sender->lanes[i]);
    sender->timeouts += sender->timeouts < DOUBLINGS_MAX;
    sender->due_ms = sender_due_ms(sender, now_ms);
    return true;
}

// SPDX-License-Identifier: Apache-2.0
/* sender.h - sends message bodies to one member by splitting them into parts, and resends lost ones
 *
 * This is a pure state machine, which does not access the clock or the network. Callers pass in the
 * time and any acknowledgements, and it returns the next part to send. The congestion window is
 * measured in bytes. It grows with each acknowledgement, and is halved after a loss. */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "gossip/base/limits.h"
#include "gossip/wire/wire.h"

struct letter;

enum body_fate {
    BODY_WAITS = 0,
    BODY_TAKEN,    /* delivered in full and in order */
    BODY_GIVEN_UP, /* not acknowledged, so it may or may not have arrived */
    BODY_UNSENT,   /* abandoned before any of it was sent */
};

/* A message body to be sent. It consists of a header that is specific to this receiver, and a
 * letter that may be shared with other receivers. */
struct body {
    struct letter *letter; /* owned; NULL if there is only a header */
    /* Any number by which the caller can recognize the body when sender_next_end() returns it. */
    uint64_t ticket;
    uint8_t lane;
    uint8_t fate; /* an enum body_fate */
    /* The body may exceed the usual limits of the queues by half. For notes: if other traffic left
     * no room for one, all jobs between the two nodes would be lost. */
    bool uses_reserve;
    uint8_t head_len;
    uint8_t head[STREAM_HEAD_MAX_BYTES];
};

size_t body_size(const struct body *);
/* Returns how much of a queue with this limit the body may fill. */
size_t body_limit(const struct body *, size_t limit);

struct sending_lane; /* state of one lane, an independent queue of messages (sender.c) */

/* What we are sending to one member. A zeroed struct is valid: nothing has been sent yet. */
struct sender {
    struct sending_lane *lanes[STREAM_LANES];
    /* Session number. The caller sets it before adding the first body, and it must be higher than
     * in any earlier session. 0 if there is no session. */
    uint64_t session;
    size_t waiting; /* number of bodies that have been neither acknowledged nor abandoned */
    size_t ended;   /* number of finished bodies that sender_next_end() has not returned yet */
    uint32_t turn;  /* index of the lane (message queue) that may send next */
    /* The congestion window, the amount of unacknowledged data, and the threshold above which the
     * window grows slowly. All are in bytes. */
    uint32_t window, open, threshold;
    /* Number of the current packet. Its parts store this number, so that losses can be detected. */
    uint32_t flight;
    uint32_t heard; /* highest number of any packet that was at least partly acknowledged */
    /* Packet number at which the window was last halved. Packets before it can't halve the window
     * again. */
    uint32_t cut;
    /* True after an acknowledgement, until sender_find_lost() has looked for lost parts. */
    bool has_news;
    uint32_t answer_ms;  /* expected delay of an acknowledgement; kept up to date by the caller */
    uint32_t part_bytes; /* maximum size of new parts, or 0 for no limit; set by the caller */
    uint32_t timeouts;   /* number of timeouts in a row */
    /* Time of the last acknowledgement or, if later, the time at which we began to wait for one. */
    uint64_t heard_ms;
    /* Time at which sender_on_time() must be called. 0 or UINT64_MAX if this is not necessary. */
    uint64_t due_ms;
};

void sender_free(struct sender *);
/* Returns the memory used by the lanes and their ring buffers, not counting the message bodies. */
size_t sender_list_bytes(const struct sender *);
/* Adds a message body to a queue, and takes ownership of the reference to its letter. Returns false
 * if the queue is full. In that case, the caller keeps the reference. */
bool sender_add(struct sender *, const struct body *, uint64_t now_ms);
/* Returns true if a part of a message can be sent now, as long as it fits into the packet. */
bool sender_has_next(const struct sender *);
/* Starts a new packet, which contains all parts that sender_next() returns from now on. */
void sender_begin_packet(struct sender *);
/* Returns the next part, if one can be sent now and fits into `room` bytes. The content may be in
 * `scratch`, and stays valid until the next call. */
bool sender_next(struct sender *, uint64_t now_ms, size_t room,
                 uint8_t scratch[STREAM_PART_MAX_BYTES], struct stream_part *);
/* Handles an acknowledgement. Returns false if it does not match anything that was sent. */
bool sender_on_ack(struct sender *, const struct stream_ack *, uint64_t now_ms);
/* Finds out which parts were lost, based on later packets that have arrived. Call this before
 * sending, after all acknowledgements in a packet have been handled. Each of them applies to only
 * one lane (message queue), so after the first one, parts in other lanes would wrongly seem to be
 * lost. */
void sender_find_lost(struct sender *);
/* Resends all parts whose acknowledgement is overdue. Returns false if the member has been silent
 * for STREAM_SILENCE_MS. */
bool sender_on_time(struct sender *, uint64_t now_ms);
/* Ends the session, and abandons all bodies that have not been delivered yet. */
void sender_give_up(struct sender *);
/* Returns the next message body that was acknowledged or abandoned. Bodies in the same lane
 * (message queue) are returned in order. The caller takes ownership of the reference to the
 * letter. */
bool sender_next_end(struct sender *, struct body *);
/* Returns true if a body in the lane has a ticket that equals `ticket` in the bits of `mask`. */
bool sender_has_ticket(const struct sender *, uint8_t lane, uint64_t ticket, uint64_t mask);

// SPDX-License-Identifier: Apache-2.0
/* stream.h - sends message bodies of up to STREAM_BODY_MAX_BYTES to another node, reliably and in
 * order
 *
 * There are STREAM_LANES lanes in each direction between two members. Each lane is an ordered
 * queue, and a delay in one lane does not affect the others. If a member acknowledges nothing for
 * too long, because it is dead or cut off, its bodies are abandoned. We then can't know whether
 * they have arrived.
 *
 * For each body that stream_send() has accepted, stream_next_end() later returns whether it was
 * delivered. Members that we don't exchange messages with use no memory. */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/table.h"
#include "gossip/stream/sender.h"
#include "gossip/wire/wire.h"

struct gossip;
struct member;
struct timer;

/* First byte of each message body, which determines the module that handles it. */
enum body_kind {
    BODY_HERE = 1,    /* groups/: which groups have members at the sending node */
    BODY_GROUP,       /* groups/: a message to all members of a group */
    BODY_LETTER,      /* letters/: a letter from one peer to another */
    BODY_LETTER_FATE, /* letters/: whether a letter was delivered */
    BODY_NOTE,        /* host_note.h: a message between host programs, for example about a job */
    BODY_LOG,         /* log_transport.h: a SPREAD_BATCH or RANGE message */
};

struct stream_peer; /* the streams to and from one member (stream.c) */

/* The streams to and from all members. A zeroed struct is valid, and contains none. */
struct streams {
    struct table peers; /* hash table, by the member's tag */
    struct stream_peer *all;
    /* Queue of members for which there may be something to send. */
    struct stream_peer *ready, *ready_last;
    /* Members with message bodies that were acknowledged or abandoned. stream_next_end() returns
     * these bodies. */
    struct stream_peer *over;
    /* Number of the latest session. Numbers are never reused while the process is running. */
    uint64_t sessions;
    /* Size of all outgoing messages, and of all incomplete incoming ones. */
    size_t waiting_bytes, held_bytes;
    bool is_pressed;
};

void stream_free(struct gossip *);
/* Returns the number of outgoing bodies that have been neither acknowledged nor abandoned. */
size_t stream_waiting(const struct gossip *);
/* Returns the memory used by all streams, which consists of incomplete bodies and the lists of
 * their parts. Outgoing bodies that are sent to several members are counted once. */
size_t stream_bytes(const struct gossip *);
/* Returns true if a stream can reach this member: its release supports streams, and it is not known
 * to be dead. */
bool stream_reaches(const struct gossip *, const struct member *);
/* Returns true if the member has acknowledged something recently. */
bool stream_is_answered(const struct gossip *, const struct member *);
/* Sends a message body, and takes ownership of the reference to its letter. Returns false if the
 * queue is full or the member can't be reached (stream_reaches). In that case, the caller keeps the
 * reference. */
bool stream_send(struct gossip *, struct member *to, const struct body *);
/* Like sender_has_ticket, for the member's STREAM_OWN_LANE. */
bool stream_has_ticket(const struct gossip *, const struct member *, uint64_t ticket,
                       uint64_t mask);
/* Returns the next message body that was acknowledged or abandoned, and the tag of its receiver.
 * The caller takes ownership of the reference to its letter. */
bool stream_next_end(struct gossip *, uint64_t *tag, struct body *);

/* Handles a received part of a message. Unless the result is NULL, the caller must then call
 * stream_next_body() until it returns false, before doing anything else. */
struct stream_peer *stream_on_part(struct gossip *, struct member *from,
                                   const struct stream_part *);
/* Returns the next message body that has arrived completely. It stays valid until the next call. */
bool stream_next_body(struct stream_peer *, const struct stream_part *, struct span *body);
/* Acknowledges the part that was just processed. If `may_wait` is true, the acknowledgement may be
 * delayed a little, so that it can share a packet with others or with an answer. */
void stream_ack(struct gossip *, struct stream_peer *, bool may_wait);
/* Returns true if a body is just arriving in this member's STREAM_OWN_LANE. */
bool stream_is_arriving(const struct gossip *, uint64_t tag);
void stream_on_ack(struct gossip *, struct member *from, const struct stream_ack *);
void stream_on_timer(struct gossip *, struct timer *);
/* Call this when a member's state or epoch has changed. If it has died or restarted, abandons all
 * bodies that were being sent to it. */
void stream_on_member(struct gossip *, uint64_t tag);
/* Call this before the host program takes a packet from the outbox. If there is room, adds the next
 * packet of a stream. */
void stream_fill(struct gossip *);
/* If `is_pressed`, asks all members to stop sending clients' messages, because the host program
 * cannot take any more. Call this with false when it is ready again. */
void stream_press(struct gossip *, bool is_pressed);
/* Returns the last value passed to stream_press(). */
bool stream_is_pressed(const struct gossip *);

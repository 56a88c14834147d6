// SPDX-License-Identifier: Apache-2.0
/* receiver.h - receives message bodies from one member by joining their parts, in order and without
 * duplicates
 *
 * Like sender.h, this is a pure state machine. Most bodies have only one part, which does not have
 * to be copied. */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "gossip/base/limits.h"
#include "gossip/wire/wire.h"

struct receiving_lane; /* state of one lane, an independent queue of messages (receiver.c) */

/* What we are receiving from one member. A zeroed struct is valid: nothing has been received
 * yet. */
struct receiver {
    struct receiving_lane *lanes[STREAM_LANES];
    uint32_t owed; /* bitmap of the lanes (message queues) that need an acknowledgement */
    /* Total size of incomplete bodies from all members, up to STREAM_HELD_MAX_BYTES. All receivers
     * share this counter. */
    size_t *held;
};

void receiver_free(struct receiver *);
/* Returns the memory used to keep track of lanes and buffered parts. Incomplete bodies are not
 * included, because the shared counter `held` covers them. */
size_t receiver_list_bytes(const struct receiver *);
enum part_verdict { PART_USED, PART_REPEATED, PART_LATE_SESSION, PART_NO_ROOM, PART_BAD };
/* Handles a received part of a message. Afterwards, call receiver_next() until it returns false.
 * The part's memory must remain valid until then. */
enum part_verdict receiver_on_part(struct receiver *, const struct stream_part *);
/* Returns the next complete message from the same lane (message queue) as this part. The body stays
 * valid until the next call. */
bool receiver_next(struct receiver *, const struct stream_part *, struct span *body);
/* Returns the next acknowledgement that has to be sent, or false if there is none. If `is_pressed`
 * is true, the acknowledgement asks the sender to pause, because the host program can't take any
 * more. */
bool receiver_next_ack(struct receiver *, bool is_pressed, struct stream_ack *);
/* Repeats the last acknowledgement of each lane (message queue), to let the sender know that the
 * host program can take more again. */
void receiver_say_again(struct receiver *);
/* Drops incomplete messages. Call this when the sender has been silent for so long that it must
 * have given up. */
void receiver_drop_unfinished(struct receiver *);
/* Returns true if the lane holds parts of a body that is not complete yet. */
bool receiver_has_unfinished(const struct receiver *, size_t lane);

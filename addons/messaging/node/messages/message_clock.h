// SPDX-License-Identifier: Apache-2.0
/* message_clock.h - corrects the times in the message store when the system clock is set
 *
 * A computer without a battery starts with a clock that may be days behind. Without this, whatever
 * it accepts before the clock is set would look days old afterwards, and expire. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

struct message_store;

/* Initialise it with zeros. */
struct message_clock {
    uint64_t ahead_ms; /* wall-clock time minus monotonic time, at the last call */
    uint64_t first_ms; /* monotonic time of the first call */
    bool has_begun;
};

/* If the clock has been set since the last call, shifts the times that this process has taken from
 * it. `own` is this node's tag. Call this regularly, and before giving a new message its time. */
void message_clock_follow(struct message_clock *, struct message_store *, uint64_t own,
                          uint64_t wall_ms, uint64_t mono_ms);

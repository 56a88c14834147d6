// SPDX-License-Identifier: Apache-2.0
/* suspicion.h - stores the accusations against one member */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/timers.h"
#include "gossip/base/limits.h"

struct blob;
struct member;

struct accusation_held {
    uint64_t accuser;
    uint64_t stamp;
    uint64_t heard_ms;
    struct blob *blob; /* the signed statement, owned */
    /* True if the subject's host answered the accuser with "port unreachable" (refusal.h). */
    bool is_refused;
};

/* All accusations against one (epoch, incarnation) of the subject. Dropped when the subject signs a
 * higher one. Until then, the timestamps keep an old accusation from counting twice. */
struct suspicion {
    struct timer timer; /* TIMER_SUSPICION: when to decide whether the subject is dead */
    struct member *subject;
    uint64_t started_ms;
    /* How long the timeout was paused while this node was cut off or its event loop was blocked. */
    uint64_t frozen_ms;
    struct accusation_held *held; /* owned; up to ACCUSATIONS_MAX entries */
    uint32_t count, capacity;
    uint64_t observed_ms; /* time at which this node last probed the subject as its observer */
    bool has_proof; /* a report of its death has had a quorum, so accusers count even if they leave
                     */
    /* True if other nodes reported the subject dead. It then has only the minimum time to refute.
     */
    bool is_hearsay;
    int64_t died_ms; /* time at which the subject died, according to other nodes */
    /* When the number of accusers that got "port unreachable" from the subject's host reached a
     * quorum, or 0. */
    uint64_t refused_ms;
};

/* Returns the age of the suspicion, excluding the time for which its timeout was paused. */
uint64_t suspicion_elapsed_ms(const struct suspicion *, uint64_t now_ms);
/* Returns log2(x), for x >= 1, as a fixed-point number with 16 fractional bits. Integer arithmetic
 * gives the same timeouts with every compiler and C library. */
uint32_t suspicion_log2(uint64_t x);

/* Returns the accusation by this accuser, or NULL. The suspicion may be NULL. */
struct accusation_held *suspicion_by(struct suspicion *, uint64_t accuser);
/* Stores an accusation, and takes ownership of the reference to its blob. */
struct accusation_held *suspicion_hold(struct suspicion *, uint64_t accuser, uint64_t stamp,
                                       struct blob *, uint64_t now_ms);
void suspicion_drop(struct suspicion *, struct accusation_held *);
void suspicion_clear(struct suspicion *);
/* Returns true if an accuser has found the member's port closed. Accepts NULL. */
bool suspicion_has_refusal(const struct suspicion *);

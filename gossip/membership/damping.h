// SPDX-License-Identifier: Apache-2.0
/* damping.h - flap damping: decides when this node may refute an accusation or its own death.
 * Others must be able to receive its packets first: if most of them got lost, this node would seem
 * to die and come back again and again. */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/timers.h"
#include "gossip/base/limits.h"
#include "gossip/membership/fallback.h"

/* To test whether others receive our packets, we send rounds of PINGs, each in several steps. This
 * is the number of PINGs in the first step. The first two steps are usually enough. */
#define DAMPING_PINGS_MAX 10

/* A PING sent directly to a member, to find out whether it receives our packets. */
struct damping_ping {
    uint64_t target; /* tag of the member */
    uint64_t random;
    uint64_t asked_ms;
    /* 0 if there is no answer yet. Otherwise, how far the member's packet counter has risen since
     * its previous packet: 1 if no packet was lost in between. */
    uint8_t steps;
};

struct damping {
    struct timer timer; /* TIMER_REFUTE: next step of the current round of PINGs */
    struct damping_ping pings[DAMPING_PINGS_KEPT];
    uint32_t ping_count, ping_next; /* ring buffer of the last PINGs */
    /* True while a refutation is postponed until others can receive our packets. */
    bool is_held;
    /* True if some member considers us dead. Others must then receive our packets even better
     * before we refute. */
    bool is_declared_dead;
    /* True if the current round of PINGs has shown that our packets are getting through. No more
     * PINGs are sent until the next round. */
    bool is_resting;
    bool is_slow;      /* true if an answer in this round took longer than SLOW_MS */
    uint32_t rounds;   /* rounds of PINGs since the refutation was postponed */
    uint64_t round_ms; /* start of the current round of PINGs */
    /* Members that have accused our current incarnation. We send the refutation directly to each of
     * them. */
    uint64_t accusers[ACCUSATIONS_MAX];
    size_t accuser_count;
    struct fallback fallback;
    uint64_t quorum_ms; /* time at which the accusers became a quorum, or 0 */
    /* When our packets began to get through again after we were declared dead, or 0 if they do not
     * get through. */
    uint64_t sound_since_ms;
    /* How many times in a row we were declared dead, each within DEATHS_REMEMBERED_MS of the
     * previous one. */
    uint32_t deaths;
    uint64_t healed_ms; /* when we last noticed the end of a partition, or 0 */
    uint64_t died_ms;   /* when we were last declared dead, or last refuted our own death */
};

/* What the caller must do next. If all fields are zero, there is nothing to do. */
struct damping_step {
    bool must_refute;
    uint32_t asks;    /* number of members to PING, at most DAMPING_PINGS_MAX */
    uint64_t wake_ms; /* delay until the next call of damping_next(), or 0 if none is needed */
};

/* damping_on_ping() records a PING sent directly to a member, and damping_on_answer() the direct
 * answer to it. `steps` is the result of link_steps() for the answer's packet. */
void damping_on_ping(struct damping *, uint64_t target, uint64_t random, uint64_t now_ms);
void damping_on_answer(struct damping *, uint64_t random, uint32_t steps, uint64_t now_ms);
/* Returns true if several of our latest PINGs to members other than `member` went unanswered.
 * Packets are then probably being lost near us, so the silence of `member` is weaker evidence. */
bool damping_misses_others(const struct damping *, uint64_t member);
/* Returns true if packet loss affects other members as much as this node. */
bool damping_shares_losses(const struct damping *, size_t quorum);

/* Postpones our refutation until others can receive our packets. */
struct damping_step damping_hold(struct damping *, uint64_t now_ms);
/* Postpones our refutation until others can receive our packets. Remembers the accuser, so that the
 * refutation is also sent directly to it. */
struct damping_step damping_on_accuser(struct damping *, uint64_t accuser, size_t quorum,
                                       uint64_t now_ms);
/* Returns true if a refutation for this accuser is already waiting, so another accusation by it
 * changes nothing. */
bool damping_waits_for(const struct damping *, uint64_t accuser);
/* Called when some member considers us dead. */
void damping_on_death(struct damping *, uint64_t now_ms);
/* Called when no packet has arrived since `heard_ms`, so that this node is cut off. */
void damping_on_outage(struct damping *, uint64_t heard_ms);
/* Returns what to do next about a postponed refutation. `quorum_time_ms` is the time from a
 * quorum's accusations to our death. If many other members are down (`are_many_down`), the problem
 * is not ours alone, so we refute without waiting. */
struct damping_step damping_next(struct damping *, size_t quorum, uint64_t quorum_time_ms,
                                 bool are_many_down, uint64_t now_ms);
/* Called when our ALIVE has a new incarnation or epoch. Accusations against the old one no longer
 * count. */
void damping_reset(struct damping *, uint64_t now_ms);

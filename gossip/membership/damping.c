// SPDX-License-Identifier: Apache-2.0
/* damping.c - flap damping: this node refutes accusations and reports of its death only if others
 * receive its packets.
 *
 *     accused --- our last PINGs were answered ------------------------> refute it at once
 *        |
 *        v
 *     wait: PING others in small groups --- enough answers ------------> refute it
 *        |
 *        | a member reports our death, or a quorum accuses us and time is up
 *        v
 *     declared dead: the same, more slowly --- most answer for a while -> refute it
 *
 * No other node needs to cooperate: accusations stay valid everywhere until we refute them. A
 * malicious node can still flap, but it could also do so by restarting again and again. */
#include "gossip/membership/damping.h"

#include <assert.h>

/* To test whether others receive our packets, we send rounds of PINGs, each in several steps. This
 * is the number of PINGs in each step after the first. */
#define TRIALS_LATER 5
/* Time between two steps of a round of PINGs, which tests whether others receive our packets. */
#define TICK_MS 100
/* If an answer takes longer than this, we send no more than DAMPING_PINGS_KEPT PINGs in the current
 * round. Any more would replace older ones whose answers are still on their way. */
#define SLOW_MS (2 * TICK_MS)
/* Pause between two rounds of PINGs while our packets are getting through. */
#define ROUND_PAUSE_MS 1000
/* After this many failed rounds of PINGs, a single successful one may just be luck, so two are
 * required. */
#define ROUNDS_DOUBTED 3

/* --- How well others receive our packets --- */

void damping_on_ping(struct damping *damping, uint64_t target, uint64_t random, uint64_t now_ms)
{
    damping->pings[damping->ping_next] =
        (struct damping_ping){.target = target, .random = random, .asked_ms = now_ms};
    damping->ping_next = (damping->ping_next + 1) % DAMPING_PINGS_KEPT;
    if (damping->ping_count < DAMPING_PINGS_KEPT)
        damping->ping_count++;
}

void damping_on_answer(struct damping *damping, uint64_t random, uint32_t steps, uint64_t now_ms)
{
    assert(steps >= 1 && steps <= DAMPING_STEPS_MAX);
    /* Search backwards, because an answer nearly always belongs to one of the latest PINGs. */
    for (uint32_t i = 1; i <= damping->ping_count; i++) {
        struct damping_ping *ping =
            &damping->pings[(damping->ping_next + DAMPING_PINGS_KEPT - i) % DAMPING_PINGS_KEPT];
        if (ping->random != random)
            continue;
        ping->steps = (uint8_t)steps;
        damping->is_slow |= now_ms > ping->asked_ms + SLOW_MS;
        return;
    }
}

bool damping_misses_others(const struct damping *damping, uint64_t member)
{
    uint32_t missed = 0;
    for (uint32_t i = 0; i < damping->ping_count; i++)
        missed += damping->pings[i].steps == 0 && damping->pings[i].target != member;
    return missed >= DAMPING_MISSES;
}

static uint32_t silences_of(const struct damping *damping, uint64_t target, uint32_t until)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < until; i++)
        count += damping->pings[i].target == target && damping->pings[i].steps == 0;
    return count;
}

/* Returns how many unanswered PINGs to ignore. Up to quorum - 1 members may be malicious and never
 * answer, so PINGs to that many of the least responsive members do not count. */
static uint32_t silences_excused(const struct damping *damping, size_t quorum)
{
    uint32_t most[QUORUM_MAX] = {0};
    size_t liars = quorum - 1;
    for (uint32_t i = 0; i < damping->ping_count; i++) {
        const struct damping_ping *ping = &damping->pings[i];
        if (ping->steps > 0 || silences_of(damping, ping->target, i) > 0)
            continue;
        uint32_t silences = silences_of(damping, ping->target, damping->ping_count);
        for (size_t k = 0; k < liars; k++)
            if (silences > most[k]) {
                uint32_t less = most[k];
                most[k] = silences;
                silences = less;
            }
    }
    uint32_t sum = 0;
    for (size_t k = 0; k < liars; k++)
        sum += most[k];
    return sum;
}

struct tally {
    uint32_t answered, steps;
};

/* Returns true if this is the member's first answer with a gap in the packet counter, which shows
 * that packets to us got lost. Later ones are ignored, so that each member is counted only once. */
static bool is_new_gap(const struct damping *damping, uint32_t index)
{
    bool is_new = damping->pings[index].steps > 1;
    for (uint32_t i = 0; i < index; i++)
        is_new = is_new && (damping->pings[i].target != damping->pings[index].target ||
                            damping->pings[i].steps <= 1);
    return is_new;
}

/* Counts the answers, and adds up how far their senders' packet counters rose. Gaps in the counters
 * show that packets to us got lost. They are ignored if fewer members than a quorum have gaps,
 * because these members may just have bad connections themselves. */
static struct tally tally_of(const struct damping *damping, size_t quorum)
{
    struct tally tally = {0, 0};
    uint32_t have_gaps = 0;
    for (uint32_t i = 0; i < damping->ping_count; i++) {
        tally.answered += damping->pings[i].steps > 0;
        tally.steps += damping->pings[i].steps;
        have_gaps += is_new_gap(damping, i);
    }
    if (have_gaps < quorum)
        tally.steps = tally.answered;
    return tally;
}

/* Returns true if others receive our packets at least `percent` as well as we receive theirs. So
 * packet loss that affects everybody does not count against this node.
 *
 * Example: of w = 20 PINGs, a = 10 were answered. Meanwhile the senders' counters rose by s = 14,
 * so 4 packets to us got lost, and a / s = 71 % arrive. If ours arrived as often, a PING and its
 * answer would both arrive in (a / s)^2 = 51 % of cases. In fact it was a / w = 50 %, which is 98 %
 * of that. With a = 5 and s = 7 it would be 25 % instead of 51 %, or half as well.
 *
 * In general: (a / w) / (a / s)^2 = s^2 / (a w). */
static bool is_heard(const struct damping *damping, size_t quorum, uint32_t percent)
{
    struct tally tally = tally_of(damping, quorum);
    uint32_t asked = DAMPING_PINGS_KEPT - silences_excused(damping, quorum);
    if (tally.answered < DAMPING_ANSWERS_MIN)
        return false;
    return tally.steps * tally.steps * 100 >= percent * tally.answered * asked;
}

/* Returns true if packet loss affects others as much as this node: at least a fifth of the packets
 * to us get lost, and our packets arrive about as often as theirs. */
bool damping_shares_losses(const struct damping *damping, size_t quorum)
{
    struct tally tally = tally_of(damping, quorum);
    return tally.steps * 4 >= tally.answered * 5 && is_heard(damping, quorum, DAMPING_FAIR_PERCENT);
}

/* --- When to refute --- */

void damping_reset(struct damping *damping, uint64_t now_ms)
{
    if (damping->is_declared_dead)
        damping->died_ms = now_ms;
    damping->is_held = false;
    damping->is_declared_dead = false;
    damping->accuser_count = 0;
    damping->quorum_ms = 0;
    damping->sound_since_ms = 0;
}

/* Starts a new round of PINGs, and discards earlier answers, because our connection may have failed
 * since. */
static struct damping_step damping_begin_round(struct damping *damping, uint64_t now_ms)
{
    damping->rounds++;
    damping->round_ms = now_ms;
    damping->is_resting = false;
    damping->is_slow = false;
    damping->ping_count = 0;
    damping->ping_next = 0;
    return (struct damping_step){.asks = DAMPING_PINGS_MAX, .wake_ms = TICK_MS};
}

struct damping_step damping_hold(struct damping *damping, uint64_t now_ms)
{
    if (damping->is_held)
        return (struct damping_step){0};
    damping->is_held = true;
    damping->rounds = 0;
    return damping_begin_round(damping, now_ms);
}

bool damping_waits_for(const struct damping *damping, uint64_t accuser)
{
    for (size_t i = 0; i < damping->accuser_count; i++)
        if (damping->accusers[i] == accuser)
            return true;
    return damping->accuser_count == ACCUSATIONS_MAX;
}

struct damping_step damping_on_accuser(struct damping *damping, uint64_t accuser, size_t quorum,
                                       uint64_t now_ms)
{
    assert(!damping_waits_for(damping, accuser));
    damping->accusers[damping->accuser_count++] = accuser;
    if (damping->quorum_ms == 0 && damping->accuser_count >= quorum)
        damping->quorum_ms = now_ms;
    return damping_hold(damping, now_ms);
}

void damping_on_death(struct damping *damping, uint64_t now_ms)
{
    assert(damping->is_held);
    if (damping->is_declared_dead)
        return;
    bool is_again = damping->deaths > 0 && now_ms < damping->died_ms + DEATHS_REMEMBERED_MS;
    damping->is_declared_dead = true;
    damping->deaths = is_again ? damping->deaths + 1 : 1;
    damping->died_ms = now_ms;
    damping->sound_since_ms = 0;
}

/* A link that has worked for longer than the hold would have passed it, so the hold would only have
 * delayed our return. */
void damping_on_outage(struct damping *damping, uint64_t heard_ms)
{
    if (!damping->is_declared_dead && heard_ms > damping->died_ms + READMIT_HOLD_MS)
        damping->deaths = 0;
}

/* Two outages are no flapping yet, and the hold would keep working services out of traffic. */
static uint64_t probation_ms(const struct damping *damping)
{
    if (damping->deaths > 2)
        return READMIT_HOLD_MS;
    return damping->rounds > ROUNDS_DOUBTED ? ROUND_PAUSE_MS + TICK_MS : 0;
}

/* Returns true if we may refute now. If we were declared dead, our packets must first have been
 * getting through for a while. */
static bool damping_is_over(struct damping *damping, bool is_heard_now, uint64_t now_ms)
{
    if (!is_heard_now || !damping->is_declared_dead)
        return is_heard_now;
    if (damping->sound_since_ms == 0)
        damping->sound_since_ms = now_ms;
    return now_ms >= damping->sound_since_ms + probation_ms(damping);
}

/* Returns the duration of the current round of PINGs. Each lasts longer than the one before, up to
 * a limit, because in some networks an answer takes seconds. */
static uint64_t round_length_ms(const struct damping *damping)
{
    assert(damping->rounds > 0);
    uint32_t doublings = damping->rounds - 1;
    return (uint64_t)DAMPING_ROUND_MS
           << (doublings < DAMPING_DOUBLINGS ? doublings : DAMPING_DOUBLINGS);
}

/* Returns how well others must receive our packets before we refute. The requirement is stricter
 * once a quorum has accused us, because there is little time left: a refutation that spreads slowly
 * would reach some members only after they have declared us dead. */
static uint32_t percent_wanted(const struct damping *damping)
{
    if (damping->is_declared_dead)
        return DAMPING_SOUND_PERCENT;
    return damping->quorum_ms != 0 ? DAMPING_LATE_PERCENT : DAMPING_FAIR_PERCENT;
}

/* Decides whether to refute only when the timer fires, not after each answer: the member that
 * answered may be about to tell us that it considers us dead.
 *
 * If we refuted just before our death, the refutation would reach many members too late. They would
 * declare us dead, and then alive again. So halfway between a quorum's accusations and our death,
 * we switch to the stricter rules for nodes that have been declared dead. */
struct damping_step damping_next(struct damping *damping, size_t quorum, uint64_t quorum_time_ms,
                                 bool are_many_down, uint64_t now_ms)
{
    assert(damping->is_held);
    if (damping->quorum_ms != 0 && now_ms >= damping->quorum_ms + quorum_time_ms / 2)
        damping_on_death(damping, now_ms);
    bool is_heard_now = fallback_works(&damping->fallback, now_ms) ||
                        is_heard(damping, quorum, percent_wanted(damping));
    if (are_many_down || damping_is_over(damping, is_heard_now, now_ms))
        return (struct damping_step){.must_refute = true};
    bool is_late = now_ms >= damping->round_ms + round_length_ms(damping);
    if (is_late && !is_heard_now)
        damping->sound_since_ms = 0;
    if (damping->is_resting || (is_late && !is_heard_now))
        return damping_begin_round(damping, now_ms);
    damping->is_resting = is_heard_now;
    if (is_heard_now)
        return (struct damping_step){.wake_ms = ROUND_PAUSE_MS};
    uint32_t left = DAMPING_PINGS_KEPT - damping->ping_count;
    uint32_t asks = left > 0 ? left : !damping->is_slow;
    return (struct damping_step){.asks = asks < TRIALS_LATER ? asks : TRIALS_LATER,
                                 .wake_ms = TICK_MS};
}

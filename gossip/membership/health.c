// SPDX-License-Identifier: Apache-2.0
/* health.c - detects whether this node itself is slow or cut off: Lifeguard's local health (section
 * IV-A), and how it changes probe intervals and timeouts. */
#include "gossip/membership/health.h"

#include <assert.h>

#include "gossip/core/config.h"
#include "gossip/core/rules.h"

void health_improve(struct health *h)
{
    if (h->doubts > 0)
        h->doubts--;
}

/* Worsens our local health score, except while this node is cut off: bad health makes probe
 * intervals longer, which would only delay recovery. */
void health_worsen(struct health *h, uint32_t by)
{
    if (h->rules->has_health && !h->is_cut_off)
        h->doubts = h->doubts + by < HEALTH_MAX ? h->doubts + by : HEALTH_MAX;
}

/* Updates the moving average of answer times. It starts at 0, so that a few late answers at
 * start-up do not count much. */
void health_on_answer(struct health *h, uint32_t rtt_us)
{
    h->answer_us = (uint32_t)(((uint64_t)h->answer_us * 7 + rtt_us) / 8);
}

#define MASS_START_MS ((uint64_t)MASS_START_MEMBERS * MASS_START_GAP_MS)

/* Counts starts in a leaky bucket, whose level is the time until starts_due_ms. */
void health_on_start(struct health *h, size_t members, uint64_t now_ms)
{
    uint64_t due_ms = (h->starts_due_ms > now_ms ? h->starts_due_ms : now_ms) + MASS_START_GAP_MS;
    bool is_full = due_ms > now_ms + MASS_START_MS;
    h->starts_due_ms = is_full ? now_ms + MASS_START_MS : due_ms;
    h->last_start_ms = now_ms;
    bool was_busy = now_ms < h->busy_until_ms;
    if (h->offered_until_ms != 0 && members >= MASS_START_MEMBERS) {
        h->offered_until_ms = 0;
        was_busy = h->busy_until_ms != 0;
        is_full = true;
    }
    /* A node that mostly sleeps gets the CPU quickly even on an overloaded machine, so it can miss
     * the signs of that for a while. */
    if (is_full && was_busy)
        h->busy_until_ms = now_ms + MASS_START_BUSY_MS;
    if (is_full || h->is_mass_start)
        h->starting_until_ms = now_ms + MASS_START_AFTER_MS;
    health_on_time(h, now_ms);
}

void health_on_offer(struct health *h, size_t members, uint64_t now_ms)
{
    h->offered_until_ms = now_ms + MASS_START_AGE_MS;
    h->starts_due_ms = now_ms + MASS_START_MS;
    health_on_start(h, members, now_ms);
}

bool health_expects_mass_start(const struct health *h, uint64_t now_ms)
{
    return h->rules->has_tree && h->starts_due_ms > now_ms + MASS_START_MS / 4;
}

void health_on_digest(struct health *h, bool is_equal, uint64_t now_ms)
{
    h->is_table_shared = is_equal;
    if (!is_equal && h->is_mass_start && now_ms < h->last_start_ms + MASS_START_AGE_MS)
        h->starting_until_ms = now_ms + MASS_START_AFTER_MS;
}

void health_on_busy(struct health *h, uint64_t now_ms)
{
    h->busy_until_ms = now_ms + MASS_START_BUSY_MS;
    health_on_time(h, now_ms);
}

bool health_are_many_starting(const struct health *h, uint64_t now_ms)
{
    return h->rules->has_tree && now_ms < h->starting_until_ms;
}

void health_on_time(struct health *h, uint64_t now_ms)
{
    h->is_mass_start = now_ms < h->offered_until_ms ||
                       (health_are_many_starting(h, now_ms) && now_ms < h->busy_until_ms);
}

uint32_t health_slowness(const struct health *h)
{
    uint32_t quarters = 4 * (h->answer_us / 1000) / h->config->probe_interval_ms;
    if (!h->rules->has_link_timeouts)
        return 1;
    return quarters < SLOWNESS_MAX && !h->is_mass_start ? 1 + quarters : SLOWNESS_MAX;
}

static uint32_t health_stretch(const struct health *h)
{
    uint32_t slowness = health_slowness(h);
    assert(h->doubts <= HEALTH_MAX);
    return h->doubts + 1 > slowness ? h->doubts + 1 : slowness;
}

uint64_t health_interval_ms(const struct health *h)
{
    return (uint64_t)h->config->probe_interval_ms * health_stretch(h);
}

uint64_t health_timeout_ms(const struct health *h, uint32_t way_ms)
{
    uint32_t half_ms = h->config->probe_interval_ms / 2;
    return (uint64_t)(way_ms < half_ms ? way_ms : half_ms) * health_stretch(h);
}

uint64_t health_silence_ms(const struct health *h)
{
    return health_interval_ms(h) * CUT_OFF_INTERVALS_TENTHS / 10;
}

bool health_is_frozen(const struct health *h, uint64_t now_ms)
{
    return h->is_cut_off ||
           (h->silence_ended_ms != 0 && now_ms < h->silence_ended_ms + CUT_OFF_AFTERMATH_MS);
}

bool health_hears_few(const struct health *h)
{
    return h->doubts >= HEALTH_MAX / 2;
}

bool health_has_third_member(size_t members)
{
    return members > 2;
}

bool health_may_accuse(const struct health *h, size_t members, uint64_t probe_began_ms,
                       uint64_t now_ms)
{
    if (!h->rules->has_evidence)
        return true;
    return !health_is_frozen(h, now_ms) && !h->is_mass_start &&
           (!health_has_third_member(members) || h->heard_ms > probe_began_ms);
}

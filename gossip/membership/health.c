// SPDX-License-Identifier: Apache-2.0
/* health.c - detects whether this node itself is slow or cut off: Lifeguard's local health (section
 * IV-A), and how it changes probe intervals and timeouts. */
#include "gossip/membership/health.h"

#include <assert.h>

#include "gossip/core/config.h"
#include "gossip/core/policy.h"

void health_improve(struct local_health *h)
{
    if (h->doubts > 0)
        h->doubts--;
}

/* Worsens our local health score, except while this node is cut off: bad health makes probe
 * intervals longer, which would only delay recovery. */
void health_worsen(struct local_health *h, uint32_t by)
{
    if (h->policy->variant->has_lifeguard && !h->is_cut_off)
        h->doubts = h->doubts + by < HEALTH_MAX ? h->doubts + by : HEALTH_MAX;
}

/* Updates the moving average of answer times. It starts at 0, so that a few late answers at
 * start-up do not count much. */
void health_on_answer(struct local_health *h, uint32_t rtt_us)
{
    h->answer_us = (uint32_t)(((uint64_t)h->answer_us * 7 + rtt_us) / 8);
}

uint32_t health_slowness(const struct local_health *h)
{
    uint32_t quarters = 4 * (h->answer_us / 1000) / h->config->probe_interval_ms;
    uint32_t slowness = quarters < SLOWNESS_MAX ? 1 + quarters : SLOWNESS_MAX;
    if (!h->policy->variant->is_adaptive)
        return 1;
    return slowness > h->policy->load->slowness_min ? slowness : h->policy->load->slowness_min;
}

static uint32_t health_stretch(const struct local_health *h)
{
    uint32_t slowness = health_slowness(h);
    assert(h->doubts <= HEALTH_MAX);
    return h->doubts + 1 > slowness ? h->doubts + 1 : slowness;
}

uint64_t health_interval_ms(const struct local_health *h)
{
    return (uint64_t)h->config->probe_interval_ms * health_stretch(h);
}

uint64_t health_timeout_ms(const struct local_health *h, uint32_t way_ms)
{
    uint32_t half_ms = h->config->probe_interval_ms / 2;
    return (uint64_t)(way_ms < half_ms ? way_ms : half_ms) * health_stretch(h);
}

uint64_t health_silence_ms(const struct local_health *h)
{
    return health_interval_ms(h) * CUT_OFF_INTERVALS_TENTHS / 10;
}

bool health_is_frozen(const struct local_health *h, uint64_t now_ms)
{
    return h->is_cut_off ||
           (h->silence_ended_ms != 0 && now_ms < h->silence_ended_ms + CUT_OFF_AFTERMATH_MS);
}

bool health_hears_few(const struct local_health *h)
{
    return h->doubts >= HEALTH_MAX / 2;
}

bool health_has_third_member(size_t members)
{
    return members > 2;
}

// SPDX-License-Identifier: Apache-2.0
/* reputation.c - a peer's reputation, which is part of its record */
#include "gossip/wire/reputation.h"

#include <assert.h>

#define DAY_MS  (24 * 3600 * 1000ll)
#define FADE_MS (REPUTATION_FADE_DAYS * DAY_MS)

/* --- Summary --- */

unsigned reputation_score(const struct reputation *reputation)
{
    assert(reputation->idle_days <= REPUTATION_FADE_DAYS);
    unsigned weight = reputation->jobs * (unsigned)(REPUTATION_FADE_DAYS - reputation->idle_days);
    unsigned start_weight = REPUTATION_START_JOBS * REPUTATION_FADE_DAYS;

    return (reputation->share * weight + REPUTATION_START * start_weight) / (weight + start_weight);
}

/* Returns the time since the latest job, from 0 to REPUTATION_FADE_DAYS. */
static int64_t idle_ms(const struct reputation *reputation, int64_t now_ms)
{
    int64_t ms = now_ms - reputation->last_ms;

    return ms < 0 ? 0 : ms < FADE_MS ? ms : FADE_MS;
}

void reputation_fade(struct reputation *reputation, int64_t now_ms)
{
    reputation->idle_days = (uint8_t)(idle_ms(reputation, now_ms) / DAY_MS);
}

unsigned reputation_faded(const struct reputation *reputation, int64_t now_ms)
{
    return reputation->jobs - (unsigned)(reputation->jobs * idle_ms(reputation, now_ms) / FADE_MS);
}

unsigned reputation_confidence(const struct reputation *reputation, int64_t now_ms)
{
    unsigned jobs = reputation_faded(reputation, now_ms);

    return 100 * (jobs + 1) / (jobs + 10);
}

uint64_t reputation_usual_ms(const struct reputation *reputation)
{
    return duration_of_level(reputation->usual);
}

/* --- Durations --- */

uint8_t duration_level(uint64_t ms)
{
    unsigned shift = 0;

    while (ms >> shift > 15 && shift < 29)
        shift++;
    unsigned level = (shift << 3) + (unsigned)(ms >> shift);
    return (uint8_t)(ms >> shift > 15 || level > UINT8_MAX ? UINT8_MAX : level);
}

uint64_t duration_of_level(uint8_t level)
{
    unsigned shift = level < 16 ? 0 : (level >> 3) - 1u;
    uint64_t least = level < 16 ? level : (uint64_t)(8 + (level & 7)) << shift;

    return least + ((UINT64_C(1) << shift) >> 1); /* the middle of the durations at this level */
}

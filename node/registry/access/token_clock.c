// SPDX-License-Identifier: Apache-2.0
/* token_clock.c - the time by which access tokens are issued and expire */
#include "node/registry/access/token_clock.h"

#include <stdatomic.h>

#include "node/system/clock.h"

/* A smaller skew does no harm: it only ends tokens that are about to expire anyway. */
#define SKEW_MAX_MS 60000
/* Long enough for a member to reboot. After that, the members' clocks may have been corrected. */
#define KEPT_MS 300000

/* The members' time is kept relative to the monotonic clock, which nobody can set. */
static _Atomic uint64_t members_ahead_ms, kept_until_ms;

void token_clock_set(uint64_t mono_ms, uint64_t wall_ms)
{
    members_ahead_ms = wall_ms - mono_ms;
    kept_until_ms = mono_ms + KEPT_MS;
}

uint64_t token_clock_at_s(uint64_t mono_ms, uint64_t wall_ms)
{
    uint64_t members_ms = mono_ms < kept_until_ms ? mono_ms + members_ahead_ms : wall_ms;

    return (wall_ms > members_ms + SKEW_MAX_MS ? members_ms : wall_ms) / 1000;
}

uint64_t token_clock_now_s(void)
{
    return token_clock_at_s(clock_mono_ms(), clock_wall_ms());
}

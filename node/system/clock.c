// SPDX-License-Identifier: Apache-2.0
/* clock.c - reads the system's monotonic clock and wall clock */
#include "node/system/clock.h"

#include <stdlib.h>
#include <time.h>

/* Drift between the wall clock and the monotonic clock that clock_follow ignores. NTP may slew a
 * clock by up to 1.8 s per hour. */
#define AHEAD_SLACK_MS 1000

static uint64_t clock_us(clockid_t id)
{
    struct timespec now;

    clock_gettime(id, &now); /* never fails for these two clocks */
    return (uint64_t)now.tv_sec * 1000000u + (uint64_t)now.tv_nsec / 1000u;
}

uint64_t clock_mono_us(void)
{
    return clock_us(CLOCK_BOOTTIME);
}

uint64_t clock_mono_ms(void)
{
    return clock_mono_us() / 1000u;
}

uint64_t clock_wall_us(void)
{
    return clock_us(CLOCK_REALTIME);
}

uint64_t clock_wall_ms(void)
{
    return clock_wall_us() / 1000u;
}

bool clock_follow(int64_t *ahead_ms, uint64_t mono_ms, uint64_t wall_ms)
{
    int64_t now_ms = (int64_t)(wall_ms - mono_ms);

    if (llabs(now_ms - *ahead_ms) <= AHEAD_SLACK_MS)
        return false;
    *ahead_ms = now_ms;
    return true;
}

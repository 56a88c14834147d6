// SPDX-License-Identifier: Apache-2.0
/* restart_series.h - the rule for a node or container that keeps restarting
 *
 * Unplanned restarts with less than RESTART_QUIET_MS between them form a series. From its second
 * restart on, a series is a warning, until there has been no restart for that long. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

/* A cron job that runs every five minutes cannot miss a series. */
#define RESTART_QUIET_MS 300000

/* Zeroed memory is an empty series. The times are Unix times, because they outlive processes. */
struct restart_series {
    uint64_t count, first_ms, last_ms;
};

/* A clock that is set far back ends the series, instead of prolonging it. */
static inline bool restart_series_is_open(const struct restart_series *series, uint64_t now_ms)
{
    uint64_t last_ms = series->last_ms;

    return series->count > 0 &&
           (now_ms > last_ms ? now_ms - last_ms : last_ms - now_ms) < RESTART_QUIET_MS;
}

static inline bool restart_series_is_loop(const struct restart_series *series, uint64_t now_ms)
{
    return series->count > 1 && restart_series_is_open(series, now_ms);
}

static inline void restart_series_add(struct restart_series *series, uint64_t count,
                                      uint64_t now_ms)
{
    if (!restart_series_is_open(series, now_ms))
        *series = (struct restart_series){.first_ms = now_ms};
    series->count += count;
    series->last_ms = now_ms;
}

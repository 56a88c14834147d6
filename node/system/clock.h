// SPDX-License-Identifier: Apache-2.0
/* clock.h - reads the system's monotonic clock and wall clock */
#pragma once

#include <stdbool.h>
#include <stdint.h>

/* Returns monotonic time. It keeps running while the machine is suspended, so that a node notices
 * how long it was away. */
uint64_t clock_mono_ms(void);
uint64_t clock_mono_us(void);
/* Returns the time since 1970 in UTC. It can jump when the clock is set. */
uint64_t clock_wall_ms(void);
uint64_t clock_wall_us(void);

/* Updates *ahead_ms, the difference between wall time and monotonic time, if it is wrong by more
 * than a second. Small deviations are ignored, so that converting the same moment twice gives the
 * same wall time. Returns true if it was updated, which means that the clock has been set. */
bool clock_follow(int64_t *ahead_ms, uint64_t mono_ms, uint64_t wall_ms);

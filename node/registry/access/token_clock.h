// SPDX-License-Identifier: Apache-2.0
/* token_clock.h - the time by which access tokens are issued and expire
 *
 * This is the node's wall clock, unless that is far ahead of every member that the node has
 * queried. The latest of their clocks then counts, so that one wrong clock removes no service, and
 * a token works only while all of those members accept it too. Any thread may read the time. */
#pragma once

#include <stdint.h>

#define TOKEN_CLOCK_QUERY_MS 10000

/* Records that no queried member's clock was later than `wall_ms` at the time `mono_ms`. */
void token_clock_set(uint64_t mono_ms, uint64_t wall_ms);
uint64_t token_clock_at_s(uint64_t mono_ms, uint64_t wall_ms);
uint64_t token_clock_now_s(void);

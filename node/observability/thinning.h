// SPDX-License-Identifier: Apache-2.0
/* thinning.h - chooses which event a full history drops
 *
 * The oldest event goes if it is more than PAST_SPARED_HOURS old. Otherwise the hour with the most
 * events loses the oldest one of its most frequent cause. So a node that keeps failing pushes out
 * only its own events. The newest PAST_NEWEST_EVENTS always stay. */
#pragma once

#include <stddef.h>
#include <stdint.h>

#include "base/span.h"

struct thinning_mark {
    uint32_t hour;  /* when the event happened, in hours since 1970 */
    uint32_t cause; /* hash of the event's name, node and reason */
};

/* Returns the mark of an event of GET /v1/events, which is a JSON object. */
struct thinning_mark thinning_mark_of(struct span event);
/* Returns the index of the event to drop. `marks` has PAST_EVENTS_MAX entries, oldest first. */
size_t thinning_choose(const struct thinning_mark *marks);

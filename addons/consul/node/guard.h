// SPDX-License-Identifier: Apache-2.0
/* guard.h - decides which routers get a guard, and at which priority
 *
 * Traefik skips a router whose middleware or service is missing, and the next router, perhaps one
 * without a login, gets its requests. A *guard* is a copy just below it that refuses them. */
#pragma once

#include "addons/consul/node/labels.h"

struct guard_router {
    const struct label *label; /* its first */
    int64_t given, priority;   /* the second is higher if a guard needs the room */
    struct span rule, entry_points;
    bool has_guard, has_rule;
    bool is_estimate; /* the priority is the length of the default rule, which only Traefik knows */
};

/* Lists the routers, and returns their number. Free *out with mem_free. */
size_t guard_plan(const struct labels *, struct guard_router **out);
/* Makes later plans put the guard of `upper`, a router of these labels, above `lower`.
 * Returns true if that is a change. */
bool guard_raise(struct labels *, const struct guard_router *upper,
                 const struct guard_router *lower);
int64_t guard_priority(const struct guard_router *);

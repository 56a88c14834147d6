// SPDX-License-Identifier: Apache-2.0
/* overlap.h - finds the routers that could get the requests of a router that Traefik has lost */
#pragma once

#include "addons/consul/node/claim.h"
#include "addons/consul/node/guard.h"

/* Returns false if `lower` certainly gets no additional request without `upper`. */
bool overlap_is_below(const struct guard_router *lower, const struct guard_router *upper);
/* Returns true if `lower` has the priority of the other's guard. Traefik breaks ties at random. */
bool overlap_ties(const struct guard_router *lower, const struct guard_router *upper);
/* Makes containers carry the guards of the routers above theirs, and takes away their routes where
 * no guard can help. Call it after stack_check_references. */
void overlap_check(struct routing *);

// SPDX-License-Identifier: Apache-2.0
/* observe.h - replaces the health data in a peer's record */
#pragma once

#include "gossip/core/request.h"

struct gossip;

/* Handles GOSSIP_OBSERVE. On the peer's home node, this does not extend the lease. Any other node
 * adopts the peer if it is told to, or for a client's write if the home node is gone or too
 * slow. */
void observe_enter(struct gossip *, const struct gossip_observed *);

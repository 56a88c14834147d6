// SPDX-License-Identifier: Apache-2.0
/* adopt.h - adopts peers from other home nodes */
#pragma once

#include "gossip/core/request.h"

struct gossip;
struct peer;

/* Adopts a peer whose record is from another home node or from an earlier epoch of this node, by
 * signing the record with our key and the next turn. Whatever the peer itself has signed stays the
 * same. If there is no record or no room, returns false and sets *why. */
bool adopt_peer(struct gossip *, struct peer *, enum gossip_result *why);
/* Adopts the peer with this changed copy of its record. */
enum gossip_result adopt_with(struct gossip *, struct peer *, const struct record *);
/* Makes this node the origin of a peer that it inherits (origin.h), and calls health_data_vouch
 * with this node's record of the peer. */
void adopt_vouch(const struct gossip *, const struct peer *, struct record *);

// SPDX-License-Identifier: Apache-2.0
/* origin.h - finds the node at which a peer has registered, or the one that has replaced it */
#pragma once

#include "gossip/wire/statement.h"

struct gossip;

/* Returns NULL if that node is no longer a member. Searches all members. */
const struct member *origin_find(const struct gossip *, const struct peer_description *);
/* Returns true if the peer has registered at this node, or got its address from an earlier node of
 * this machine. A node that starts with an empty disk thus inherits the machine's peers. */
bool origin_is_self(const struct gossip *, const struct peer_description *);

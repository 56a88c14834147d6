// SPDX-License-Identifier: Apache-2.0
/* presence.h - reports to all other nodes how many members each group has on this node
 *
 * An update contains only what has changed. A node that is new or may have missed an update gets
 * the full list instead. Only one update at a time is in flight to each node, and the next one
 * contains everything that has changed in the meantime. Updates use the stream lane that is
 * reserved for the nodes themselves, and arrive in order. */
#pragma once

#include <stdbool.h>

#include "base/span.h"
#include "gossip/core/request.h"

struct body;
struct gossip;
struct member;

/* Sets how many members a group has on this node. If a client has joined, the reply is held back
 * until all nodes know about it. From then on, the client receives every message to the group. */
void presence_set(struct gossip *, uint64_t request, const struct gossip_group_size *);
void presence_on_timer(struct gossip *);
void presence_on_here(struct gossip *, struct member *from, struct span body);
void presence_on_end(struct gossip *, uint64_t tag, const struct body *);
/* If the node has joined, died or restarted, updates what we know about its groups. */
void presence_on_member(struct gossip *, uint64_t tag);
/* Returns true if this member has just joined the cluster and has not reported its groups yet, or
 * if they did not fit into our table. Any group may have members there. */
bool presence_is_unknown(const struct gossip *, const struct member *);

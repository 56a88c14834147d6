// SPDX-License-Identifier: Apache-2.0
/* narrate.h - logs the gossip core's events: what happened, and why */
#pragma once

#include "gossip/gossip.h"

struct narrator;

/* `self` is this node's tag, the first 8 bytes of its public key. */
struct narrator *narrator_new(uint64_t self);
void narrator_free(struct narrator *);
/* For a node that needs no access tokens: warns once if another member requires them. */
void narrator_watch_access(struct narrator *);
void narrate_event(struct narrator *, const struct gossip_event *);
/* Returns the number of peers that clients see, which excludes the internal ones. */
uint64_t narrator_peer_count(const struct narrator *, const struct gossip_status *);
/* Logs a dropped datagram, at most once a minute per reason. Ignores reasons that say nothing about
 * the sender. */
void narrate_drop(struct narrator *, enum gossip_drop, const struct addr *from, uint64_t now_ms);
/* Returns true from 80 % of the limit, until the number has fallen below 70 %. */
bool deletions_are_near_limit(const struct gossip_status *, bool were_near);

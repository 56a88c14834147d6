// SPDX-License-Identifier: Apache-2.0
/* inheritance.h - keeps the maintenance and weight of an ended peer for its own service
 *
 * These decisions pass only to a peer that has the same ID and shares an archetype. If another
 * service takes the ID, they must wait for their own. A log has only one operation per ID, so they
 * move to deletions of other IDs, one for each archetype, which all releases replicate, save and
 * forget like any deletion. Those IDs are keys that nobody has, so no client can write to them. */
#pragma once

#include "gossip/wire/statement.h"

struct gossip;

/* What a registration has yet to write, once its record is in the log. Starts as zeros. */
struct inheritance {
    struct archetype_hashes claimed; /* the owner of the decisions that the peer has taken back */
    struct reports displaced;        /* another service's decisions; they point into `reasons` */
    uint32_t ttl_s;                  /* for how long to keep those */
    uint64_t deregistered_ms;        /* when their ten minutes began; 0 after an expiry */
    uint8_t reasons[2 * HEALTH_REASON_MAX_BYTES];
};

/* For a peer whose ID is not listed, replaces the decisions that the ID has left in `reports` with
 * those of the peer's own service. They may then point into an operation in the registry. */
void inheritance_choose(const struct gossip *, const struct peer_description *, struct reports *,
                        struct inheritance *);
void inheritance_write(struct gossip *, struct span peer_id, const struct inheritance *);

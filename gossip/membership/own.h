// SPDX-License-Identifier: Apache-2.0
/* own.h - this node's own ALIVE, and the JOINs that send it to seeds */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "gossip/core/core.h"

/* Signs our first ALIVE and puts us into the member table. */
void own_init(struct gossip *);
/* Refutes a false statement about this node: signs and spreads our ALIVE with a higher incarnation,
 * which is at least the given one. */
void own_refute(struct gossip *, uint64_t at_least_incarnation);
/* Signs and spreads an ALIVE to announce that we are starting to write this protocol version's
 * format. */
void own_write_version(struct gossip *, uint64_t version);
/* Signs and spreads an ALIVE to announce the log version by which we have re-issued all leases from
 * before our restart (see whole_at in struct alive). */
void own_say_whole(struct gossip *, uint64_t at_version);
/* Signs and spreads an ALIVE with this stopped_wall_ms. */
void own_announce_stop_time(struct gossip *, uint64_t wall_ms);
/* Signs and spreads a new ALIVE if the disk's state has changed. */
void own_say_disk(struct gossip *, enum disk_state);
void own_say_maintenance(struct gossip *, const struct machine_maintenance *);
/* Stores a copy in the configuration, without announcing it or freeing the previous addresses. */
void own_keep_maintenance(struct gossip *, const struct machine_maintenance *);
/* Signs and spreads a new ALIVE if these addresses differ from those in the current one. */
void own_say_addresses(struct gossip *, const struct addr *, size_t count);
void own_raise_epoch(struct gossip *, uint64_t epoch);
/* Returns true if our ALIVE contains this address. */
static inline bool own_has_address(const struct gossip *g, const struct addr *addr)
{
    return addr_among(addr, g->config.addresses, g->config.address_count);
}
/* Sends a JOIN to this address: to a seed that is not in the member table, or to a node that has
 * forgotten us. */
void own_join(struct gossip *, const struct addr *);

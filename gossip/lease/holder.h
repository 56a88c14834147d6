// SPDX-License-Identifier: Apache-2.0
/* holder.h - counts each client's leases, so that no single client can use up the quota
 *
 * Clients are identified by their IP address, which many users may share. So there is no per-client
 * limit until the quota is used up. After that, there is a small reserve. A client can use the
 * reserve only while it has fewer leases than the reserve has free places. So a client that has
 * filled the node can't lock out others. */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "gossip/core/request.h"

struct gossip;
struct lease;
struct peer;

struct holder {
    uint64_t client, hash;
    size_t count; /* number of leases */
};

/* Counts the lease towards this client's total. `client` is 0 if the client is unknown. */
void holder_take(struct gossip *, struct lease *, uint64_t client);
/* Call this when a lease ends, to remove it from its client's total. */
void holder_drop(struct gossip *, struct lease *);
/* Returns how many leases a node can hold in total: the quota plus the reserve. */
size_t holder_places(size_t max);
/* Returns true if this client may create another record. `held` is the number of records that exist
 * for all clients, and `max` is the quota. */
bool holder_has_room(const struct gossip *, uint64_t client, size_t held, size_t max);
/* Checks whether the quotas allow another record. `others` is the number of records that are being
 * created together with this one. */
enum gossip_result holder_check_quota(const struct gossip *, const struct peer *, uint64_t client,
                                      size_t others);
/* Checks whether a client with a public token may have this peer's lease too. `peer` may be NULL.
 * `others` is the number of its leases that are being created together with this one. */
enum gossip_result holder_check_visitor(const struct gossip *, const struct peer *,
                                        const struct permit *, size_t others);

// SPDX-License-Identifier: Apache-2.0
/* handover.h - lets a visitor's peer follow its client to another address
 *
 * A derived lease token ties a peer to an address (statement.h). Anybody may renew that peer, so a
 * heartbeat also carries a claim: the hash that its sender's own registration would get. The peer's
 * home node compares the two:
 *
 *  1. A claim with the owner's address renews the lease.
 *  2. So does one with the owner's token, which also moves the peer to its address at once.
 *  3. Any other claim leaves the lease's timer running. When it runs out, the owner has been silent
 *     for a TTL, and the ID would be free. The peer then passes to the first such claim, instead of
 *     expiring. The same holds for a claim that revives an expired peer.
 *
 * A signed peer never passes to another address, because its key decides who may replace it. */
#pragma once

#include <stdbool.h>

#include "gossip/wire/statement.h"

struct gossip;
struct lease;

/* Applies the rules to a heartbeat. Returns true if it must not renew the lease's timer. */
bool handover_on_heartbeat(struct gossip *, struct lease *, const struct command *);
/* Call this when a lease is about to expire. Returns true if it goes on with a new owner. */
bool handover_on_expiry(struct gossip *, struct lease *);
/* Changes the owner in the record of an expired peer that this command revives. */
void handover_on_revival(struct record *, const struct command *);

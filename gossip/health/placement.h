// SPDX-License-Identifier: Apache-2.0
/* placement.h - where a peer is listed and checked, and whether its check can move to other nodes
 *
 * The host program calls these functions for a registration. For the peers of its own machine, it
 * calls them again after a failed check and every few seconds, and sends GOSSIP_RELOCATE if the
 * result has changed. */
#pragma once

#include <stddef.h>

#include "gossip/base/addr.h"

/* What the host program knows about the machine that it runs on. */
struct machine {
    const struct addr *advertised; /* the node's addresses; at least one */
    size_t advertised_count;
    void *context;
    /* Finds the source address of a connection to `to`. Returns false if there is no route. */
    bool (*source_of)(void *context, const struct addr *to, struct addr *source);
    /* Returns true if a program would receive traffic for this local address and port. */
    bool (*listens_at)(void *context, bool is_udp, const struct addr *);
    /* Finds any local address at which the port of `addr` is open. Prefers loopback. */
    bool (*find_listener)(void *context, bool is_udp, struct addr *addr);
    /* Returns true if the machine has this address. If NULL, it has those that are a source. */
    bool (*has)(const struct addr *);
};

/* Chooses the address of a service on this machine. `listed` has its port, and the address that
 * the client has proposed or that is listed now, or ADDR_NONE. Returns false if nothing listens. */
bool placement_choose_address(const struct machine *, struct addr *listed);
/* Points the check of a service on this machine at the address that clients get. A check of
 * another port goes to wherever that port is open. */
void placement_choose_target(const struct machine *, const struct addr *listed,
                             struct addr *target);
/* Returns true if the address means the same on every host of the cluster. */
bool placement_is_shared(const struct machine *, const struct addr *);

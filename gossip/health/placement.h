// SPDX-License-Identifier: Apache-2.0
/* placement.h - where a peer is listed and checked, and whether its check can move to other nodes
 *
 * The host program calls these functions for a registration. For the peers of its own machine, it
 * calls them again after a failed check and every few seconds, and sends GOSSIP_RELOCATE if the
 * result has changed. `aurora run` uses them to find a server that does not respond on loopback. */
#pragma once

#include <stddef.h>

#include "gossip/base/addr.h"

typedef void socket_visitor(void *context, const struct addr *bound);

/* What the host program knows about the machine that it runs on. */
struct machine {
    const struct addr *advertised; /* the node's addresses; placement_is_shared needs one */
    size_t advertised_count;
    void *context;
    /* Finds the source address of a connection to `to`. Returns false if there is no route. */
    bool (*source_of)(void *context, const struct addr *to, struct addr *source);
    /* Returns true if a program would receive traffic for this local address and port. */
    bool (*listens_at)(void *context, bool is_udp, const struct addr *);
    /* Calls `visit` with the address that each listening socket on the port is bound to. */
    void (*each_socket)(void *context, bool is_udp, uint16_t port, socket_visitor *visit,
                        void *visit_context);
    /* Finds the source address of the default route. Needed only for sockets on a wildcard. */
    bool (*default_address)(uint8_t family, struct addr *);
    /* Finds a routable IPv6 address on the interface that has `own`. May be NULL. */
    bool (*interface_ipv6)(const struct addr *own, struct addr *);
    /* Returns true if the address leads to no other machine, like a container bridge's. May be
     * NULL. */
    bool (*is_internal)(const struct addr *);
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
/* Returns true for the ranges that many networks use at once: RFC 1918, RFC 6598 and RFC 4193. */
bool placement_is_private(const struct addr *);
/* Returns true if the address means the same on every host of the cluster. */
bool placement_is_shared(const struct machine *, const struct addr *);

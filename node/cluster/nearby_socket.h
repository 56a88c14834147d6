// SPDX-License-Identifier: Apache-2.0
/* nearby_socket.h - sends and receives datagrams on the local network, by multicast and broadcast
 *
 * No datagram leaves the network, because all have a TTL of 1. */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#include "base/span.h"
#include "gossip/base/addr.h"
#include "node/cluster/limits.h"

#define NEARBY_PORT \
    4748 /* a separate port, because a gossip socket bound to one address gets no broadcasts */

/* An interface on which the node listens for gossip. */
struct nearby_link {
    unsigned interface;
    struct addr addr; /* this machine's address on the link, with the port NEARBY_PORT */
    bool has_multicast, has_broadcast;
};

/* The socket for one address family. All nodes on a machine share the port. */
struct nearby_socket {
    int fd;
    struct nearby_link links[NEARBY_LINKS_MAX];
    size_t link_count;
};

/* Opens the socket for the family of `bound`. Returns false and sets errno on failure. */
bool nearby_socket_open(struct nearby_socket *, const struct addr *bound);
void nearby_socket_close(struct nearby_socket *);
/* Finds the interfaces with the address `bound`, or all if that is a wildcard, and joins the
 * multicast group on them. Skips loopback and IPv6 link-local addresses. */
void nearby_socket_find_links(struct nearby_socket *, const struct addr *bound);
/* Sends to all nodes on a link. Returns false if both multicast and broadcast fail. */
bool nearby_socket_ask(const struct nearby_socket *, const struct nearby_link *, struct span);
/* Receives a datagram. Returns its length, or a negative number on failure, with errno set.
 * *link is where the datagram arrived, or NULL if that interface is not one of the links. */
ssize_t nearby_socket_receive(const struct nearby_socket *, void *room, size_t size,
                              struct addr *from, const struct nearby_link **link);
void nearby_socket_answer(const struct nearby_socket *, const struct addr *to, struct span);

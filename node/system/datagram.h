// SPDX-License-Identifier: Apache-2.0
/* datagram.h - answers UDP requests from the address they were sent to
 *
 * On a socket bound to a wildcard address, the system would otherwise choose the reply's source
 * address. If that is not the address the request was sent to, a NAT drops the reply. */
#pragma once

#include <netinet/in.h>
#include <stdbool.h>
#include <sys/socket.h>

#include "base/span.h"
#include "gossip/base/addr.h"

struct datagram {
    struct sockaddr_storage name;
    struct iovec part;
    _Alignas(struct cmsghdr) char control[CMSG_SPACE(sizeof(struct in6_pktinfo))];
    struct msghdr header;
};

/* Opens a UDP socket, like net_open. */
int datagram_open(struct addr *);
/* Receives a request into `room`. Sets `from` to ADDR_NONE if the request cannot be answered.
 * Returns the request's length, or a negative number with the reason in errno. */
ssize_t datagram_receive(struct datagram *, int fd, void *room, size_t size, struct addr *from);
/* Answers the last request received. Returns false if the reply could not be sent. */
bool datagram_answer(struct datagram *, int fd, struct span answer);

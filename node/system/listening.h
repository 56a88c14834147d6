// SPDX-License-Identifier: Apache-2.0
/* listening.h - finds out whether a program on this machine listens at an address */
#pragma once

#include <stdbool.h>

#include "gossip/health/placement.h"

/* Returns true if a socket would receive traffic for this local address and port. `protocol` is
 * IPPROTO_TCP or IPPROTO_UDP. Sends nothing to that socket, and does not block. Returns false if
 * the kernel lacks sock_diag(7). */
bool listening_at(uint8_t protocol, const struct addr *);
/* Returns false if these functions see no sockets, as in a sandbox without sock_diag(7). */
bool listening_is_available(void);
/* Returns the inode of the TCP socket at this local address, or 0 unless there is exactly one. If
 * it is `known`, this skips the slower search for others (SO_REUSEPORT). */
uint32_t listening_socket(const struct addr *, uint32_t known);
/* Calls `visit` with the bound address of each listening socket on the port, IPv4 first. */
void listening_each(uint8_t protocol, uint16_t port, socket_visitor *visit, void *context);

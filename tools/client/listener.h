// SPDX-License-Identifier: Apache-2.0
/* listener.h - finds out which user's process listens on a TCP port of this machine
 *
 * Any local user can take the port of a node that is down. The kernel's socket tables show who
 * did. */
#pragma once

#include <netinet/in.h>
#include <stdbool.h>
#include <sys/types.h>

#include "gossip/health/placement.h"

/* Sets *user to the owner of the socket that accepts connections to this numeric address. Returns
 * false if there is none, or if /proc is not mounted. The address must belong to this machine,
 * because a socket that listens on all addresses matches any. */
bool listener_user(const char *address, unsigned port, uid_t *user);
/* Calls `visit` with the bound address of each socket that listens on this TCP port, IPv4 first,
 * and always in IPv6 form. */
void listener_each(uint16_t port, socket_visitor *visit, void *context);
/* Returns a number that changes when a socket opens or closes this TCP port, or 0 if it is closed.
 */
uint64_t listener_fingerprint(unsigned port);
/* Returns true for a numeric loopback or wildcard address. */
bool listener_is_loopback(const char *address);

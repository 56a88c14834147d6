// SPDX-License-Identifier: Apache-2.0
/* listener.h - finds out which user's process listens on a TCP port of this machine
 *
 * Any local user can take the port of a node that is down. The kernel's socket tables show who
 * did. */
#pragma once

#include <stdbool.h>
#include <sys/types.h>

/* Sets *user to the owner of the socket that accepts connections to this numeric address. Returns
 * false if there is none, or if /proc is not mounted. The address must belong to this machine,
 * because a socket that listens on all addresses matches any. */
bool listener_user(const char *address, unsigned port, uid_t *user);
/* Returns true for a numeric loopback or wildcard address. */
bool listener_is_loopback(const char *address);

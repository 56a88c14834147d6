// SPDX-License-Identifier: Apache-2.0
/* net.h - converts IP addresses, and opens sockets */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <sys/socket.h>

#include "gossip/base/addr.h"

#define NET_TEXT_BYTES 56 /* "[ipv6]:65535" and a NUL */

/* Writes the address with its port, such as "127.0.0.1:4747" or "[::1]:4747". Returns `out`. */
char *net_text(const struct addr *, char out[NET_TEXT_BYTES]);
/* Writes the address without its port or brackets. Returns `out`. */
char *net_host_text(const struct addr *, char out[NET_TEXT_BYTES]);
/* Parses "1.2.3.4", "1.2.3.4:5", "::1" or "[::1]:5". If the port is missing, uses `default_port`.
 * Returns false if the text is anything else. */
bool net_parse(const char *text, uint16_t default_port, struct addr *);
bool net_is_wildcard(const struct addr *);
/* Returns true for addresses that only this machine can reach. */
bool net_is_loopback(const struct addr *);
/* Returns true if the address belongs to this machine. In 127.0.0.0/8, this is only true for
 * 127.0.0.1. */
bool net_is_own(const struct addr *);
/* Returns the first address of this family (IPv4 or IPv6) in the list, or NULL. */
const struct addr *net_of_family(const struct addr *list, size_t count, uint8_t family);
socklen_t net_to_system(const struct addr *, struct sockaddr_storage *);
/* Converts an address from the system's format. Converts IPv4-mapped IPv6 addresses to IPv4.
 * Returns ADDR_NONE if it is neither IPv4 nor IPv6. */
struct addr net_from_system(const struct sockaddr *);

/* Opens a non-blocking socket and binds it to the address. `type` is SOCK_DGRAM, or SOCK_STREAM for
 * a listener. If the port is 0, the system chooses one, which is stored in *addr. IPv6 sockets do
 * not accept IPv4. Returns -1 and sets errno on failure. */
int net_open(int type, struct addr *addr);
/* Like net_open, but also binds to an address that this machine does not have yet. */
int net_open_early(int type, struct addr *addr);

/* Returns the part of the address that identifies a client. For IPv6, this is the /64 prefix,
 * because a household usually gets at least one whole /64 network. */
struct addr net_client_of(const struct addr *);

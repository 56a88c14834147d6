// SPDX-License-Identifier: Apache-2.0
/* own_ip.h - looks at the IP addresses of this machine */
#pragma once

#include <netinet/in.h>
#include <stdbool.h>

/* Converts an IP address without a port, such as "10.0.0.1" or "[FD00::1]", to the form in which
 * nodes print it, without brackets. Returns false if the text is anything else. */
bool own_ip_parse(const char *text, char out[INET6_ADDRSTRLEN]);

/* Finds the IPv4 address of an interface. Returns false if it has none. */
bool own_ip_of_interface(const char *name, char out[INET6_ADDRSTRLEN]);
/* Returns true if an interface has a public address, or has none yet and so may get one. */
bool own_ip_interface_is_public(const char *name);

/* The next functions take addresses in that form. */
bool own_ip_is_v6(const char *ip);
bool own_ip_is_loopback(const char *ip);
bool own_ip_is_wildcard(const char *ip);
/* Returns true unless the address is private, shared (CGNAT), link-local or loopback. */
bool own_ip_is_public(const char *ip);
/* Returns true if an interface has this address now. */
bool own_ip_exists(const char *ip);
/* Finds the address of the default route for IPv6 or IPv4. Returns false if there is none. */
bool own_ip_default(bool is_v6, char out[INET6_ADDRSTRLEN]);
/* Finds a routable IPv6 address on the interface that has `ip`. Returns false if there is none. */
bool own_ip_interface_v6(const char *ip, char out[INET6_ADDRSTRLEN]);
/* Returns true if this machine has the address `ip`, and `other` is in its subnet. */
bool own_ip_is_beside(const char *ip, const char *other);

/* Returns the `bind` lines for a node that listens on all addresses, whatever they will be. */
const char *own_ip_bind_lines(void);

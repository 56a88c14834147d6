// SPDX-License-Identifier: Apache-2.0
/* own_address.h - finds the IP addresses at which other machines can reach this one
 *
 * These functions only ask the kernel: they send nothing, and do not block. The addresses that they
 * return have port 0. */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "gossip/base/addr.h"

/* Finds the source address of packets to `to`. Returns false if there is no route. */
bool own_address_towards(const struct addr *to, struct addr *out);
/* Returns true if this machine has the routable IPv4 address. That includes further addresses in
 * one subnet, which the kernel never chooses as a source. */
bool own_address_has_ipv4(const struct addr *);
/* Finds the source address of the family's default route. Returns false if there is none. */
bool own_address_default(uint8_t family, struct addr *out);
/* Writes up to `max` addresses of the family, and returns how many it wrote. Skips IPv6 link-local
 * addresses. With `interface` NULL, takes all interfaces that are connected, except loopback. */
size_t own_address_list(const char *interface, uint8_t family, struct addr *out, size_t max);
/* Finds a routable IPv6 address on the interface that has `own`. Returns false if there is none. */
bool own_address_interface_ipv6(const struct addr *own, struct addr *out);
/* Finds an address of this machine whose subnet contains `other`. Returns false if there is none.
 */
bool own_address_beside(const struct addr *other, struct addr *out);
/* Returns the addresses of all connected interfaces, in an array that the caller frees. A container
 * bridge is one that leads to no physical network, such as Docker's. */
struct interface_addr *own_address_list_all(size_t *count);
/* Returns true if this machine has the address on such a bridge, or on an interface that is not
 * connected, as such a bridge is while it has no containers. */
bool own_address_is_internal(const struct addr *);

/* Opens a socket on which the kernel reports changes of IPv4 routes. Returns -1 on failure. */
int own_address_watch(void);
/* Returns true if a default route was added since the last call. `watch` may be -1. */
bool own_address_has_new_route(int watch);

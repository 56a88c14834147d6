// SPDX-License-Identifier: Apache-2.0
/* listen_address.h - parses the options that name an address to listen on */
#pragma once

#include "node/system/net.h"

/* Parses an address to listen on: an IP address, "localhost" or an interface, each with an optional
 * port, or only a port. A port alone keeps the host of `before`, so that changing the port never
 * opens the node to the network by accident. */
bool listen_address_parse(const char *value, uint16_t port, const struct addr *before,
                          struct addr *out);
/* Adds an address to a list, which may hold one per address family. */
bool listen_address_add(struct addr *list, size_t *count, uint16_t port, const char *value,
                        bool is_first);

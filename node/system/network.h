// SPDX-License-Identifier: Apache-2.0
/* network.h - parses IP networks such as 10.0.0.0/8, fd00::/8 or a single address, and checks
 * whether they contain an address */
#pragma once

#include <stdbool.h>
#include <stddef.h>

#include "gossip/base/addr.h"

/* Maximum number of networks in a list. The limit exists because each request's source address is
 * compared with the whole list. Cloudflare has 22 networks, and Azure's front doors have 200. */
#define NETWORKS_MAX 256

struct network {
    struct addr base;
    unsigned bits; /* length of the network's prefix */
};

bool network_parse(const char *text, struct network *);
/* Converts an IPv4-mapped IPv6 address, such as ::ffff:192.0.2.7, to IPv4. Programs that listen on
 * both IPv4 and IPv6 write addresses like this. */
void network_plain(struct addr *);
/* Returns true if any of these networks contains the address. */
bool network_has(const struct network *list, size_t count, const struct addr *);

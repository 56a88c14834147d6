// SPDX-License-Identifier: Apache-2.0
/* advertised.h - determines the addresses that this node advertises to other nodes and clients
 *
 * Others cannot always use the address that a socket is bound to: it may be a wildcard or behind a
 * NAT. */
#pragma once

#include <stdbool.h>
#include <stddef.h>

#include "gossip/base/addr.h"
#include "node/daemon/config/config.h"

/* For each bound address, writes the --advertise address of the same family, or else the bound
 * address itself. */
void advertised_gossip(const struct node_config *, const struct addr *bound, size_t count,
                       struct addr *out);

/* Returns true if other machines can reach a listener at this address. */
bool advertised_is_open(const struct addr *);
/* Returns the first HTTP address that other machines can reach. If there is none, returns the first
 * address. */
const struct addr *advertised_http(const struct addr *http, size_t count);

/* The next two functions replace wildcard addresses with addresses from `gossip`, which must come
 * from advertised_gossip. */

/* Writes --http-url, or else a URL made from this HTTP address. */
void advertised_http_url(const struct node_config *, const struct addr *http,
                         const struct addr *gossip, size_t gossip_count,
                         char out[NODE_URL_MAX_BYTES + 1]);
/* Writes the addresses of the STUN servers and returns how many there are. Skips a wildcard if no
 * address of its family is advertised. */
size_t advertised_stun(const struct addr *bound, size_t count, const struct addr *gossip,
                       size_t gossip_count, struct addr *out);

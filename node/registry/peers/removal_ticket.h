// SPDX-License-Identifier: Apache-2.0
/* removal_ticket.h - lets `aurora run` deregister its peer while its only node is down
 *
 * Another node then takes over the check, so the service still gets traffic, but that node's HTTP
 * port may be closed. Its gossip port is open, and accepts a ticket that the first node has issued.
 * A ticket can end only the registration that it was issued for, so replaying it is harmless. */
#pragma once

#include "node/cluster/driver.h"
#include "node/registry/api/api.h"

/* Writes the field `removal`, with a ticket and the nodes that accept it, if the cluster has a key.
 */
void removal_ticket_put(struct api *, struct json_writer *, const struct blob *record,
                        const uint8_t token_hash[LEASE_TOKEN_HASH_BYTES]);
/* Handles a datagram with a valid ticket. The context is the struct access. */
driver_filter removal_ticket_receive;

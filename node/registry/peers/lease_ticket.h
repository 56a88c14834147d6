// SPDX-License-Identifier: Apache-2.0
/* lease_ticket.h - issues and verifies lease tickets, whose use gossip/lease/ticket.h describes */
#pragma once

#include "node/cluster/driver.h"
#include "node/registry/api/api.h"

/* Writes the field `lease_ticket`, if the cluster has a key. The claims are those of the client's
 * access token, or NULL. */
void lease_ticket_put(struct api *, struct json_writer *, const struct blob *record,
                      const uint8_t token_hash[LEASE_TOKEN_HASH_BYTES], const struct claims *);
/* Handles a datagram with a valid ticket. The context is the struct access. */
driver_filter lease_ticket_receive;

// SPDX-License-Identifier: Apache-2.0
/* run_ticket.h - deregisters the peer of `aurora run` through the gossip ports of other nodes
 *
 * See node/registry/peers/removal_ticket.h. */
#pragma once

#include <jansson.h>
#include <stdbool.h>

/* Sends the ticket to its nodes, until all have confirmed the removal or a second has passed.
 * Returns true if any has. `removal` is that field of the node's last message, or NULL. */
bool run_ticket_send(const json_t *removal, const char *exit);

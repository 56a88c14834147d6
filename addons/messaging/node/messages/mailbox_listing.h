// SPDX-License-Identifier: Apache-2.0
/* mailbox_listing.h - recognizes the record that reading an unregistered peer's mailbox creates */
#pragma once

#include <stdbool.h>

struct record;
struct view_peer;

/* Archetype of agents that use MCP, and of other peers that read messages without having
 * registered. */
#define AGENT_ARCHETYPE "agent"

bool mailbox_is_listing(const struct view_peer *);
bool mailbox_record_is_listing(const struct record *);

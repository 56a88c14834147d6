// SPDX-License-Identifier: Apache-2.0
/* addons.h - messages and groups as add-ons, and their part of the WebSocket API */
#pragma once

#include "node/connect/connect.h"

extern const struct addon messages_addon, groups_addon;
extern const struct connect_hooks connect_messages_hooks, connect_groups_hooks;

/* Handles GOSSIP_EVENT_LETTER: delivers a message from another peer if the client has room for it.
 * Returns false if the message belongs into a mailbox instead. */
bool connect_on_letter(struct api *, const struct gossip_event *);
/* Attaches the peer's mailbox to its latest connection that accepts messages, if there is one. */
void connect_attach_listener(struct api *, struct span peer_id);

// SPDX-License-Identifier: Apache-2.0
/* switched_off.h - refuses messages for the peers of a node that runs with --messages off */
#pragma once

#include "addons/messaging/node/messages/messages.h"
#include "node/registry/api/addon.h"

#define MESSAGES_FLAG        2 /* see addon.flag */
#define MESSAGES_OFF_AT_HOME "messages are disabled on this peer's home node (--messages off)"

/* Returns true if the peer's home node has messages off. */
static inline bool messages_are_off_for(const struct api *api, struct span peer_id)
{
    const struct view_peer *peer = view_peer_find(&api->view, peer_id);

    return peer != NULL && addon_is_off_at(view_home_of(&api->view, peer)->member, MESSAGES_FLAG);
}

/* Like messages_are_off_for, but false for a listing, which moves to the node where it is read. */
static inline bool mailbox_is_off(const struct api *api, struct span peer_id)
{
    return messages_are_off_for(api, peer_id) &&
           !mailbox_is_listing(view_peer_find(&api->view, peer_id));
}

/* Another node may not have learned yet that this one has messages off. These functions respond to
 * it, so that it does not wait for a timeout. It keeps its copies of queued messages. */
void messages_refuse_letter(const struct api *, const struct gossip_event *);
void messages_refuse_note(struct api *, uint64_t node, struct span text);

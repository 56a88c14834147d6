// SPDX-License-Identifier: Apache-2.0
/* message_key.h - derives a message's id from its idempotency key, and looks the key up
 *
 * The first part of the id (message_id_identity) depends on sender, recipient and key, and is all
 * that nodes compare. The rest depends on the cluster, because clients remember whole ids, whatever
 * cluster they come from. A cluster's id is that of the node that first saw a key.
 *
 * Before a message is saved, a lookup asks the other nodes whether they know it, and exchanges the
 * cluster's id with them. If a node is unreachable, the recipient's client drops the duplicate. */
#pragma once

#include "addons/messaging/node/messages/message_note.h"
#include "addons/messaging/node/messages/messages.h"

struct message_key {
    char id[TOKEN_TEXT_BYTES];
    char legacy_id[TOKEN_TEXT_BYTES]; /* as release 1.4.0 derives it, which ignores the client */
};

/* `client_id` identifies the client of an anonymous message. */
void message_key_derive(const struct message_request *, struct span client_id,
                        struct message_key *);
/* Returns the message that an earlier request with this key has left on this node, or NULL. */
struct message *message_key_find(struct api *, const struct message_key *);
/* Holds a new message back until its key has been looked up. */
void message_key_require(struct api *, struct message *, const struct message_key *);
/* Ends the lookup of a message, because another node has it with this id. */
void message_key_adopt(struct api *, struct message *, struct span id);
/* Starts the recipient's next lookup, or ends one that is complete or overdue. */
void message_key_continue(struct api *, struct receiver *);
/* Handles a report with the number of the recipient's lookup. */
void message_key_on_report(struct api *, struct receiver *, uint64_t node, struct message_note *);

// SPDX-License-Identifier: Apache-2.0
/* recipient.h - the archetypes of a queued message's recipient, which decide who may read it
 *
 * Any token can register an unused ID, so the ID alone cannot protect the messages of a stopped
 * peer. The rule:
 *
 *  1. Each node remembers the archetypes that a name had when it was last registered.
 *  2. The node that accepts a message attaches them to it, and they travel with every copy.
 *  3. A reader gets the message only if its token may register a peer with those archetypes.
 *  4. A public token covers only visitors' peers, and a visitor cannot change the archetypes of a
 *     name that anybody else has registered.
 *
 * A message without archetypes goes to any reader of the mailbox. Its recipient has never been
 * registered, or release 1.11.0 has accepted it or passed it on.
 *
 * In the list, each archetype ends with a line feed. A peer without archetypes has one empty line,
 * so that an empty list means "unknown". The list of a visitor's peer begins with a further empty
 * line. */
#pragma once

#include "addons/messaging/node/messages/message_store.h"
#include "gossip/core/request.h"
#include "gossip/wire/statement.h"

#define RECIPIENT_ARCHETYPES_MAX_BYTES (PEER_ARCHETYPES_MAX * (PEER_ARCHETYPE_MAX_BYTES + 1) + 1)

/* Returns the list's text. `archetypes` may be NULL. */
struct span recipient_text(const struct blob *archetypes);
/* Returns true if the text is empty or a valid list. */
bool recipient_is_valid(struct span archetypes);
/* Remembers the archetypes of the receiver's current or last record. Returns true if they have
 * changed, which receiver_follow saves. */
bool recipient_follow(struct receiver *, const struct record *);
/* Sets the receiver's archetypes to a valid list, unless that is empty. Saves nothing. */
void recipient_remember(struct receiver *, struct span archetypes);
/* Attaches a valid list to a queued message that has none. */
void recipient_attach(struct message *, struct span archetypes);
/* Takes a list that another node has reported, if this node knows none for the receiver. */
void recipient_learn(struct receiver *, struct span archetypes);
/* Returns true if a reader with this permit (caller_permit) may get the message. */
bool recipient_is_covered(struct permit permit, struct span peer_id, const struct blob *archetypes);

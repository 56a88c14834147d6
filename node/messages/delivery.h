// SPDX-License-Identifier: Apache-2.0
/* delivery.h - internal functions that messages.c and mailbox.c share */
#pragma once

#include "node/messages/messages.h"

/* Flags in the request numbers of commands that this module sends to the gossip core. The remaining
 * bits are the receiver's number. Requests from clients have smaller numbers, so their replies
 * cannot be mistaken for replies to this module. */
#define REPLY_TO_LETTER       (UINT64_C(1) << (BRIDGE_REQUEST_BITS - 1))
#define REPLY_TO_REGISTRATION (UINT64_C(1) << (BRIDGE_REQUEST_BITS - 2))

#define MESSAGE_KEY_REFUSAL "Idempotency-Key: must have 1 to 128 bytes"

#define NOBODY "anonymous" /* sender's name for anonymous messages */

/* Sends the receiver its first message, or saves all of its messages if it is offline. */
void receiver_continue(struct api *, struct receiver *);
/* If the sender is still waiting for an answer, answers with the state of the message. */
void message_tell_sender(struct api *, struct message *);

/* Call this if a node has not confirmed that it got the message. Asks that node whether the
 * receiver has read it there. If so, messages_on_note ends the message, so that it is not sent
 * again. */
void message_ask_whether_read(struct api *, uint64_t node, const struct message *);

/* Remembers the sender if it is not registered, so that replies to it are stored until it is
 * back. */
void message_note_sender(struct api *, const struct letter *);

/* Puts all saved messages into the receiver's mailbox. Returns false if the receiver has no mailbox
 * on this node. */
bool mailbox_take_all(struct api *, struct receiver *);
void mailbox_on_registered(struct api *, struct receiver *, const struct gossip_reply *);
void mailbox_on_time(struct api *, struct receiver *);
/* Call this when a peer's record has changed. Closes its mailbox if the peer has gone, has moved to
 * another node, or has registered here itself, because it then has a connection. `record` is NULL
 * if the peer has gone. */
void mailbox_on_update(struct api *, struct receiver *, const struct record *);
void mailbox_close(struct api *, struct receiver *);
/* Answers all requests that are waiting for messages to this receiver. */
void mailbox_answer_all(struct api *, struct receiver *);

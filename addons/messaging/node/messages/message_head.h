// SPDX-License-Identifier: Apache-2.0
/* message_head.h - encodes and decodes the letters that carry messages to another node
 *
 * gossip/spec/messages.md has the layouts. A *batch* contains any number of messages to
 * one receiver. A *probe* is one message with a header, whose id lets the receiver's node drop
 * duplicates. A node of 1.11.0 sends only the data to a home that is missing from its view. A
 * direct message has no id, and its header names the client, for quotas and revocation. A message
 * from a web page of another site never has an id. Its header is a single byte, so that the
 * receiver's node can keep it from agents. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "addons/messaging/node/messages/message_retry.h"

#define MESSAGE_HEAD_MAX_BYTES (2 + UINT8_MAX + 16)

struct message_head {
    struct span id;        /* empty if the message has none */
    uint64_t written_ms;   /* when the message was written, according to `origin` */
    uint64_t origin;       /* tag (short id) of the node where the message was written */
    bool is_from_stranger; /* see caller.is_stranger; if true, nothing else is encoded */
    bool is_direct;        /* it was decoded from the header of a direct message */
    /* The sender, only in batches; and the id of its access token, or an empty span. */
    struct span from, token_id;
    struct span archetypes; /* of the recipient (recipient.h); only in batches, and may be empty */
    struct message_retry retry;
};

/* Encodes everything except the data. Returns the number of bytes written. */
size_t message_head_write(const struct message_head *, uint8_t out[MESSAGE_HEAD_MAX_BYTES]);
/* Decodes a received message, or the first one of a batch. Returns false if its header is
 * malformed. Does not check whether `data` is valid JSON. */
bool message_head_read(struct span text, struct message_head *, struct span *data);

struct message_batch {
    uint64_t source, target; /* tags of the sending node, and of the node that it is meant for */
    bool has_more;           /* the source has further messages that did not fit */
    struct bytes_reader messages;
};

void message_batch_begin(struct buffer *, const struct message_batch *);
void message_batch_add(struct buffer *, const struct message_head *, struct span data);
/* Returns false if the text is not a batch. */
bool message_batch_read(struct span text, struct message_batch *);
/* Returns false at the end. If batch->messages.is_short is then set, the batch was malformed. */
bool message_batch_next(struct message_batch *, struct message_head *, struct span *data);

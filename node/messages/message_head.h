// SPDX-License-Identifier: Apache-2.0
/* message_head.h - encodes and decodes the header of a message that is sent to another node
 *
 *     format (1 byte) | id length (1 byte) | id | time (8 bytes) | origin (8 bytes) | data
 *
 * The origin is the tag of the node where the message was written. The data is JSON. The id lets
 * the receiver's node drop duplicates. Messages to older nodes, and from clients that did not ask
 * for an id, have no header, only data. A message from a web page of another site never has an id.
 * Its header is a single byte, so that the receiver's node can keep it from agents. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "gossip/base/span.h"

/* First protocol version that supports this format. */
#define MESSAGE_HEAD_VERSION   5
#define MESSAGE_HEAD_MAX_BYTES (2 + UINT8_MAX + 16)

struct message_head {
    struct span id;        /* empty if the message has none */
    uint64_t written_ms;   /* when the message was written, according to `origin` */
    uint64_t origin;       /* tag (short id) of the node where the message was written */
    bool is_from_stranger; /* see caller.is_stranger; if true, the other members are empty */
};

/* Encodes everything except the data. Returns the number of bytes written. */
size_t message_head_write(const struct message_head *, uint8_t out[MESSAGE_HEAD_MAX_BYTES]);
/* Decodes a received message. Returns false if its header is malformed. Does not check whether
 * `data` is valid JSON. */
bool message_head_read(struct span text, struct message_head *, struct span *data);

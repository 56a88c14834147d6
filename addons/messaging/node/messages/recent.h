// SPDX-License-Identifier: Apache-2.0
/* recent.h - keeps the messages that were read lately, for clients that have lost a response
 *
 * They are only kept in memory, on the node where they were read (RECENT_KEPT_MS). */
#pragma once

#include "addons/messaging/node/messages/message_store.h"
#include "gossip/core/request.h"

struct api;

struct recent_message {
    TAILQ_ENTRY(recent_message) next;
    char id[TOKEN_TEXT_BYTES];
    struct letter *letter;   /* sender, receiver and data */
    struct blob *archetypes; /* of the receiver (recipient.h), or NULL */
    uint64_t written_ms;     /* wall clock */
    uint64_t read_ms;        /* monotonic clock */
    /* Hash of the receiver's lease token when it read the message, or zeros if it had none. */
    uint8_t token_hash[LEASE_TOKEN_HASH_BYTES];
};

struct recent {
    TAILQ_HEAD(recent_queue, recent_message) messages; /* in the order in which they were read */
    size_t bytes;
};

/* Call this just before a message that was read loses its data. */
void recent_add(struct api *, const struct message *);
/* Returns the peer's next recently read message after `last`, or NULL. If `last` is NULL, starts
 * with the oldest of the latest `count` that fit into `bytes`; the very latest always fits.
 * `permit` is as for mailbox_next. */
const struct recent_message *recent_next(const struct api *, struct span peer_id,
                                         struct permit permit, const struct recent_message *last,
                                         size_t count, size_t bytes);
/* Forgets the messages that were read at or before this time on the monotonic clock. */
void recent_expire(struct recent *, uint64_t read_ms);

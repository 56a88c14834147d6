// SPDX-License-Identifier: Apache-2.0
/* client_outbox.h - queue of messages that a client has not read yet
 *
 * A message for several connections is stored only once. Each connection may always queue
 * OUTBOX_FREE_BYTES. Anything beyond that counts against the budget of the client's address
 * (http_budget.h), so a slow reader cannot make other clients lose messages. */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <sys/queue.h>

#include "base/span.h"
#include "node/system/shared_text.h"

struct http;
struct http_client;

/* Embedded in the struct of a connected client. */
struct client_outbox {
    struct http *http;
    struct http_client *client;
    TAILQ_HEAD(, outbox_entry) texts;
    size_t bytes;
    struct outbox_entry *read; /* message last returned by client_outbox_next */
};

void client_outbox_init(struct client_outbox *, struct http *, struct http_client *);
/* Call this before freeing the client's connection. */
void client_outbox_free(struct client_outbox *);

/* Returns true if there is room for a message of `len` bytes. */
bool client_outbox_has_room(const struct client_outbox *, size_t len);
/* Queues the message without checking for room. */
void client_outbox_add(struct client_outbox *, struct shared_text *);
/* Queues the message, or returns false if there is no room. If it is the same message as the last
 * one queued for this client address, it uses no extra budget, because it is stored only once. */
bool client_outbox_offer(struct client_outbox *, struct shared_text *);
/* Removes and returns the next message, which stays valid until the next call. Returns a span with
 * NULL data if the queue is empty. */
struct span client_outbox_next(struct client_outbox *);

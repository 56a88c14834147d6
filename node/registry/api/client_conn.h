// SPDX-License-Identifier: Apache-2.0
/* client_conn.h - a WebSocket client: its requests, and messages it has not read yet
 *
 * GET /v1/connect (connect.h) and the signalling protocols (signal_client.h) are built on this.
 * Each request gets an exchange, just like an HTTP request, and several can be in progress at the
 * same time. */
#pragma once

#include "node/http/client_outbox.h"
#include "node/http/websocket.h"
#include "node/registry/api/api_answer.h"

/* A request in progress. This is the first member of the struct for a specific kind of request. */
struct client_request {
    TAILQ_ENTRY(client_request) next;
    struct http_exchange *exchange; /* owned */
};

/* A connected client. This is the first member of the struct for a specific kind of client. */
struct client_conn {
    struct websocket websocket; /* must be first, because pointers to it are cast */
    struct api *api;
    struct hold hold;
    struct caller caller;                  /* without `claims`, which client_conn_caller adds */
    TAILQ_HEAD(, client_request) requests; /* oldest first */
    size_t request_count;
    struct client_outbox outbox;
};

/* Returns true if this request may open a WebSocket. If it returns false, it has answered the
 * request, or moved it to the thread that handles long-lived connections. */
bool client_conn_may_open(struct api *, const struct api_call *);
/* Answers the request with a WebSocket. The client must be zeroed, and be at the start of memory
 * from mem_alloc, so that client_conn_free can free it. */
void client_conn_open(struct client_conn *, const struct websocket_functions *, struct api *,
                      const struct api_call *);
struct caller client_conn_caller(const struct client_conn *);
/* Frees the client and all its requests in progress. Call this after its connection has closed. */
void client_conn_free(struct client_conn *);

/* Starts a request. Returns `bytes` of zeroed memory for a struct that begins with a
 * client_request. */
void *client_request_begin(struct client_conn *, size_t bytes);
/* Returns a request that has been answered, or NULL. */
void *client_request_replied(struct client_conn *);
void client_request_free(struct client_conn *, struct client_request *);

/* Queues text for the client, even if the client has many unread messages. */
void client_conn_send(struct client_conn *, struct span text);
/* Queues the content of the buffer, without copying it if it is large, and clears the buffer. */
void client_conn_send_buffer(struct client_conn *, struct buffer *);
/* Queues text for the client. Returns false if the client has too many unread messages. */
bool client_conn_offer(struct client_conn *, struct shared_text *);
/* Returns the next text to send, which is valid until the next call, or a span with NULL data. */
struct span client_conn_next_text(struct client_conn *);

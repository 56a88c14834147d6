// SPDX-License-Identifier: Apache-2.0
/* websocket.h - a WebSocket connection to a node
 *
 * Pings are answered automatically. Only websocket_open() blocks, and Ctrl-C interrupts it
 * (stop.h).
 *
 * No library does this for the static build: Debian 12 has no static wslay, and its libcurl has no
 * WebSocket support. */
#pragma once

#include <stdbool.h>

#include "tools/client/client.h"

/* Longest message that nodes accept: 1 MiB of content, plus its metadata. */
#define WEBSOCKET_TEXT_MAX_BYTES ((1u << 20) + 4096)
/* Longest job: 1 MiB of binary data, which grows by a third in base64. */
#define WEBSOCKET_JOB_MAX_BYTES ((4u << 20) / 3 + 4096)

struct websocket;

/* Called for each message. `text` is valid until the callback returns. */
typedef void websocket_on_text(void *context, const char *text);

/* Describes why a connection could not be opened. */
struct websocket_fault {
    long status; /* HTTP status of the response, or 0 if there was none */
    char text[256];
};

/* Opens a connection, and waits up to the client's timeout. Returns NULL and sets *fault on
 * failure. */
struct websocket *websocket_open(const struct client *, const char *url, const char *path,
                                 struct websocket_fault *fault);
/* Closes the connection, with a close frame if the handshake was complete. */
void websocket_close(struct websocket *);

void websocket_send(struct websocket *, const char *text);
/* Sends a binary message: the text, a NUL, and the bytes. */
void websocket_send_bytes(struct websocket *, const char *text, const char *bytes, size_t len);
/* Returns the file descriptor to pass to poll(). */
int websocket_fd(const struct websocket *);
/* Returns the events for which poll() should wait. */
short websocket_events(const struct websocket *);
/* Sends and receives as much as possible without blocking. Returns false if the connection has
 * ended; see websocket_close_reason(). */
bool websocket_transfer(struct websocket *, websocket_on_text *, void *context);
const char *websocket_close_reason(const struct websocket *);
/* Returns the client_now_ms() time at which data, including pings, last arrived. */
long websocket_heard_ms(const struct websocket *);

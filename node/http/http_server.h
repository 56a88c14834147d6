// SPDX-License-Identifier: Apache-2.0
/* http_server.h - one thread's listeners and connections */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/buffer.h"
#include "node/http/http.h"
#include "node/system/loop.h"

struct http_socket;

struct http_listener {
    struct http_server *server;
    int number; /* the listener's file descriptor, or -1 if it is closed */
    struct loop_fd fd;
};

struct http_server {
    struct http *http;
    struct loop *loop;
    struct http_listener listeners[HTTP_LISTENERS_MAX];
    size_t listener_count;
    struct loop_timer tick; /* checks timeouts while there are connections */
    bool is_quiet;          /* all connections are idle, so `tick` runs less often */
    /* Timer that starts accepting again after the node ran out of file descriptors. */
    struct loop_timer accept;
    LIST_HEAD(, http_socket) sockets; /* all connections, including lingering ones */
    size_t count, lingering_count, lingering_max;
    uint8_t *room;        /* read buffer of HTTP_READ_BYTES, shared by all connections */
    struct buffer sealed; /* buffer for encrypted output, shared by all connections */
};

/* Takes ownership of the listening sockets, if any, and accepts connections for all threads.
 * `server` must not be moved afterwards. */
void http_server_start(struct http_server *, struct http *, struct loop *, const int *listeners,
                       size_t count);
/* Takes ownership of one more listening socket, up to HTTP_LISTENERS_MAX in all. */
void http_server_add_listener(struct http_server *, int socket);
/* Starts serving the connections that other threads have passed to this one. */
void http_server_take_arrivals(struct http_server *);
/* Runs steps for the queued connections, alternating between clients, until this loop iteration's
 * time limit. Call this before the loop waits for events. Returns true if some connections are left
 * for the next iteration. */
bool http_server_serve(struct http_server *);
/* Sends all responses that are ready, without a time limit. */
void http_server_flush(struct http_server *);
/* Stops accepting connections and closes the idle ones. Set http->is_stopping first. */
void http_server_close_listeners(struct http_server *);
/* Returns true if all connections are closed. */
bool http_server_is_idle(const struct http_server *);
/* Closes all remaining connections. */
void http_server_free(struct http_server *);

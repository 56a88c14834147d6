// SPDX-License-Identifier: Apache-2.0
/* connection.h - a page's TCP connection to an endpoint, with or without TLS */
#pragma once

#include "tests/bench/pages/loop.h"

#include <openssl/ssl.h>
#include <stdbool.h>

/* The data is followed by a zero byte, or is NULL if there is none. */
struct buffer {
    char *data;
    size_t size;
};

struct connection {
    /* The owner sets these three. The callbacks may close the connection, and open it again. */
    struct page *page;
    void (*on_input)(struct connection *connection);
    void (*on_lost)(struct connection *connection);

    int fd; /* 0 while it is closed */
    int endpoint;
    bool is_connected, is_ready;
    SSL *tls;
    SSL_SESSION *ticket; /* of the last connection, which browsers resume */
    int ticket_endpoint;
    struct buffer input, output;
    struct watcher watcher;
};

void buffer_append(struct buffer *buffer, const void *data, size_t size);
void buffer_consume(struct buffer *buffer, size_t size);

void connections_init(void);
/* Closes the previous connection, if any. */
void connection_open(struct connection *connection, int endpoint);
void connection_write(struct connection *connection, const void *data, size_t size);
void connection_close(struct connection *connection);
/* Closes the connection, and frees its ticket. */
void connection_destroy(struct connection *connection);

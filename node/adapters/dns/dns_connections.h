// SPDX-License-Identifier: Apache-2.0
/* dns_connections.h - answers DNS questions over TCP
 *
 * Clients use TCP if an answer is too long for UDP, or if they have reached their UDP rate limit.
 * Each message is preceded by its length. A client may send several questions without waiting for
 * the answers. */
#pragma once

#include <sys/queue.h>

#include "node/adapters/dns/dns_responder.h"
#include "node/system/loop.h"

struct dns_connection;

struct dns_connections {
    struct loop *loop;
    struct dns_responder *desk;
    struct dns_listener {
        struct dns_connections *all;
        int fd;
        struct loop_fd watcher;
    } listeners[DNS_LISTENERS_MAX];
    size_t listener_count;
    TAILQ_HEAD(, dns_connection) by_use; /* least recently used first */
    size_t count, most;
    uint64_t full_ms; /* since when new connections have had to wait for room, or 0 */
    struct loop_timer timer;
};

void dns_connections_init(struct dns_connections *, struct loop *, struct dns_responder *);
/* Accepts connections on a listening socket. Takes ownership of the socket. */
void dns_connections_listen(struct dns_connections *, int fd);
void dns_connections_free(struct dns_connections *);

// SPDX-License-Identifier: Apache-2.0
/* http_idle.h - tracks idle connections, and chooses which one to close for a new one
 *
 * We first choose a client that has more idle connections than most others, and then its
 * longest-idle connection. Nothing is allocated: the list entries are embedded in the connections
 * and clients. */
#pragma once

#include <stddef.h>
#include <stdint.h>
#include <sys/queue.h>

struct idle_conn {
    TAILQ_ENTRY(idle_conn) place;
    struct idle_client *client; /* NULL if the connection is not idle */
    uint64_t since_ms;          /* start of the idle time; 0 if no request has ever arrived */
};

struct idle_client {
    TAILQ_ENTRY(idle_client) place;
    TAILQ_HEAD(, idle_conn) conns; /* longest idle first */
    size_t count;
};

/* Class n holds the clients that have between 2^n and 2^(n+1) - 1 idle connections. Sorting the
 * clients exactly would slow down each request. */
#define IDLE_CLASSES 32

struct idle_clients {
    size_t conn_count;
    /* Clients grouped by their number of idle connections (IDLE_CLASSES). Each list is in order of
     * insertion. */
    TAILQ_HEAD(, idle_client) classes[IDLE_CLASSES];
};

void idle_clients_init(struct idle_clients *);
void idle_client_init(struct idle_client *);

/* Marks the connection as idle. */
void idle_begin(struct idle_clients *, struct idle_client *, struct idle_conn *, uint64_t now_ms);
/* Marks the connection as in use. Does nothing if it is not idle. */
void idle_end(struct idle_clients *, struct idle_conn *);
/* Returns the client's longest idle connection, or NULL if none is idle. */
struct idle_conn *idle_longest_of(const struct idle_client *);
/* Picks one of the clients with the most idle connections, and returns its longest-idle connection.
 * Returns NULL if no connection is idle. */
struct idle_conn *idle_longest(const struct idle_clients *);
/* Returns the same client's connection that became idle after this one, or NULL. */
struct idle_conn *idle_next(const struct idle_conn *);

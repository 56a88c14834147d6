// SPDX-License-Identifier: Apache-2.0
/* conn_set.h - tracks which connections keep a lease alive, so that it ends when the last one
 * closes
 *
 * Connections for the same peer in the same HTTP thread of a node form a set. protocol.md calls
 * that thread a keeper of the lease. Heartbeats sent as single HTTP requests do not belong to a
 * set. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

struct gossip;
struct lease;

struct conn_set {
    struct conn_set *next;
    uint64_t node;   /* tag of the node with these connections */
    uint64_t number; /* number of the HTTP thread that serves the connections, starting at 1 */
    uint64_t until_ms;
    uint64_t since_ms;   /* when the set first renewed the lease */
    uint64_t renewed_ms; /* when it last did */
};

/* Call this when a connection in this set has created or renewed the lease. */
void conn_set_add(struct gossip *, struct lease *, uint64_t node, uint64_t number);
/* Removes a set of connections after the last one has closed. Returns true if no other set keeps
 * the lease alive. Returns false if the set is unknown, as after a restart, because there may be
 * other sets that we do not know about. */
bool conn_set_leave(struct gossip *, struct lease *, uint64_t node, uint64_t number);
/* Call this when a lease was registered on this node. `number` identifies the set of the connection
 * that registered it, or is 0 if the lease is not kept alive by connections. */
void conn_set_registered(struct gossip *, struct lease *, uint64_t number);
void conn_sets_free(struct lease *);

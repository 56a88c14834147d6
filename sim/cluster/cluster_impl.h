// SPDX-License-Identifier: Apache-2.0
/* cluster_impl.h - struct cluster, for the files that implement cluster.h */
#pragma once

#include "sim/cluster/cluster.h"

struct client {
    /* Must be first: a heap entry of kind HEAP_CLIENT is cast to struct client. */
    struct heap_entry beat;
    struct client *next;
    char *peer_id;
    uint64_t every_us;
    size_t nodes[CLIENT_NODES_MAX];
    size_t node_count, turn;
    bool alternates;
    uint64_t pending[CLIENT_PENDING_MAX]; /* requests without a reply; 0 marks a free entry */
    struct client_stats stats;
};

struct cluster {
    struct world *world;
    uint64_t start_spread_us;
    /* Picks the times when nodes start and clients send their first heartbeats. */
    struct random random;
    struct client *clients;
    uint64_t last_request;
    uint32_t wait; /* see cluster_set_wait */
    double large_share;
    char metadata[PEER_METADATA_MAX_BYTES]; /* the core takes each suffix for an object */
};

/* Processes the next event. If there is none before limit_us, advances the time to limit_us and
 * returns false. */
bool cluster_step(struct cluster *, uint64_t limit_us);
/* Returns a new message text. It begins with the request's number, by which the checkers recognise
 * it. The rest is random. */
uint8_t *cluster_text(uint64_t request, size_t bytes);
void client_beat(struct cluster *, struct client *);
void clients_free(struct cluster *);

// SPDX-License-Identifier: Apache-2.0
/* history.h - stops and starts nodes, and records what their clients were told meanwhile
 *
 * Every check passes wherever the network lets it, even after a deregistration, so that nothing but
 * the registry's own knowledge keeps a peer out. judge.h compares the result with this record. */
#pragma once

#include "sim/cluster/cluster.h"

enum {
    HISTORY_HOMES = 3,
    HISTORY_NODES = HISTORY_HOMES + 1, /* the last one starts only as a late joiner */
    HISTORY_ROUNDS = 4,                /* each round of writes has its own peers */
    HISTORY_KINDS = 4,                 /* permanent or not, and with a check that can move or not */
    HISTORY_GROUP = HISTORY_HOMES * HISTORY_KINDS,
    HISTORY_PEERS = HISTORY_GROUP * (1 + 2 * HISTORY_ROUNDS),
    HISTORY_TTL_S = 300,
};

#define HISTORY_MINUTE_MS UINT64_C(60000)
#define HISTORY_HOUR_MS   (60 * HISTORY_MINUTE_MS)
#define HISTORY_DAY_MS    (24 * HISTORY_HOUR_MS)

/* How a node starts, as a bit set. */
enum { START_OLD_DATE = 1, START_LATE_NETWORK = 2, START_EMPTY = 4, START_WAYS = 8 };

struct history_peer {
    char id[48];
    bool is_permanent, can_move;
    /* The rest describes the last acknowledged write. Each registration has a new port. */
    bool is_deregistered;
    uint16_t port;
    size_t home;
    uint64_t written_ms;
    bool has_home_disk;
    bool is_witness[HISTORY_NODES]; /* the node was in contact, and has not lost its disk since */
    bool is_saved[HISTORY_NODES];   /* it listed the registration when it stopped */
};

struct history_node {
    unsigned start; /* how it last started */
    uint64_t stopped_ms, started_ms;
    uint64_t network_ms;                      /* when its network will come up, or 0 */
    bool has_booted_alone, has_reached_hosts; /* see history_boot_alone */
};

struct history {
    struct guest guest; /* must be first, because its callbacks cast it to struct history */
    struct cluster *cluster;
    struct history_peer peers[HISTORY_PEERS];
    struct history_node nodes[HISTORY_NODES];
    struct history_check *checks; /* one for each peer and node */
    uint16_t last_port;
};

/* Starts the home nodes of a new cluster of HISTORY_NODES, and registers the peers. The cluster
 * frees the result. */
struct history *history_new(struct cluster *);
uint64_t history_now_ms(const struct history *);
void history_run_for(struct history *, uint64_t ms);
void history_stop(struct history *, size_t node);
void history_start(struct history *, size_t node, unsigned start);
/* Runs a node for two TTLs while all others are down, and stops it again. Unless it reaches their
 * hosts, their peers expire there. */
void history_boot_alone(struct history *, size_t node, bool reaches_hosts);
/* Deregisters half of the round's peers at a running node, and registers the others again there. */
void history_write(struct history *, size_t node, size_t round);
/* Deregisters the peers that the round has registered again. */
void history_deregister_rest(struct history *, size_t node, size_t round);
/* Returns the port with which the node lists the peer, or 0. */
uint16_t history_listed_port(const struct history *, size_t node, const struct history_peer *);

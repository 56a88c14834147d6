// SPDX-License-Identifier: Apache-2.0
/* scenario_repeat.c - repeat: an attacker without the key replays packets that a home node received
 * before its restart; ending: a member deletes peers that are registered with other nodes */
#include "sim/byzantine/byzantine.h"
#include "sim/scenarios/grid.h"

#include <inttypes.h>
#include <stdio.h>

enum { SETTLE_MS = 60000, ID_BYTES = 32, TTL_S = 60, HEARTBEAT_MS = 10000 };

static size_t peer_count(const struct cell *cell)
{
    return setting_count(&cell->run->settings, SET_PEERS);
}

static void name(char id[ID_BYTES], size_t peer)
{
    snprintf(id, ID_BYTES, "peer-%zu", peer);
}

static size_t nodes_that_show(const struct cluster *c, size_t peer)
{
    char id[ID_BYTES];
    size_t count = 0;

    name(id, peer);
    for (size_t i = 0; i < cluster_nodes(c); i++)
        count += cluster_sees_peer(c, i, id);
    return count;
}

/* --- repeat: replayed packets --- */

enum {
    REPEAT_PACKETS = 0,
    REPEAT_ENDED, /* peers with live clients that are not visible everywhere */
    REPEAT_KEPT,  /* peers without clients that are still visible somewhere */
    /* Bytes that nodes sent to the victim's address, per byte that the attacker sent with this
     * address as its spoofed source. */
    REPEAT_VICTIM,
    REPEAT_VALUES
};
enum { HOME = 1, OTHER = 3, STEPS = 12, STEP_MS = 5000, QUIET_MS = 15000 };

/* The peer's fate before its home node restarts: it stays registered, is deregistered and
 * registered again, or its client stops. */
enum fate { STAYS = 0, RETURNS, DIES, FATES };

/* Registers the peers at the home node, then gives each its fate (enum fate). Their clients send
 * heartbeats through another node, so that these reach the home as packets, which the attacker can
 * record. */
static void live_and_leave(struct cluster *c, size_t peers)
{
    const size_t other[] = {OTHER};
    char id[ID_BYTES];

    for (size_t i = 0; i < peers; i++) {
        name(id, i);
        cluster_register_ttl(c, HOME, id, TTL_S);
        cluster_client_start(c, id, HEARTBEAT_MS, other, 1, false);
    }
    cluster_run_for(c, QUIET_MS);
    for (size_t i = 0; i < peers; i++) {
        name(id, i);
        if (i % FATES == RETURNS) {
            cluster_deregister(c, OTHER, id);
            cluster_register_ttl(c, HOME, id, TTL_S);
        } else if (i % FATES == DIES) {
            cluster_client_stop(c, id);
        }
    }
    cluster_run_for(c, QUIET_MS);
}

/* Replays the packets in several steps over a minute. If they could renew a lease, its peer would
 * still be visible at the end. */
static void repeat_all(struct cluster *c, const struct addr *from)
{
    size_t packets = cluster_world(c)->recording->count, step = packets / STEPS + 1;

    for (size_t first = 0; first < packets; first += step) {
        byzantine_repeat(c, first, step, from);
        cluster_run_for(c, STEP_MS);
    }
}

static void repeat_live(struct cell *cell, struct cluster *c)
{
    struct addr victim = byzantine_victim(9);
    double *value = cell->out->value;

    byzantine_record(c, HOME);
    live_and_leave(c, peer_count(cell));
    value[REPEAT_PACKETS] = (double)cluster_world(c)->recording->count;
    cluster_crash(c, HOME);
    cluster_restart(c, HOME, DISK_LATEST);
    cluster_wait_at(c, HOME, converged(), QUIET_MS);
    /* Replay the packets before other nodes have sent anything new to the restarted home node. */
    byzantine_repeat(c, 0, SIZE_MAX, NULL);
    repeat_all(c, NULL);
    for (size_t i = 0; i < peer_count(cell); i++) {
        size_t nodes = nodes_that_show(c, i);
        value[REPEAT_ENDED] += i % FATES != DIES && nodes < cluster_nodes(c);
        value[REPEAT_KEPT] += i % FATES == DIES && nodes > 0;
    }
    repeat_all(c, &victim);
    const struct stranger *there = stranger_find(&cluster_world(c)->strangers, &victim);
    value[REPEAT_VICTIM] = (double)there->bytes_to / (double)there->bytes_from;
    cell_settle(cell, c, SETTLE_MS);
    cluster_check_settled(c);
}

const struct scenario scenario_repeat = {
    .name = "repeat",
    .what = "a home node restarts, and an attacker without the key replays its old packets",
    .nodes = 5,
    .nodes_least = 4,
    .duration_s = 170,
    .ends_itself = true,
    .takes = TAKES({SET_REPETITIONS, 3}, {SET_PEERS, 12}),
    .values = REPEAT_VALUES,
    .live = repeat_live,
    .sheet = "An attacker without the cluster key replays packets from before a restart",
    .columns = "world|packets|peers_ended|peers_kept|victims_share:3",
    .figures = FIGURES({"peers_ended", grid_most, REPEAT_ENDED, "invariant I29", 0},
                       {"peers_kept", grid_most, REPEAT_KEPT, "invariant I29", 0}),
    .note =
        "peers_removed counts peers that disappeared although their clients are healthy. "
        "peers_kept "
        "counts peers that are still visible although their clients stopped a minute earlier. "
        "amplification is the number of bytes sent to a spoofed address per byte received from it.",
};

/* --- ending: deletions by another home --- */

enum { ENDING_ENDED = 0, ENDING_BACK_MS, ENDING_VALUES };
enum { HIDDEN_MS = 1000, BACK_BOUND_MS = 2000 };

static const struct {
    const char *label;
    uint64_t by;
} endings[] = {
    {"just after the record", 1},
    /* A deletion's sequence number has the time in microseconds above its lowest ten bits. */
    {"an hour after the record", UINT64_C(3600000000) << 10},
};

/* Registers the peer again, as its client would do once no node knows the peer. Returns how long it
 * takes for all nodes to see it. */
static double peer_wait_back(struct cell *cell, struct cluster *c, size_t home, const char *id)
{
    cluster_register_ttl(c, home, id, TTL_S);
    check_asked(cluster_world(c), I30);
    uint64_t ms = cluster_wait_everywhere(c, peer_visible(id), BACK_BOUND_MS);
    if (ms <= BACK_BOUND_MS)
        return (double)ms;
    cell_late(cell, I30,
              "seed %" PRIu64 ": %s was still not visible %d ms after it registered again",
              cluster_seed(c), id, BACK_BOUND_MS);
    return INFINITY;
}

static void ending_live(struct cell *cell, struct cluster *c)
{
    double *value = cell->out->value;
    size_t liar = cluster_nodes(c) - 1;
    char id[ID_BYTES];

    cell_populate(cell, c, TTL_S, 0);
    for (size_t i = 0; i < peer_count(cell); i++) {
        size_t home = i % cluster_nodes(c);

        name(id, i);
        if (home == liar || !byzantine_end(c, liar, id, endings[cell->place.kind].by))
            continue;
        cluster_wait_everywhere(c, peer_hidden(id), HIDDEN_MS);
        value[ENDING_ENDED] += nodes_that_show(c, i) == 0;
        value[ENDING_BACK_MS] = fmax(value[ENDING_BACK_MS], peer_wait_back(cell, c, home, id));
    }
    cell_settle(cell, c, SETTLE_MS);
    cluster_check_settled(c);
}

const struct scenario scenario_ending = {
    .name = "ending",
    .what = "a malicious member deletes other nodes' peers, and their clients register again",
    .nodes = 6,
    .nodes_least = 3,
    .duration_s = 30,
    .ends_itself = true,
    .takes = TAKES({SET_REPETITIONS, 2}, {SET_PEERS, 20}),
    .kinds = KINDS(endings),
    .values = ENDING_VALUES,
    .live = ending_live,
    .sheet = "A member deletes peers that belong to other home nodes",
    .columns = "its delete stands|world|peers_ended|back_after_ms",
    .figures =
        FIGURES({"back_after_max_ms", grid_most, ENDING_BACK_MS, "invariant I30", BACK_BOUND_MS}),
    .note = "Any member can do this, because a deletion does not refer to a specific record (see "
            "THREAT-MODEL.md). A deleted peer is missing only until its client "
            "registers again.",
};

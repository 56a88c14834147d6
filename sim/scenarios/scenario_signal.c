// SPDX-License-Identifier: Apache-2.0
/* scenario_signal.c - signal: peers on different nodes exchange letters, as browsers do to open a
 * WebRTC connection. Measures how soon letters arrive during packet loss, partitions, moves between
 * home nodes and crashes. For comparison, one variant uses a single server. */
#include "sim/scenarios/grid.h"

#include "sim/base/memory.h"

#include <math.h>
#include <stdio.h>

enum {
    QUIET_MS = 2000,
    WRITE_MS = 30000,
    EVERY_MS = 5,
    LAST_MS = 10000, /* gives the receipts for the last letters time to arrive */
    LEAST_BYTES = 100,
    MOST_BYTES = 4000, /* the size of a WebRTC offer with its candidates */
    CUT_EVERY_MS = 10000,
    CUT_MS = 2000,
    MOVE_EVERY_MS = 250,
    AWAY_MS = 1000, /* longest time that a moving peer has no home node */
    DIE_EVERY_MS = 10000,
    DEAD_MS = 3000,
    PEERS_MAX = 1000,
    ID_BYTES = 32
};

enum { SENT = 0, TAKEN, P50, P99, P99_9, WORST, UNKNOWN, GIVEN_UP, REFUSED, VALUES };

enum trouble { CALM, PARTED, MOVING, DYING, ALONE };
static const struct {
    const char *label;
    enum trouble trouble;
} troubles[] = {
    {"none", CALM},
    {"network partition for 2 s", PARTED},
    {"peers change home nodes", MOVING},
    {"a node is down for 3 s", DYING},
    {"a single central server is down for 3 s", ALONE},
};

struct peer_state {
    char id[ID_BYTES];
    size_t node;
    uint64_t back_ms; /* when the peer moves to its next home node, or 0 if it has one */
};

struct story {
    struct cluster *c;
    struct random random;
    enum trouble trouble;
    struct peer_state *peers;
    size_t peer_count;
    uint64_t *requests, *sent_us;
    size_t sent;
};

static bool signal_fits(const struct run *run, char *error, size_t error_bytes)
{
    size_t peers = setting_count(&run->settings, SET_PEERS);

    if (peers >= 2 && peers <= PEERS_MAX)
        return true;
    snprintf(error, error_bytes, "peers: invalid value '%zu'; expected a number from 2 to %d",
             peers, PEERS_MAX);
    return false;
}

/* --- Events --- */

static void settle_at(struct story *story, struct peer_state *peer, size_t node)
{
    peer->node = node;
    peer->back_ms = 0;
    cluster_ask_register(story->c, node, peer->id, TTL_DEFAULT_S);
    cluster_connect(story->c, node, peer->id);
}

/* Returns a running node to which a client can connect. */
static size_t node_for(struct story *story)
{
    size_t node;

    if (story->trouble == ALONE)
        return 0;
    do
        node = random_below(&story->random, cluster_nodes(story->c));
    while (!cluster_is_running(story->c, node));
    return node;
}

/* Sends a letter between two peers that are half the list of peers apart, so that their home nodes
 * usually differ, and are often on different sides of the partition. */
static void write_one(struct story *story)
{
    size_t from = random_below(&story->random, story->peer_count);
    size_t to = (from + story->peer_count / 2) % story->peer_count;
    size_t bytes = LEAST_BYTES + random_below(&story->random, MOST_BYTES);

    bool has_node = cluster_is_running(story->c, story->peers[from].node);

    story->sent_us[story->sent] = cluster_now_us(story->c);
    story->requests[story->sent++] =
        has_node ? cluster_ask_send(story->c, story->peers[from].node, story->peers[from].id,
                                    story->peers[to].id, bytes)
                 : 0;
}

static void move_one(struct story *story, uint64_t now_ms)
{
    struct peer_state *peer = &story->peers[random_below(&story->random, story->peer_count)];

    if (peer->back_ms != 0)
        return;
    cluster_disconnect(story->c, peer->id);
    peer->back_ms = now_ms + 1 + random_below(&story->random, AWAY_MS);
}

static void homes_come_back(struct story *story, uint64_t now_ms)
{
    for (size_t i = 0; i < story->peer_count; i++)
        if (story->peers[i].back_ms != 0 && story->peers[i].back_ms <= now_ms)
            settle_at(story, &story->peers[i], node_for(story));
}

/* Crashes a node. Its clients notice and move to another one, or wait for it if there is only one
 * server. */
static void home_die(struct story *story, size_t node, uint64_t now_ms)
{
    uint64_t without_ms = story->trouble == ALONE ? DEAD_MS : 0;

    cluster_crash(story->c, node);
    for (size_t i = 0; i < story->peer_count; i++) {
        struct peer_state *peer = &story->peers[i];

        if (peer->node != node || peer->back_ms != 0)
            continue;
        cluster_disconnect(story->c, peer->id);
        peer->back_ms = now_ms + without_ms + 1 + random_below(&story->random, AWAY_MS);
    }
}

static void live_and_die(struct story *story, uint64_t now_ms)
{
    uint64_t turn = now_ms / DIE_EVERY_MS;
    size_t node = story->trouble == ALONE ? 0 : turn % cluster_nodes(story->c);

    if (now_ms % DIE_EVERY_MS == DIE_EVERY_MS / 2)
        home_die(story, node, now_ms);
    if (now_ms % DIE_EVERY_MS == DIE_EVERY_MS / 2 + DEAD_MS)
        cluster_restart(story->c, node, DISK_LATEST);
}

static void trouble_them(struct story *story, uint64_t now_ms)
{
    enum trouble trouble = story->trouble;

    if (trouble == PARTED && now_ms % CUT_EVERY_MS == CUT_EVERY_MS / 2) {
        size_t nodes = cluster_nodes(story->c);
        cluster_cut(story->c, NODES_RANGE(0, nodes / 2), NODES_RANGE(nodes / 2, nodes));
    }
    if (trouble == PARTED && now_ms % CUT_EVERY_MS == CUT_EVERY_MS / 2 + CUT_MS)
        cluster_heal(story->c);
    if (trouble == MOVING && now_ms % MOVE_EVERY_MS == 0)
        move_one(story, now_ms);
    if (trouble == DYING || trouble == ALONE)
        live_and_die(story, now_ms);
    homes_come_back(story, now_ms);
}

static void write_all(struct story *story)
{
    for (uint64_t ms = 0; ms < WRITE_MS; ms += EVERY_MS) {
        trouble_them(story, ms);
        write_one(story);
        cluster_run_for(story->c, EVERY_MS);
    }
    homes_come_back(story, UINT64_MAX);
    cluster_run_for(story->c, LAST_MS);
}

/* --- Results --- */

static void count_receipt(double *value, enum gossip_result result)
{
    switch (result) {
    case RESULT_OK: value[TAKEN]++; break;
    case RESULT_UNKNOWN_PEER: value[UNKNOWN]++; break;
    case RESULT_AWAY:
    case RESULT_LOST: value[GIVEN_UP]++; break;
    default: value[REFUSED]++; break;
    }
}

static void signal_measure(const struct story *story, double *value)
{
    double *ms = memory_new(story->sent, sizeof(*ms));

    for (size_t i = 0; i < story->sent; i++) {
        /* A letter was never sent if its sender had no running node. Count it as lost. */
        struct answer answer = {.result = RESULT_LOST};

        if (story->requests[i] != 0)
            answer = cluster_answer(story->c, story->requests[i]);

        count_receipt(value, answer.result);
        ms[i] =
            answer.taken_us == 0 ? INFINITY : (double)(answer.taken_us - story->sent_us[i]) / 1000;
    }
    value[SENT] = (double)story->sent;
    value[P50] = percentile(ms, story->sent, 50);
    value[P99] = percentile(ms, story->sent, 99);
    value[P99_9] = percentile(ms, story->sent, 99.9);
    value[WORST] = percentile(ms, story->sent, 100);
    free(ms);
}

static void signal_live(struct cell *cell, struct cluster *c)
{
    struct story story = {.c = c,
                          .random = random_stream(cluster_seed(c), 's'),
                          .trouble = troubles[cell->place.kind].trouble,
                          .peer_count = setting_count(&cell->run->settings, SET_PEERS)};

    story.peers = memory_new(story.peer_count, sizeof(*story.peers));
    story.requests = memory_new(WRITE_MS / EVERY_MS, sizeof(*story.requests));
    story.sent_us = memory_new(WRITE_MS / EVERY_MS, sizeof(*story.sent_us));
    for (size_t i = 0; i < story.peer_count; i++) {
        snprintf(story.peers[i].id, ID_BYTES, "peer-%zu", i);
        settle_at(&story, &story.peers[i], story.trouble == ALONE ? 0 : i % cluster_nodes(story.c));
    }
    cluster_run_for(story.c, QUIET_MS);
    write_all(&story);
    signal_measure(&story, cell->out->value);
    free(story.peers);
    free(story.requests);
    free(story.sent_us);
}

/* --- Report --- */

static void signal_tell(const struct run *run, const struct outcome *outcomes,
                        struct report *report)
{
    char name[64];

    for (size_t i = 0; i < grid_cells(run); i++) {
        struct place place = grid_place(run, i);

        if (place.kind != CALM)
            continue;
        snprintf(name, sizeof(name), "loss%g_taken_p99_9_ms", 100 * place.loss);
        report_metric(report, name, outcomes[i].value[P99_9]);
        if (place.loss <= 0.05)
            report_reference(report, name, 60, "target for links with 1 ms latency");
    }
}

const struct scenario scenario_signal = {
    .name = "signal",
    .what =
        "measures message latency between peers under packet loss, network partitions and crashes",
    .nodes = 12,
    .nodes_least = 2,
    .duration_s = 45,
    .ends_itself = true,
    .takes = TAKES({SET_PEERS, 40}),
    .fits = signal_fits,
    .losses = (const double[]){0, 0.05, 0.2, -1},
    .kinds = KINDS(troubles),
    .values = VALUES,
    .live = signal_live,
    .sheet = "Message latency from the sender's node to the recipient",
    .columns =
        "trouble|loss_percent:g|sent|taken|p50_ms:1|p99_ms:1|p99_9_ms:1|worst_ms:1|unknown_peer|"
        "given_up|refused",
    .tell = signal_tell,
    .note = "The percentiles cover all messages. An undelivered message counts as infinitely slow.",
};

// SPDX-License-Identifier: Apache-2.0
/* test_crowd.c - a node starts while the others serve a large, busy registry */
#include "tests/scenario/scene.h"

#include <criterion/criterion.h>
#include <inttypes.h>
#include <stdio.h>

TestSuite(crowd, .fini = scene_end);

/* A tenth of a site with 100,000 visitors, on nodes that are slower by about the same factor. */
#define PEERS     12000
#define PROCESSOR 0.025
/* Every step has one heartbeat, and every tenth step also has a registration. */
#define STEP_MS         3
#define STEPS_PER_WRITE 10
#define STEPS_MAX       10000
/* A write may have to wait for one confirmation that times out. */
#define SLOW_MS (CONFIRM_TIMEOUT_MS + 100)
/* Nodes 0 and 1 serve all requests, as they do while a load balancer avoids the last node. */
#define AWAY 2

struct request {
    uint64_t number, sent_us;
};

struct delays {
    struct request requests[STEPS_MAX];
    size_t count;
};

struct crowd {
    struct cluster *cluster;
    size_t peers, homes, steps;
    struct delays heartbeats, writes;
};

static struct crowd crowd;

/* Registers the peers in equal shares on the first `homes` nodes. */
static struct cluster *crowd_fill(size_t peers, size_t homes)
{
    struct cluster *c = scene_boot(&(struct cluster_options){.latency_ms = 0.2});
    struct gossip_registration registrations[CLUSTER_REGISTER_MAX];
    char ids[CLUSTER_REGISTER_MAX][32];

    crowd = (struct crowd){.cluster = c, .peers = peers, .homes = homes};
    for (size_t first = 0; first < peers; first += CLUSTER_REGISTER_MAX) {
        for (size_t i = 0; i < CLUSTER_REGISTER_MAX; i++) {
            snprintf(ids[i], sizeof ids[i], "visitor-%zu", first + i);
            registrations[i] = cluster_registration(ids[i], 300);
        }
        cluster_ask_register_all(c, first / CLUSTER_REGISTER_MAX % homes, registrations,
                                 CLUSTER_REGISTER_MAX);
        cluster_run_for(c, 1);
    }
    cluster_run_for(c, 2000);
    for (size_t node = 0; node < cluster_nodes(c); node++)
        cluster_set_processor(c, node, PROCESSOR);
    return c;
}

static void delays_add(struct delays *delays, uint64_t number)
{
    cr_assert_lt(delays->count, STEPS_MAX);
    delays->requests[delays->count++] = (struct request){number, cluster_now_us(crowd.cluster)};
}

static void crowd_write(size_t node)
{
    char id[32];

    snprintf(id, sizeof id, "newcomer-%zu", crowd.writes.count);
    cluster_set_wait(crowd.cluster, WAIT_NEARBY);
    delays_add(&crowd.writes, cluster_ask_register(crowd.cluster, node, id, 300));
}

/* Visits the peers in an order that alternates between their home nodes. */
static void crowd_step(void)
{
    struct cluster *c = crowd.cluster;
    size_t step = crowd.steps++, peer = step * 7919 % crowd.peers;
    size_t home = peer / CLUSTER_REGISTER_MAX % crowd.homes;
    char id[32];

    snprintf(id, sizeof id, "visitor-%zu", peer);
    delays_add(&crowd.heartbeats, cluster_ask_heartbeat(c, home == AWAY ? step % 2 : home, id));
    if (step % STEPS_PER_WRITE == 0)
        crowd_write(step / STEPS_PER_WRITE % 2);
    cluster_run_for(c, STEP_MS);
}

static void crowd_run_for(uint64_t ms)
{
    for (uint64_t i = 0; i < ms / STEP_MS; i++)
        crowd_step();
}

/* Keeps the load up for `ms`. Returns how long the last node took to converge, and its counters at
 * that time. */
static uint64_t crowd_run_start(uint64_t ms, struct gossip_stats *stats)
{
    uint64_t converged_ms = 0;

    for (; !cluster_holds_at(crowd.cluster, AWAY, converged()); converged_ms += STEP_MS) {
        cr_assert_lt(converged_ms, ms, "the node has not converged");
        crowd_step();
    }
    *stats = cluster_status(crowd.cluster, AWAY).stats;
    crowd_run_for(ms - converged_ms);
    cluster_run_for(crowd.cluster, 3000);
    return converged_ms;
}

/* Returns how many requests took longer than `ms`. All must have succeeded. */
static size_t count_slower(const struct delays *delays, uint64_t ms)
{
    size_t count = 0;

    for (size_t i = 0; i < delays->count; i++) {
        struct answer answer = cluster_answer(crowd.cluster, delays->requests[i].number);

        cr_assert(answer.is_done && answer.result == RESULT_OK, "request %zu has failed", i);
        count += answer.at_us - delays->requests[i].sent_us > ms * 1000;
    }
    return count;
}

static void assert_restart_stalls_nobody(size_t peers)
{
    struct gossip_stats stats;

    crowd_fill(peers, 3);
    cluster_leave(crowd.cluster, AWAY);
    crowd_run_for(1000);
    cluster_restart(crowd.cluster, AWAY, DISK_LATEST);
    /* A millisecond for each peer is enough to reissue all leases too. */
    uint64_t converged_ms = crowd_run_start(peers, &stats);
    size_t writes = count_slower(&crowd.writes, SLOW_MS);
    size_t heartbeats = count_slower(&crowd.heartbeats, SLOW_MS);

    cr_expect_eq(writes, 0, "%zu writes were slow", writes);
    /* A third of the heartbeats are for the node, and wait for it during one timeout. */
    cr_expect_leq(heartbeats, FORWARD_TIMEOUT_MS / STEP_MS / 2, "%zu were slow", heartbeats);
    cr_expect_leq(converged_ms, peers / 3, "it took %" PRIu64 " ms", converged_ms);
    cr_expect_leq(stats.signatures_verified, peers / 9, "it verified %" PRIu64 " signatures",
                  stats.signatures_verified);
    cr_expect_eq(cluster_false_deaths(crowd.cluster), 0);
    cr_assert(scene_settles(crowd.cluster, 10000));
    cr_assert_eq(cluster_peers_visible(crowd.cluster, AWAY), peers + crowd.writes.count);
}

Test(crowd, restart_stalls_nobody_and_costs_in_proportion_to_the_registry)
{
    assert_restart_stalls_nobody(PEERS);
    if (scene_is_thorough())
        assert_restart_stalls_nobody(2 * PEERS);
}

/* Node 1 has a short log, so it serves no bulk pull. */
Test(crowd, slow_new_node_stalls_no_writes)
{
    struct cluster *c = crowd_fill(PEERS / 2, 1);

    cluster_leave(c, AWAY);
    cluster_run_for(c, 1000);
    cluster_set_processor(c, 0, 0);
    cluster_set_processor(c, 1, 0);
    cluster_restart(c, AWAY, DISK_KEY_ONLY);
    for (size_t step = 0; step < 1000 && !cluster_holds_at(c, AWAY, converged()); step++) {
        crowd_write(1);
        cluster_run_for(c, 1);
    }
    cr_assert_eq(crowd.writes.count, 1000, "the node must be catching up throughout");
    cluster_set_processor(c, AWAY, 0);
    cr_assert(scene_settles(c, 10000));
    size_t writes = count_slower(&crowd.writes, SLOW_MS);
    cr_assert_eq(writes, 0, "%zu writes were slow", writes);
}

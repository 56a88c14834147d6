// SPDX-License-Identifier: Apache-2.0
/* test_records.c - how fast a record reaches a thousand nodes, and whether all logs are identical
 * after any kind of fault */
#include <criterion/criterion.h>
#include <stdio.h>
#include <stdlib.h>

#include "tests/scenario/scene.h"

TestSuite(records, .fini = scene_end);

#define THOUSAND 1000
/* Number of records to spread, each from a different home node. With 1,000 nodes, that gives 30,000
 * samples. */
#define ROUNDS 30

struct spreading {
    double p50_ms, p999_ms, worst_ms;
    double copies; /* how many times a node receives the same record, on average */
};

static uint64_t payloads_in(struct cluster *c)
{
    uint64_t sum = 0;
    struct gossip_status status;
    for (size_t i = 0; i < cluster_nodes(c); i++) {
        gossip_status_now(cluster_core(c, i), &status);
        sum += status.stats.spread_payloads_in;
    }
    return sum;
}

static struct spreading spread_records(struct cluster *c, double loss)
{
    double *samples = malloc(ROUNDS * THOUSAND * sizeof *samples);
    size_t count = 0;
    uint64_t payloads = 0;
    cluster_set_faults(c, &(struct network_faults){.latency_us = 1000, .loss = loss});
    for (size_t round = 0; round < ROUNDS; round++) {
        char id[32];
        snprintf(id, sizeof id, "peer-%.0f-%zu", 100 * loss, round);
        uint64_t before = payloads_in(c), since_us = cluster_now_us(c);
        cr_assert_eq(cluster_register(c, 97 * round % THOUSAND, id), RESULT_OK);
        cr_assert_leq(cluster_wait_everywhere(c, peer_visible(id), 5000), 5000U);
        cluster_run_for(c, 300);
        payloads += payloads_in(c) - before;
        count += cluster_visibility_ms(c, id, since_us, samples + count, THOUSAND);
    }
    cr_assert_eq(count, (size_t)ROUNDS * THOUSAND);
    struct spreading result = {
        .p50_ms = percentile(samples, count, 50),
        .p999_ms = percentile(samples, count, 99.9),
        .worst_ms = percentile(samples, count, 100),
        .copies = (double)payloads / ROUNDS / THOUSAND,
    };
    fprintf(stderr, "loss %.0f %%: p50 %.1f, p99.9 %.1f, worst %.1f ms, %.2f copies (seed %lu)\n",
            100 * loss, result.p50_ms, result.p999_ms, result.worst_ms, result.copies,
            (unsigned long)cluster_seed(c));
    free(samples);
    return result;
}

TestSuite(records_extended, .fini = scene_end);

/* Starting a thousand nodes takes most of the time, so the measurements with and without packet
 * loss use the same cluster. */
Test(records_extended, thousand_nodes_see_a_record_within_15_ms_and_60_at_5_percent_loss)
{
    struct cluster *c = scene_boot(&(struct cluster_options){.nodes = THOUSAND, .seeds = 3});
    cluster_run_for(c, 3000); /* time to measure round trips, and for join traffic to die down */
    struct spreading calm = spread_records(c, 0);
    cr_assert_leq(calm.p50_ms, 8);
    cr_assert_leq(calm.p999_ms, 15);
    cr_assert_leq(calm.copies, 1.2);
    struct spreading lossy = spread_records(c, 0.05);
    cr_assert_leq(lossy.p999_ms, 60);
}

/* --- Faults --- */

static void must_be_steady(struct cluster *c, const char *peer_id)
{
    for (size_t i = 0; i < cluster_nodes(c); i++) {
        if (!cluster_is_running(c, i))
            continue;
        cr_assert(cluster_sees_peer(c, i, peer_id), "%s at n%zu", peer_id, i);
        cr_assert_eq(cluster_peer_downs(c, i, peer_id), 0U, "%s at n%zu", peer_id, i);
    }
}

static void start_clients(struct cluster *c, size_t home, size_t peers, const size_t *nodes,
                          size_t node_count)
{
    for (size_t i = 0; i < peers; i++) {
        char id[32];
        snprintf(id, sizeof id, "peer-%zu", i);
        cr_assert_eq(cluster_register_ttl(c, home, id, 60), RESULT_OK);
        cluster_client_start(c, id, 20000, nodes, node_count, false);
    }
}

Test(records, crashed_homes_peers_are_adopted_without_a_blink)
{
    struct cluster *c = scene_of(8, 1);
    const size_t nodes[] = {3, 5, 6};
    start_clients(c, 3, 20, nodes, 3);
    cr_assert(scene_settles(c, 5000));
    cluster_crash(c, 3);
    cluster_run_for(c, 180000);
    for (size_t i = 0; i < 20; i++) {
        char id[32];
        snprintf(id, sizeof id, "peer-%zu", i);
        must_be_steady(c, id);
        cr_assert_eq(cluster_client_stats(c, id).unknown, 0U, "%s", id);
        cr_assert_eq(cluster_peer_home(c, 0, id), 5U);
    }
    cr_assert(scene_settles(c, 5000));
}

/* The home node returns with its disk after some of its clients have moved to another node. No peer
 * may disappear. */
Test(records, home_that_returns_and_its_adopters_agree)
{
    struct cluster *c = scene_boot(&(struct cluster_options){.nodes = 8, .loss = 0.02});
    const size_t nodes[] = {3, 5};
    start_clients(c, 3, 20, nodes, 2);
    cluster_run_for(c, 5000);
    cluster_crash(c, 3);
    cluster_run_for(c, 12000); /* meanwhile, node 5 takes over some of node 3's peers */
    cluster_restart(c, 3, DISK_LATEST);
    cluster_run_for(c, 180000);
    size_t homes[8] = {0};
    for (size_t i = 0; i < 20; i++) {
        char id[32];
        snprintf(id, sizeof id, "peer-%zu", i);
        cr_assert_eq(cluster_client_stats(c, id).unknown, 0U, "%s", id);
        cr_assert_eq(cluster_peer_downs(c, 0, id), 0U, "%s", id);
        homes[cluster_peer_home(c, 0, id)]++;
    }
    cr_assert_gt(homes[3], 0U);
    cr_assert_gt(homes[5], 0U);
    cr_assert_eq(homes[3] + homes[5], 20U);
    cr_assert(scene_settles(c, 15000));
}

Test(records, registrations_on_both_sides_of_a_cut_become_one_view)
{
    struct cluster *c = scene_of(10, 1);
    for (size_t i = 0; i < 10; i++) {
        char id[32];
        snprintf(id, sizeof id, "old-%zu", i);
        cluster_register_ttl(c, i, id, 3600);
    }
    cluster_cut(c, NODES_RANGE(0, 5), NODES_RANGE(5, 10));
    cluster_run_for(c, 20000);
    for (size_t i = 0; i < 10; i++) {
        char id[32];
        snprintf(id, sizeof id, "new-%zu", i);
        cr_assert_eq(cluster_register_ttl(c, i, id, 3600), RESULT_OK);
        cr_assert_eq(cluster_register_ttl(c, i, "same", 3600), RESULT_OK);
        snprintf(id, sizeof id, "old-%zu", (i + 5) % 10);
        cr_assert_eq(cluster_heartbeat(c, i, id), RESULT_OK, "adopted from the other side");
    }
    cr_assert_eq(cluster_deregister(c, 0, "old-1"), RESULT_OK);
    cluster_run_for(c, 40000);
    cluster_heal(c);
    cr_assert(scene_settles(c, 15000));
    cluster_run_for(c, 2 * MOVED_DELAY_MS + 5000);
    cr_assert(scene_settles(c, 5000));
    /* During the partition, peer old-1 was deregistered on one side, and taken over by a node on
     * the other. Either change may win, but all nodes must agree. */
    size_t visible = cluster_peers_visible(c, 0);
    cr_assert(visible == 21 || visible == 20, "%zu", visible);
    cr_assert(cluster_holds_everywhere(c, peer_visible("same")));
    cr_assert(cluster_holds_everywhere(c, peer_visible("new-7")));
    cr_assert(cluster_holds_everywhere(c, peer_visible("old-3")));
}

/* --- Clients that only send heartbeats --- */

static uint32_t draw(uint64_t *state, uint32_t below)
{
    *state = *state * UINT64_C(6364136223846793005) + UINT64_C(1442695040888963407);
    return (uint32_t)((*state >> 33) % below);
}

#define CLIENTS 30

static void client_id(char id[32], size_t i)
{
    snprintf(id, 32, "client-%zu", i);
}

/* Each client knows three nodes, including the one where its peer is registered. Some clients
 * alternate between them, as if they were behind a load balancer. */
static void clients_start(struct cluster *c, uint64_t *random)
{
    uint32_t nodes = (uint32_t)cluster_nodes(c);
    size_t homes[CLIENTS];
    char id[32];
    for (size_t i = 0; i < CLIENTS; i++) {
        client_id(id, i);
        homes[i] = draw(random, nodes);
        cr_assert_eq(cluster_register_ttl(c, homes[i], id, 60), RESULT_OK);
    }
    cr_assert(scene_settles(c, 10000));
    for (size_t i = 0; i < CLIENTS; i++) {
        const size_t known[] = {homes[i], (homes[i] + 1) % nodes, (homes[i] + 2) % nodes};
        client_id(id, i);
        cluster_client_start(c, id, 10000, known, 3, draw(random, 2) == 0);
    }
}

static void fault_and_back(struct cluster *c, uint64_t *random)
{
    size_t nodes = cluster_nodes(c), victim = draw(random, (uint32_t)nodes);
    uint32_t kind = draw(random, 4);
    if (kind <= 1)
        cluster_crash(c, victim);
    else if (kind == 2)
        cluster_cut(c, NODES_RANGE(0, nodes / 2), NODES_RANGE(nodes / 2, nodes));
    else
        cluster_isolate(c, victim);
    cluster_run_for(c, 1000 + draw(random, 100000));
    if (kind <= 1)
        cluster_restart(c, victim, kind == 0 ? DISK_LATEST : DISK_KEY_ONLY);
    cluster_heal(c);
    cluster_run_for(c, 5000 + draw(random, 60000));
}

static void clients_through(uint64_t seed)
{
    uint64_t random = seed;
    char id[32];
    struct cluster *c = scene_boot(&(struct cluster_options){.nodes = 4 + draw(&random, 7),
                                                             .seed = seed,
                                                             .loss = 0.01 * draw(&random, 10),
                                                             .duplicate = 0.1,
                                                             .reorder = 0.1,
                                                             .seeds = 3});
    clients_start(c, &random);
    for (int round = 0; round < 6; round++)
        fault_and_back(c, &random);
    cluster_set_faults(c, NULL);
    /* Long enough for each client to send one more heartbeat, and for nodes to agree on one home
     * for each peer. */
    cluster_run_for(c, 30000);
    cr_assert(scene_settles(c, 30000));
    for (size_t i = 0; i < CLIENTS; i++) {
        client_id(id, i);
        cr_assert_eq(cluster_client_stats(c, id).unknown, 0U, "%s, seed %lu", id,
                     (unsigned long)seed);
        cr_assert(cluster_holds_everywhere(c, peer_visible(id)), "%s, seed %lu", id,
                  (unsigned long)seed);
    }
}

/* Clients that only send heartbeats never register again, so they would lose their peers if a node
 * answered 404. Crashes, partitions and restarts must not cause that. */
Test(records, clients_that_only_heartbeat_are_never_unknown)
{
    for (uint64_t seed = 1; seed <= scene_seeds(12); seed++)
        clients_through(seed);
}

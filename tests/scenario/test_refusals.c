// SPDX-License-Identifier: Apache-2.0
/* test_refusals.c - an ICMP "port unreachable" reveals a death immediately, but must not get a live
 * node declared dead */
#include "sim/byzantine/byzantine.h"
#include "tests/scenario/scene.h"

#include <criterion/criterion.h>
#include <stdio.h>

TestSuite(refusals, .fini = scene_end);

#define NODES_OF_ALL 30
#define WORLDS       60

struct detection {
    double median_ms, p90_ms;
};

/* Runs `worlds` simulations, and measures the time from a crash until all nodes know about it. */
static struct detection detect(struct cluster_options options, size_t worlds)
{
    double full_ms[WORLDS], each[NODES_OF_ALL];

    for (size_t i = 0; i < worlds; i++) {
        options.seed = i + 1;
        options.nodes = NODES_OF_ALL;
        struct cluster *c = scene_boot(&options);

        cluster_run_for(c, 10000 + i * 37 % 1000);
        uint64_t since_us = cluster_now_us(c);
        cluster_crash(c, 7);
        cluster_wait_everywhere(c, member_is(7, MEMBER_DEAD), 60000);
        size_t count = cluster_detection_ms(c, 7, MEMBER_DEAD, since_us, each, NODES_OF_ALL);
        full_ms[i] = percentile(each, count, 100);
        cr_assert_eq(cluster_false_deaths(c), 0, "seed %zu", i + 1);
    }
    struct detection seen = {percentile(full_ms, worlds, 50), percentile(full_ms, worlds, 90)};
    printf("%zu worlds, refusals %s: median %.0f ms, p90 %.0f ms\n", worlds,
           options.hides_refusals ? "filtered" : "answered", seen.median_ms, seen.p90_ms);
    return seen;
}

/* Probes are scheduled so that each node gets one in every probe period. If their targets were
 * chosen at random, one detection in ten would take three seconds and fail this test. */
Test(refusals, a_killed_process_is_known_to_30_nodes_after_1_5_s)
{
    struct detection answered = detect((struct cluster_options){0}, WORLDS);
    struct detection filtered = detect((struct cluster_options){.hides_refusals = true}, 20);

    cr_assert_leq(answered.median_ms, 1500);
    cr_assert_leq(answered.p90_ms, 2400);
    cr_assert_leq(filtered.median_ms, 4500);
}

#define NAT_WORLDS 20
#define MOVES      20 /* number of port changes per simulation, each on a different node */

/* NATs change the ports of nodes, so that their old ports refuse packets with an ICMP error, which
 * firewalls drop if `hides_refusals` is true. Returns how many live nodes are declared dead. */
static uint64_t deaths_by_nats(bool hides_refusals)
{
    uint64_t deaths = 0;

    for (uint64_t seed = 1; seed <= scene_seeds(NAT_WORLDS); seed++) {
        struct cluster *c = scene_boot(&(struct cluster_options){
            .nodes = NODES_OF_ALL, .seed = seed, .hides_refusals = hides_refusals});

        cluster_run_for(c, 5000);
        for (size_t i = 0; i < MOVES; i++) {
            cluster_rebind(c, 1 + i);
            cluster_run_for(c, 4000 + (seed * 50 + i * 137) % 1000);
        }
        deaths += cluster_false_deaths(c);
    }
    return deaths;
}

Test(refusals, a_nat_that_changes_ports_kills_nobody)
{
    uint64_t filtered = deaths_by_nats(true), answered = deaths_by_nats(false);

    printf("%lu deaths, filtered %lu\n", (unsigned long)answered, (unsigned long)filtered);
    cr_assert_eq(answered, 0);
}

/* An attacker who can read the network's traffic can forge an ICMP error that quotes a real packet.
 * Such errors must not get live nodes declared dead. */
Test(refusals, forged_ones_kill_nobody)
{
    static const double chances[] = {0.01, 0.3, 1};

    for (uint64_t seed = 1; seed <= scene_seeds(6); seed++) {
        struct cluster *c =
            scene_boot(&(struct cluster_options){.nodes = NODES_OF_ALL,
                                                 .seed = seed,
                                                 .loss = seed % 2 == 0 ? 0.05 : 0,
                                                 .false_refusal = chances[seed % 3]});

        for (size_t i = 0; i < 10; i++) {
            cluster_stall(c, 1 + i, 40 * i);
            cluster_run_for(c, 6000);
        }
        cr_assert_eq(cluster_false_deaths(c), 0, "seed %lu", (unsigned long)seed);
    }
}

/* Two malicious members claim that the ports of all others refuse packets. Two are too few for a
 * quorum. */
Test(refusals, liars_kill_nobody)
{
    struct cluster *c = scene_of(NODES_OF_ALL, 1);

    for (size_t i = 0; i < 60; i++) {
        byzantine_accuse(c, 1, 3 + i % 20, NULL);
        byzantine_accuse(c, 2, 3 + i % 20, NULL);
        cluster_run_for(c, 500);
    }
    cr_assert_eq(cluster_false_deaths(c), 0);
}

/* One node after another is killed and restarted. Each is back within a second, in a new epoch,
 * before its clients notice. All peers must stay listed. */
Test(refusals, a_rolling_restart_keeps_all_peers_listed)
{
    struct cluster *c = scene_of(NODES_OF_ALL, 1);

    for (size_t i = 0; i < NODES_OF_ALL; i++) {
        char peer_id[16];

        snprintf(peer_id, sizeof(peer_id), "p%zu", i);
        cr_assert_eq(cluster_register_ttl(c, i, peer_id, 60), RESULT_OK);
    }
    cluster_run_for(c, 1000);
    for (size_t i = 1; i < NODES_OF_ALL; i++) {
        cluster_crash(c, i);
        cluster_run_for(c, 20 + i * 33);
        cluster_restart(c, i, DISK_LATEST);
        cluster_run_for(c, 1000);
    }
    cr_assert(scene_settles(c, 15000));
    for (size_t i = 0; i < NODES_OF_ALL; i++) {
        char peer_id[16];

        snprintf(peer_id, sizeof(peer_id), "p%zu", i);
        for (size_t node = 0; node < NODES_OF_ALL; node++)
            cr_assert_eq(cluster_peer_downs(c, node, peer_id), 0, "%s at n%zu", peer_id, node);
    }
    cr_assert_eq(cluster_false_deaths(c), 0);
}

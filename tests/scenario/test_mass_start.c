// SPDX-License-Identifier: Apache-2.0
/* test_mass_start.c - many nodes start together on machines that are short of CPU time */
#include "tests/scenario/scene.h"

#include <criterion/criterion.h>
#include <stdio.h>

TestSuite(mass_start, .fini = scene_end);

enum { NODES = 150, START_GAP_MS = 40 };
#define CPU_SHARE 0.002 /* as if a thousand nodes shared two cores */
/* The simulator never gives one node the time that others leave, as a scheduler would. */
#define SEED_SHARE (10 * CPU_SHARE)

static struct cluster *start_slow_nodes(uint64_t seed, uint64_t gap_ms)
{
    struct cluster *c = scene_new(&(struct cluster_options){.nodes = NODES, .seed = seed});

    for (size_t i = 0; i < NODES; i++) {
        cluster_set_processor(c, i, i == 0 ? SEED_SHARE : CPU_SHARE);
        cluster_start(c, i);
        cluster_run_for(c, gap_ms);
    }
    cr_assert_neq(cluster_wait_everywhere(c, all_alive(), 120000), CLUSTER_NEVER);
    return c;
}

static void check_start(uint64_t gap_ms)
{
    for (uint64_t seed = 1; seed <= scene_seeds(3); seed++) {
        struct cluster *c = start_slow_nodes(seed, gap_ms);
        uint64_t packets = 0, accusations = 0;

        for (size_t i = 0; i < NODES; i++) {
            packets += cluster_status(c, i).stats.packets_out;
            accusations += cluster_status(c, i).stats.accusations_made;
        }
        printf("seed %lu, starts %lu ms apart: %lu packets, %lu accusations\n", (unsigned long)seed,
               (unsigned long)gap_ms, (unsigned long)packets, (unsigned long)accusations);
        cr_assert_eq(cluster_false_deaths(c), 0);
        /* A broadcast by each node would alone take two packets for each pair of nodes. */
        cr_assert_lt(packets, 2 * NODES * NODES);
    }
}

Test(mass_start, slow_nodes_that_start_one_by_one_need_few_packets_and_none_is_declared_dead)
{
    check_start(START_GAP_MS);
}

Test(mass_start, slow_nodes_that_start_at_once_need_few_packets_and_none_is_declared_dead)
{
    check_start(0);
}

Test(mass_start, a_crash_during_a_mass_start_is_detected_afterwards)
{
    struct cluster *c = start_slow_nodes(1, START_GAP_MS);

    cluster_crash(c, 7);
    cr_assert_neq(cluster_wait_everywhere(c, member_is(7, MEMBER_DEAD), 60000), CLUSTER_NEVER);
    cr_assert_eq(cluster_false_deaths(c), 0);
}

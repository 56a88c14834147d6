// SPDX-License-Identifier: Apache-2.0
/* test_many_homes.c - what writes cost if each comes from another home node */
#include "tests/scenario/scene.h"

#include <criterion/criterion.h>
#include <stdio.h>

TestSuite(many_homes, .fini = scene_end);

#define HOMES 40

/* Registers one peer at each node. Checks the counts per 100 deliveries of a write to a node. */
Test(many_homes, write_costs_one_verification_and_one_hop)
{
    struct cluster *c = scene_new(&(struct cluster_options){.nodes = HOMES});
    char id[16];

    for (size_t i = 0; i < HOMES; i++)
        cluster_start(c, i);
    cr_assert_leq(cluster_wait_everywhere(c, all_alive(), 15000), 15000);
    cluster_run_for(c, 10000);
    struct gossip_stats before = cluster_stats(c);
    for (size_t i = 0; i < HOMES; i++) {
        snprintf(id, sizeof id, "peer-%zu", i);
        cr_assert_eq(cluster_register_ttl(c, i, id, 300), RESULT_OK);
        cluster_run_for(c, 5);
    }
    cluster_run_for(c, HEAD_DELAY_MS + 100);
    struct gossip_stats after = cluster_stats(c);
    uint64_t counts[] = {after.signatures_verified - before.signatures_verified,
                         after.spread_sent - before.spread_sent};
    for (size_t i = 0; i < 2; i++) {
        uint64_t share = 100 * counts[i] / HOMES / (HOMES - 1);
        cr_assert(share >= 100 && share <= 110, "count %zu is %u", i, (unsigned)share);
    }
    for (size_t i = 0; i < HOMES; i++)
        cr_assert_eq(cluster_status(c, i).logs_behind, 0);
}

// SPDX-License-Identifier: Apache-2.0
/* test_full_table.c - new nodes join a cluster whose member table is full */
#include "tests/scenario/scene.h"

#include <criterion/criterion.h>

TestSuite(full_table, .fini = scene_end);

#define LIMIT 4

/* Starts LIMIT nodes, and has two more in reserve. */
static struct cluster *full_cluster(void)
{
    struct gossip_config config = {0};

    gossip_config_defaults(&config);
    config.members_max = LIMIT;
    struct cluster *c = scene_new(&(struct cluster_options){.nodes = LIMIT + 2, .config = &config});
    for (size_t i = 0; i < LIMIT; i++)
        cluster_start(c, i);
    cr_assert_leq(cluster_wait_everywhere(c, all_alive(), 15000), 15000);
    cluster_run_for(c, 6000);
    return c;
}

static void assert_full_and_quiet(struct cluster *c, size_t newcomer)
{
    cluster_run_for(c, 40000);
    cr_assert_eq(cluster_status(c, 0).members, LIMIT);
    cr_assert_eq(cluster_status(c, newcomer).members, LIMIT);
    uint64_t compares = cluster_stats(c).compares;
    cluster_run_for(c, 10000);
    cr_assert_eq(cluster_stats(c).compares, compares, "the nodes forgot different members");
}

Test(full_table, newcomer_is_refused_until_a_member_is_gone)
{
    struct cluster *c = full_cluster();

    cluster_start(c, LIMIT);
    cluster_run_for(c, 8000);
    cr_assert_gt(cluster_status(c, 0).stats.drops[DROP_CLUSTER_FULL], 0);
    cr_assert_gt(cluster_status(c, LIMIT).stats.drops[DROP_JOIN_REFUSED], 0);
    cr_assert_eq(cluster_status(c, LIMIT).members, 1);
    cluster_crash(c, 3);
    assert_full_and_quiet(c, LIMIT);
    cr_assert_eq(cluster_status(c, LIMIT).members_alive, LIMIT);
}

Test(full_table, making_room_keeps_deletions_and_orphans)
{
    struct cluster *c = full_cluster();

    cr_assert_eq(cluster_register_ttl(c, 2, "deleted", 3600), RESULT_OK);
    cr_assert_eq(cluster_register_ttl(c, 2, "orphan", 3600), RESULT_OK);
    cluster_leave(c, 2);
    cluster_run_for(c, 3000);
    cr_assert_eq(cluster_deregister(c, 3, "deleted"), RESULT_OK);
    cluster_leave(c, 3);
    cluster_run_for(c, 3000);
    for (size_t node = LIMIT; node < LIMIT + 2; node++) {
        cluster_start(c, node);
        assert_full_and_quiet(c, node);
        cr_assert(cluster_holds_everywhere(c, peer_hidden("deleted")));
        cr_assert_eq(cluster_status(c, node).deletions_held, 1);
    }
    cr_assert_neq(cluster_heartbeat(c, LIMIT + 1, "deleted"), RESULT_OK);
    cr_assert_eq(cluster_heartbeat(c, LIMIT + 1, "orphan"), RESULT_OK);
}

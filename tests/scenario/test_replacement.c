// SPDX-License-Identifier: Apache-2.0
/* test_replacement.c - records and deletions last until they run out, and no longer, while the
 * nodes that signed them restart, leave and are forgotten */
#include "tests/scenario/scene.h"

#include <criterion/criterion.h>
#include <stdio.h>

TestSuite(replacement, .fini = scene_end);

#define KEEP_MS         UINT64_C(40000)
#define DELETIONS_LIMIT 20
#define HOUR_S          3600

/* Starts the first `running` nodes. They ask to be forgotten 5 s after they stop. */
static struct cluster *ephemeral_cluster(size_t running, size_t nodes)
{
    struct gossip_config config = {0};

    gossip_config_defaults(&config);
    config.forget_after_s = 5;
    config.delete_keep_min_ms = KEEP_MS;
    config.deletions_max = DELETIONS_LIMIT;
    config.orphan_grace_ms = 20000;
    struct cluster *c = scene_new(&(struct cluster_options){.nodes = nodes, .config = &config});
    for (size_t i = 0; i < running; i++)
        cluster_start(c, i);
    cr_assert_leq(cluster_wait_everywhere(c, all_alive(), 15000), 15000);
    return c;
}

static struct gossip_memory held_at(struct cluster *c, size_t node)
{
    struct gossip_memory memory;

    gossip_memory_now(cluster_core(c, node), &memory);
    return memory;
}

static void join_through(struct cluster *c, size_t node, size_t seed)
{
    cluster_start(c, node);
    cluster_set_seed(c, node, seed);
    cr_assert_leq(cluster_wait_at(c, node, converged(), 10000), 10000);
}

static void register_and_deregister(struct cluster *c, size_t node, const char *id, uint32_t ttl_s)
{
    cr_assert_eq(cluster_register_ttl(c, node, id, ttl_s), RESULT_OK);
    cr_assert_eq(cluster_deregister(c, node, id), RESULT_OK);
    cluster_run_for(c, 100);
}

/* Nodes compare members and logs for as long as their digests differ. */
static void assert_digests_agree(struct cluster *c)
{
    cluster_run_for(c, 60000);
    uint64_t compares = cluster_stats(c).compares;
    cluster_run_for(c, 20000);
    cr_assert_eq(cluster_stats(c).compares, compares);
}

/* Leaves a record of "web" that only another node's deletion can override. */
static void leave_orphan(struct cluster *c, size_t home)
{
    cr_assert_eq(cluster_register_ttl(c, home, "web", HOUR_S), RESULT_OK);
    cluster_run_for(c, 1000);
    cluster_leave(c, home);
    cluster_run_for(c, 3000);
}

Test(replacement, new_node_gets_the_deletion_of_a_forgotten_member)
{
    struct cluster *c = ephemeral_cluster(3, 4);

    leave_orphan(c, 2);
    cr_assert_eq(cluster_deregister(c, 1, "web"), RESULT_OK);
    cluster_leave(c, 1);
    cluster_run_for(c, 60000);
    join_through(c, 3, 0);
    cr_assert(cluster_holds_everywhere(c, peer_hidden("web")));
    cr_assert_eq(cluster_status(c, 3).members, 2, "forgotten members stay forgotten");
    assert_digests_agree(c);
}

Test(replacement, isolated_node_gets_a_deletion_whose_signer_has_left_crashed_or_restarted)
{
    enum { LEAVES, CRASHES, RESTARTS_OFTEN };

    for (int signer = LEAVES; signer <= RESTARTS_OFTEN; signer++) {
        struct cluster *c = ephemeral_cluster(6, 6);

        leave_orphan(c, 2);
        cluster_isolate(c, 3);
        cr_assert_eq(cluster_deregister(c, 1, "web"), RESULT_OK);
        cluster_run_for(c, 100);
        if (signer == LEAVES)
            cluster_leave(c, 1);
        if (signer == CRASHES)
            cluster_crash(c, 1);
        for (int i = 0; signer == RESTARTS_OFTEN && i <= LOGS_PER_HOME_KEPT; i++) {
            cluster_crash(c, 1);
            cluster_restart(c, 1, DISK_LATEST);
            cluster_run_for(c, 7000);
            register_and_deregister(c, 1, "job", 10);
        }
        cluster_run_for(c, 120000);
        cluster_heal(c);
        cr_assert_leq(cluster_wait_at(c, 3, peer_hidden("web"), 30000), 30000, "case %d", signer);
        assert_digests_agree(c);
    }
}

Test(replacement, side_that_forgot_a_member_gets_its_records)
{
    for (int crashes = 0; crashes <= 1; crashes++) {
        struct cluster *c = ephemeral_cluster(7, 7);

        cluster_cut(c, NODES(0, 1, 2), NODES(3, 4, 5, 6));
        cr_assert_eq(cluster_register_ttl(c, 6, "web", HOUR_S), RESULT_OK);
        cluster_run_for(c, 60000);
        cr_assert_eq(cluster_sees_member(c, 1, 6), MEMBER_FORGOTTEN);
        (crashes ? cluster_crash : cluster_leave)(c, 6);
        cluster_run_for(c, 30000);
        cluster_heal(c);
        cr_assert_leq(cluster_wait_everywhere(c, peer_visible("web"), 60000), 60000);
        cr_assert_eq(cluster_sees_member(c, 1, 6), MEMBER_FORGOTTEN);
        assert_digests_agree(c);
    }
}

/* No node but the signer, if it stays, lives for as long as the deletion is remembered. */
Test(replacement, constant_replacement_keeps_neither_deletions_nor_members)
{
    for (size_t signer = 0; signer <= 1; signer++) {
        struct cluster *c = ephemeral_cluster(2, 10);

        register_and_deregister(c, signer, "job", 10);
        for (size_t i = 2; i < 10; i++) {
            join_through(c, i, i - 1);
            cluster_leave(c, i - 1);
            cluster_run_for(c, KEEP_MS / 2);
            cr_assert(i != 2 || held_at(c, i).deletes == 1);
        }
        cr_assert_eq(held_at(c, 9).deletes, 0, "signer %zu", signer);
        cr_assert_eq(held_at(c, 9).members, 2, "signer %zu", signer);
    }
}

/* The last operations of a crashed node are in no HEAD, so nothing proves them once they expire. */
Test(replacement, new_node_agrees_on_a_log_whose_last_operations_have_run_out)
{
    struct cluster *c = ephemeral_cluster(4, 5);

    register_and_deregister(c, 1, "lasting", HOUR_S);
    cluster_run_for(c, 1000);
    register_and_deregister(c, 1, "brief", 10);
    cr_assert_eq(cluster_register_ttl(c, 1, "orphan", 10), RESULT_OK);
    cluster_run_for(c, 100);
    cluster_crash(c, 1);
    cluster_run_for(c, 3 * KEEP_MS);
    join_through(c, 4, 0);
    cr_assert_geq(held_at(c, 4).deletes, 1);
    assert_digests_agree(c);
}

Test(replacement, node_that_missed_a_departure_forgets_the_member_too)
{
    struct cluster *c = ephemeral_cluster(4, 4);

    cluster_isolate(c, 3);
    cluster_leave(c, 2);
    cluster_run_for(c, 30000);
    cluster_crash(c, 1);
    cluster_run_for(c, 60000);
    cluster_heal(c);
    cr_assert_leq(cluster_wait_everywhere(c, member_is(2, MEMBER_FORGOTTEN), 120000), 120000);
}

Test(replacement, one_deregistration_per_peer_remains)
{
    struct cluster *c = ephemeral_cluster(3, 3);

    for (size_t i = 0; i < 3; i++)
        register_and_deregister(c, i, "job", HOUR_S);
    cluster_run_for(c, 2 * KEEP_MS);
    cr_assert_eq(cluster_status(c, 1).deletions_held, 1);
    cluster_crash(c, 1);
    cluster_restart(c, 1, DISK_LATEST);
    cr_assert_leq(cluster_wait_at(c, 1, converged(), 10000), 10000);
    cr_assert_eq(cluster_status(c, 1).deletions_held, 1, "the saved copy and the log's are one");
}

Test(replacement, limit_of_deletions_rejects_only_unknown_peers)
{
    struct cluster *c = ephemeral_cluster(2, 2);
    struct gossip_registration unknown = cluster_registration("new", 60);
    struct gossip_registration known = cluster_registration("job-0", 60);
    char id[16];

    unknown.client = known.client = 1;
    cr_assert_eq(cluster_register(c, 0, "web"), RESULT_OK);
    for (int i = 0; i < DELETIONS_LIMIT; i++) {
        snprintf(id, sizeof id, "job-%d", i);
        register_and_deregister(c, 0, id, 10);
    }
    cr_assert_eq(cluster_register_as(c, 1, &unknown), RESULT_QUOTA_CLUSTER);
    cr_assert_str_eq(cluster_last_answer(c).field, "deletions");
    cr_assert_eq(cluster_deregister(c, 0, "web"), RESULT_OK);
    cr_assert_eq(cluster_status(c, 0).deletions_held, DELETIONS_LIMIT + 1);
    cr_assert_eq(cluster_register_as(c, 1, &known), RESULT_OK);
    cluster_run_for(c, 2 * KEEP_MS);
    cr_assert_eq(cluster_register_as(c, 1, &unknown), RESULT_OK);
}

Test(replacement, repeated_registration_counts_at_a_node_that_started_during_a_partition)
{
    for (size_t node = 0; node <= 3; node += 3) { /* the seed restarts, or a new node starts */
        struct cluster *c = ephemeral_cluster(3, 4);

        cluster_isolate(c, node);
        if (node == 0) {
            cluster_crash(c, node);
            cluster_restart(c, node, DISK_LATEST);
        } else {
            cluster_start(c, node);
        }
        cluster_run_for(c, 15000);
        cr_assert_eq(cluster_register(c, node, "web"), RESULT_OK);
        cluster_run_for(c, 100);
        register_and_deregister(c, 1, "web", 60);
        cr_assert_eq(cluster_register(c, node, "web"), RESULT_OK);
        cluster_heal(c);
        cr_assert_leq(cluster_wait_everywhere(c, peer_visible("web"), 40000), 40000, "n%zu", node);
    }
}

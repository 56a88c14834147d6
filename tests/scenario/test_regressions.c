// SPDX-License-Identifier: Apache-2.0
/* test_regressions.c - bugs that random simulations have found, each reproduced in a few steps */
#include "tests/scenario/scene.h"

#include <criterion/criterion.h>
#include <stdio.h>

TestSuite(regressions, .fini = scene_end);

/* While the seed node was cut off, a copy of it ran elsewhere with the same key and a later epoch.
 * So the others ignore the seed's old epoch. A seed contacts nobody on its own, so it would stay
 * alone forever if no member told it about the later epoch. */
Test(regressions, a_seed_whose_key_lived_on_elsewhere_is_told)
{
    struct cluster *c = scene_of(4, 1);

    cluster_cut(c, NODES(0), NODES(1, 2, 3));
    cluster_start_copy(c, 0, 3);
    cluster_run_for(c, 10000);
    cr_assert_eq(cluster_sees_member(c, 1, 0), MEMBER_ALIVE, "the copy");
    cluster_restart(c, 3, DISK_NONE);
    cluster_run_for(c, 30000);
    cluster_heal(c);
    cluster_run_for(c, 15000);
    cr_assert_not(cluster_is_running(c, 0), "its life was over, and nobody told it");
    cluster_restart(c, 0, DISK_LATEST);
    cr_assert(scene_settles(c, 15000));
}

static size_t count_members(struct cluster *c, size_t node, enum member_state state)
{
    struct gossip *core = cluster_core(c, node);
    struct gossip_member_info member;
    size_t count = 0;

    for (size_t i = 0; i < gossip_member_count(core); i++)
        count += gossip_member_at(core, i, &member) && member.state == state;
    return count;
}

/* In a cluster of two, one accusation is enough to declare a death. Nodes that join later count
 * three members, so they would require two accusations. They must accept the old death, or they
 * would compare member lists with the others forever. */
Test(regressions, whoever_died_in_a_smaller_cluster_is_dead_to_those_who_came_later)
{
    struct cluster *c = scene_of(2, 1);

    cluster_crash(c, 1);
    cluster_run_for(c, 20000);
    cr_assert_eq(count_members(c, 0, MEMBER_DEAD), 1);
    cluster_restart(c, 1, DISK_NONE);
    cluster_run_for(c, 20000);
    for (size_t node = 0; node < 2; node++) {
        cr_assert_eq(count_members(c, node, MEMBER_ALIVE), 2);
        cr_assert_eq(count_members(c, node, MEMBER_DEAD), 1, "n%zu", node);
    }
}

/* A container without a disk is a new member after each restart. Its former identities still count
 * as members. They must be declared dead, although only two nodes are left to accuse them. */
Test(regressions, a_node_that_keeps_no_disk_may_restart_often)
{
    struct cluster *c = scene_of(2, 1);

    for (size_t gone = 1; gone <= 5; gone++) {
        cluster_crash(c, 1);
        cluster_run_for(c, 20000);
        cluster_restart(c, 1, DISK_NONE);
        cluster_run_for(c, 40000);
        for (size_t node = 0; node < 2; node++) {
            cr_assert_eq(count_members(c, node, MEMBER_ALIVE), 2);
            cr_assert_eq(count_members(c, node, MEMBER_DEAD), gone, "n%zu", node);
        }
    }
}

/* If a node's copy of a log is wrong, the node fetches it again, alternating between the log's home
 * node and another one. In a cluster of two there is no other node, so it must always ask the
 * home. */
Test(regressions, of_two_nodes_each_repairs_from_the_other)
{
    struct gossip_config config;
    const size_t home = 0;
    char id[16];

    gossip_config_defaults(&config);
    config.orphan_grace_ms = 5000;
    for (uint64_t seed = 1; seed <= scene_seeds(8); seed++) {
        struct cluster *c = scene_boot(
            &(struct cluster_options){.nodes = 2, .seed = seed, .loss = 0.02, .config = &config});

        for (size_t i = 0; i < 12; i++) {
            snprintf(id, sizeof(id), "peer-%zu", i);
            cr_assert_eq(cluster_register_ttl(c, 0, id, 12), RESULT_OK);
            cluster_client_start(c, id, 4000, &home, 1, false);
        }
        for (int i = 0; i < 3; i++) {
            cluster_isolate(c, 1);
            cluster_run_for(c, 30000);
            cluster_heal(c);
            /* Keep changing the log, so that an attempt to repair the copy may fail and be
             * repeated. */
            for (int k = 0; k < 400; k++) {
                cluster_ask_register(c, 0, k % 2 == 0 ? "even" : "odd", 10 + (uint32_t)k);
                cluster_run_for(c, 37);
            }
            cr_assert_leq(cluster_wait_everywhere(c, settled(), 60000), 60000, "seed %lu",
                          (unsigned long)seed);
        }
    }
}

/* Copies of two nodes ran elsewhere with the same keys and later epochs, so the other members
 * ignore the two originals. These can still reach each other, so neither considers itself cut off.
 * They must soon notice that no seed answers. */
Test(regressions, two_whose_keys_lived_on_elsewhere_ask_soon)
{
    struct cluster *c = scene_of(26, 1);

    cluster_cut(c, NODES(1, 2), NODES(0));
    cluster_cut(c, NODES(1, 2), NODES_RANGE(3, 26));
    cluster_start_copy(c, 1, 24);
    cluster_start_copy(c, 2, 25);
    cluster_run_for(c, 4000);
    cluster_restart(c, 24, DISK_NONE);
    cluster_restart(c, 25, DISK_NONE);
    cluster_run_for(c, 1000);
    cluster_heal(c);
    cr_assert_leq(cluster_wait_everywhere(c, all_alive(), 30000), 30000);
}

/* A process that was paused sends a probe before it reads the packets that have arrived in the
 * meantime. The missing answer must not count as a lost packet, or the node would need 25 s longer
 * to return after the next pause. */
Test(regressions, whoever_is_stopped_again_is_back_at_once)
{
    const size_t stopped = 23;
    struct cluster *c = scene_of(24, 1);

    for (int i = 0; i < 6; i++) {
        cluster_pause(c, stopped);
        cr_assert_leq(cluster_wait_at(c, 0, member_is(stopped, MEMBER_DEAD), 20000), 20000);
        cluster_run_for(c, 1000);
        cluster_resume(c, stopped);
        cr_assert_leq(cluster_wait_everywhere(c, all_alive(), 1500), 1500, "stop %d", i);
        cluster_run_for(c, 3000);
    }
}

/* NATs give several nodes new ports, while their old ones still work. Nodes then ask each other
 * whether they have moved. The answers are larger than the questions, but must be sent anyway, or a
 * node that was declared dead in the meantime could never return. */
Test(regressions, two_that_a_nat_moved_hear_each_other)
{
    const size_t dead = 10;
    struct cluster *c = scene_of(11, 1);

    for (size_t i = 1; i < 11; i++)
        cluster_rebind_late(c, i, 3600000);
    cluster_isolate(c, dead);
    cluster_run_for(c, 40000);
    cr_assert_eq(cluster_sees_member(c, 0, dead), MEMBER_DEAD);
    cluster_heal(c);
    cr_assert_leq(cluster_wait_everywhere(c, all_alive(), 5000), 5000);
}

/* A home node deleted a peer, told some of the others, and died. A node that returns later must get
 * the deletion, although that log is no longer compared. */
Test(regressions, deletion_by_a_dead_node_reaches_a_returning_home)
{
    const size_t home = 2, dies = 1;
    const uint32_t ttl_s = 20;
    struct cluster *c = scene_of(5, 1);

    cr_assert_eq(cluster_register_ttl(c, home, "printer", ttl_s), RESULT_OK);
    cluster_client_start(c, "printer", 5000, &home, 1, false);
    cluster_run_for(c, 1000);
    cluster_isolate(c, home);
    cr_assert_eq(cluster_register_ttl(c, dies, "printer", ttl_s), RESULT_OK);
    cr_assert_eq(cluster_deregister(c, dies, "printer"), RESULT_OK);
    cluster_crash(c, dies);
    cluster_run_for(c, 2 * ORPHAN_GRACE_MS);
    cr_assert(cluster_sees_peer(c, home, "printer"));
    cluster_heal(c);
    cr_assert_leq(cluster_wait_everywhere(c, peer_hidden("printer"), 15000), 15000);
    cluster_run_for(c, 120000);
    cr_assert_eq(cluster_peer_ups(c, 0, "printer"), 1U);
}

/* A node that was declared dead keeps probing, to find out whether others receive its packets. With
 * a high latency, it must limit the number of unanswered probes, or it could never return. */
Test(regressions, the_dead_come_back_where_answers_take_long)
{
    const size_t dead = 11;

    for (uint64_t seed = 1; seed <= scene_seeds(6); seed++) {
        struct cluster *c =
            scene_boot(&(struct cluster_options){.nodes = 12, .seed = seed, .latency_ms = 400});

        cluster_set_node_loss(c, dead, 0.95, 0);
        cr_assert_leq(cluster_wait_at(c, 0, member_is(dead, MEMBER_DEAD), 120000), 120000);
        cluster_run_for(c, 30000);
        cluster_set_node_loss(c, dead, 0, 0);
        cr_assert_leq(cluster_wait_at(c, 0, member_is(dead, MEMBER_ALIVE), 12000), 12000);
    }
}

/* A home node with an old disk and a clock that is years behind starts an epoch that it has used
 * before. Only a node that was cut off still has that epoch's log, with a higher version. The home
 * must then start a new epoch. */
Test(regressions, an_epoch_that_was_lived_before_is_left)
{
    const size_t home = 3, witness = 1;
    const int64_t years_ms = INT64_C(-10) * 365 * 24 * 3600 * 1000;
    struct cluster *c = scene_boot(&(struct cluster_options){.nodes = 4, .seeds = 2});
    char id[16];

    cluster_set_clock(c, home, years_ms);
    cluster_copy_disk(c, home);
    cluster_cut(c, NODES(0, 2), NODES(1, 3));
    cluster_restart(c, home, DISK_LATEST);
    cr_assert_leq(cluster_wait_at(c, witness, member_is(home, MEMBER_ALIVE), 30000), 30000);
    cluster_run_for(c, 10000);
    uint64_t epoch = cluster_epoch(c, home);
    for (size_t i = 0; i < 12; i++) {
        snprintf(id, sizeof(id), "peer-%zu", i);
        cr_assert_eq(cluster_register(c, home, id), RESULT_OK);
    }
    cluster_run_for(c, 2000);
    cluster_crash(c, home);
    cluster_heal(c);
    cluster_isolate(c, witness);
    cluster_restart(c, home, DISK_OLD);
    cluster_run_for(c, 10000);
    cr_assert_eq(cluster_epoch(c, home), epoch, "a test that cannot fail");
    cluster_heal(c);
    cr_assert(scene_settles(c, 30000));
    cr_assert_gt(cluster_epoch(c, home), epoch);
}

/* Two nodes have new addresses, and each probes the other at the old one. A third node can reach
 * both. It must tell them the new addresses before it dies, or each would declare the other
 * dead. */
Test(regressions, two_that_moved_are_told_where_the_other_is)
{
    struct cluster *c = scene_of(3, 1);

    cluster_rebind(c, 1);
    cluster_rebind(c, 2);
    cluster_run_for(c, 20000);
    cluster_crash(c, 0);
    cluster_run_for(c, 30000);
    cr_assert_eq(cluster_sees_member(c, 1, 0), MEMBER_DEAD);
    cr_assert_eq(cluster_sees_member(c, 1, 2), MEMBER_ALIVE);
    cr_assert_eq(cluster_sees_member(c, 2, 1), MEMBER_ALIVE);
}

/* Several nodes moved while another one was considered dead. That node must learn their new
 * addresses, because only their answers prove that its packets arrive again. */
Test(regressions, the_dead_are_told_where_those_are_who_moved)
{
    const size_t dead = 13;

    for (uint64_t seed = 5; seed <= 7; seed++) {
        struct cluster *c = scene_of(14, seed);

        cluster_set_node_loss(c, dead, 0.95, 0);
        cluster_run_for(c, 60000);
        cr_assert_eq(cluster_sees_member(c, 0, dead), MEMBER_DEAD);
        cluster_set_node_loss(c, dead, 0, 0);
        for (size_t node = 7; node <= dead; node++)
            cluster_rebind(c, node);
        cr_assert_leq(cluster_wait_everywhere(c, all_alive(), 40000), 40000);
    }
}

Test(regressions, hours_of_probes_do_not_delay_the_next_restart)
{
    struct cluster *c = scene_of(2, 1);

    cluster_run_for(c, UINT64_C(6) * 3600000);
    cluster_restart(c, 1, DISK_LATEST);
    cr_assert_leq(cluster_wait_at(c, 1, converged(), 1000), 1000);
}

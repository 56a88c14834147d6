// SPDX-License-Identifier: Apache-2.0
/* test_forgotten.c - nodes that return with an old clock, without a disk, or after the others have
 * forgotten them */
#include "tests/scenario/scene.h"

#include <criterion/criterion.h>
#include <inttypes.h>

TestSuite(forgotten, .fini = scene_end);

#define HOUR_MS INT64_C(3600000)

/* After a restart with its clock set back, the seed node uses an old epoch. Members ignore packets
 * from old epochs, but one of them must tell the seed about its later epoch. */
Test(forgotten, a_lone_seed_whose_clock_went_back_is_told_of_its_later_life)
{
    struct cluster *c = scene_of(4, 11);
    uint64_t before = cluster_epoch(c, 0);
    cluster_crash(c, 0);
    cluster_set_clock(c, 0, -HOUR_MS);
    cluster_restart(c, 0, DISK_KEY_ONLY);
    cr_assert_lt(cluster_epoch(c, 0), before);
    cr_assert(scene_settles(c, 30000));
    cr_assert_gt(cluster_core(c, 0) != NULL ? cluster_status(c, 0).epoch : 0, before);
}

/* A node is cut off while all others restart and forget it. An isolated node declares nobody dead,
 * so it must contact a seed again although it still believes the seed to be alive. */
static void cut_off_while_the_others_begin_anew(int64_t skew_ms)
{
    struct cluster *c = scene_of(4, 12);

    cluster_isolate(c, 3);
    cluster_run_for(c, 10000);
    cr_assert(cluster_status(c, 3).cut_off);
    for (size_t i = 0; i < 3; i++)
        cluster_crash(c, i);
    for (size_t i = 0; i < 3; i++) {
        cluster_set_clock(c, i, skew_ms);
        cluster_restart(c, i, DISK_KEY_ONLY);
    }
    cluster_run_for(c, 10000);
    cluster_heal(c);
    cr_assert(scene_settles(c, 30000));
}

Test(forgotten, whoever_was_cut_off_while_all_others_forgot_it_comes_back)
{
    cut_off_while_the_others_begin_anew(0);
}

Test(forgotten, whoever_was_cut_off_comes_back_to_others_whose_clocks_went_back)
{
    cut_off_while_the_others_begin_anew(-HOUR_MS);
}

/* --- A node removed by an administrator --- */

static void dismiss(struct cluster *c, size_t node, uint64_t tag, uint64_t epoch)
{
    cr_assert(gossip_forget(cluster_core(c, node), cluster_time(c, node), tag, epoch));
    cluster_drain(c, node);
    cr_assert_eq(cluster_sees_member(c, node, 4), MEMBER_FORGOTTEN);
}

static size_t members_held(struct cluster *c, size_t node)
{
    struct gossip_memory memory;

    gossip_memory_now(cluster_core(c, node), &memory);
    return memory.members;
}

/* Node 4, where peers "a" and "b" were registered, left the cluster, and an administrator then
 * removed it. Node 5 is its replacement. */
static struct cluster *one_is_replaced(void)
{
    struct cluster *c = scene_new(&(struct cluster_options){.nodes = 6});

    for (size_t i = 0; i < 5; i++)
        cluster_start(c, i);
    cr_assert_leq(cluster_wait_everywhere(c, all_alive(), 15000), 15000);
    cr_assert_eq(cluster_register_ttl(c, 4, "a", 600), RESULT_OK);
    cr_assert_eq(cluster_register_ttl(c, 4, "b", 600), RESULT_OK);
    cluster_run_for(c, 2000);
    uint64_t tag = cluster_tag(c, 4), epoch = cluster_epoch(c, 4);
    cluster_leave(c, 4);
    cluster_run_for(c, 3000);
    for (size_t i = 0; i < 4; i++)
        dismiss(c, i, tag, epoch);
    cluster_run_for(c, 10000);
    cluster_start(c, 5);
    cr_assert_leq(cluster_wait_at(c, 5, converged(), 10000), 10000);
    cr_assert_eq(cluster_sees_member(c, 5, 4), MEMBER_FORGOTTEN);
    return c;
}

Test(forgotten, peers_of_a_dismissed_node_find_another_home)
{
    struct cluster *c = one_is_replaced();

    cr_assert(cluster_holds_everywhere(c, peer_visible("a")));
    cr_assert_eq(cluster_heartbeat(c, 5, "b"), RESULT_OK);
    cr_assert_leq(cluster_wait_everywhere(c, peer_home("b", 5), 1000), 1000);
    cluster_run_for(c, 330000);
    cr_assert(cluster_holds_everywhere(c, peer_hidden("a")), "its grace is over");
    cr_assert(cluster_holds_everywhere(c, peer_visible("b")));
    cr_assert_eq(cluster_heartbeat(c, 2, "a"), RESULT_OK, "its ttl is not");
    cr_assert_leq(cluster_wait_everywhere(c, peer_home("a", 2), 1000), 1000);
}

Test(forgotten, a_dismissed_node_leaves_nothing_to_compare_and_goes_with_its_peers)
{
    struct cluster *c = one_is_replaced();

    cluster_run_for(c, 30000);
    uint64_t compares = cluster_stats(c).compares;
    cluster_run_for(c, 60000);
    cr_assert_eq(cluster_stats(c).compares, compares, "all agree");
    cluster_run_for(c, 600000);
    for (size_t i = 0; i < 6; i++)
        if (i != 4)
            cr_assert_eq(members_held(c, i), 5, "n%zu", i);
    cluster_restart(c, 4, DISK_LATEST);
    cr_assert_leq(cluster_wait_everywhere(c, all_alive(), 15000), 15000, "if it comes back");
}

/* --- Nodes that learn of a removed node later --- */

/* Starts nodes 0 to 4 of 8. Node 4 has the peer "a". */
static struct cluster *five_with_a_peer(struct cluster_options options)
{
    options.nodes = 8;
    struct cluster *c = scene_new(&options);

    for (size_t i = 0; i < 5; i++)
        cluster_start(c, i);
    cr_assert_leq(cluster_wait_everywhere(c, all_alive(), 15000), 15000);
    cr_assert_eq(cluster_register_ttl(c, 4, "a", 600), RESULT_OK);
    cluster_run_for(c, 2000);
    return c;
}

static void dismiss_when_gone(struct cluster *c, size_t node, enum member_state state)
{
    cr_assert_leq(cluster_wait_at(c, node, member_is(4, state), 60000), 60000);
    dismiss(c, node, cluster_tag(c, 4), cluster_epoch(c, 4));
}

/* The order to forget a node is a record in another log, so it can arrive at any point of the first
 * sync. */
Test(forgotten, an_order_during_the_first_sync_loses_no_peers)
{
    for (uint64_t delay_ms = 0; delay_ms <= 10; delay_ms++) {
        struct cluster *c = five_with_a_peer((struct cluster_options){0});

        cluster_leave(c, 4);
        cr_assert_leq(cluster_wait_everywhere(c, member_is(4, MEMBER_LEFT), 1000), 1000);
        cluster_start(c, 5);
        cr_assert_leq(cluster_wait_at(c, 5, member_is(4, MEMBER_LEFT), 1000), 1000);
        cluster_run_for(c, delay_ms);
        dismiss_when_gone(c, 5, MEMBER_LEFT);
        cr_assert_leq(cluster_wait_at(c, 5, converged(), 10000), 10000);
        cr_assert(cluster_sees_peer(c, 5, "a"), "seed %" PRIu64 ", order after %" PRIu64 " ms",
                  cluster_seed(c), delay_ms);
    }
}

Test(forgotten, an_order_during_a_pull_loses_no_peers)
{
    struct cluster *c = five_with_a_peer((struct cluster_options){.latency_ms = 10});

    cr_assert_eq(cluster_deregister(c, 4, "a"), RESULT_OK);
    cluster_run_for(c, 2000);
    cluster_isolate(c, 3);
    cr_assert_eq(cluster_register_ttl(c, 4, "b", 600), RESULT_OK);
    cluster_run_for(c, 2000);
    cluster_heal(c);
    cluster_cut_one_way(c, NODES(3), NODES(0, 1, 2, 4));
    cluster_leave(c, 4);
    cr_assert_leq(cluster_wait_everywhere(c, member_is(4, MEMBER_LEFT), 10000), 10000);
    cluster_run_for(c, 60000);
    uint64_t pulls = cluster_stats(c).pulls;
    cluster_heal(c);
    for (size_t ms = 0; ms < 30000 && cluster_stats(c).pulls == pulls; ms++)
        cluster_run_for(c, 1);
    cr_assert(!cluster_sees_peer(c, 3, "b"), "seed %" PRIu64, cluster_seed(c));
    dismiss(c, 3, cluster_tag(c, 4), cluster_epoch(c, 4));
    cr_assert_leq(cluster_wait_at(c, 3, peer_visible("b"), 1000), 1000);
}

Test(forgotten, a_node_without_peers_that_is_dismissed_during_the_first_sync_is_dropped_later)
{
    struct cluster *c = five_with_a_peer((struct cluster_options){0});

    cr_assert_eq(cluster_deregister(c, 4, "a"), RESULT_OK);
    cluster_leave(c, 4);
    cluster_run_for(c, 3000);
    cluster_start(c, 5);
    dismiss_when_gone(c, 5, MEMBER_LEFT);
    cluster_run_for(c, DELETE_KEEP_MIN_MS * 5 / 4);
    cr_assert_eq(members_held(c, 5), 5, "seed %" PRIu64, cluster_seed(c));
}

/* A node without seeds does not fetch the member list. It learns of members by comparing tables,
 * which exclude removed members. */
Test(forgotten, a_replaced_first_node_gets_the_peers_of_a_dismissed_node)
{
    struct cluster *c = five_with_a_peer((struct cluster_options){0});

    cluster_leave(c, 4);
    for (size_t i = 0; i < 4; i++)
        dismiss_when_gone(c, i, MEMBER_LEFT);
    cluster_crash(c, 0);
    cluster_restart(c, 0, DISK_KEY_ONLY);
    cr_assert_leq(cluster_wait_everywhere(c, all_alive(), 30000), 30000);
    cr_assert_leq(cluster_wait_at(c, 0, peer_visible("a"), 3000), 3000);
    cr_assert_eq(cluster_heartbeat(c, 0, "never"), RESULT_UNKNOWN_PEER);
}

/* Crashes node 4 while only two other nodes run, so that two accusers prove its death. A node
 * that joins later needs three. The seed is fixed, because two are enough if the order of the tags
 * puts node 4 on an earlier page of the member list than the others. */
static struct cluster *one_dies_in_a_smaller_cluster(const struct gossip_config *config)
{
    struct cluster *c = five_with_a_peer((struct cluster_options){
        .config = config, .hides_refusals = true, .seed = 1, .has_final_seed = true});

    cluster_leave(c, 3);
    cluster_leave(c, 2);
    cluster_run_for(c, 3000);
    cluster_crash(c, 4);
    cr_assert_leq(cluster_wait_everywhere(c, member_is(4, MEMBER_DEAD), 30000), 30000);
    cluster_restart(c, 2, DISK_LATEST);
    cr_assert_leq(cluster_wait_everywhere(c, member_is(4, MEMBER_DEAD), 30000), 30000);
    return c;
}

Test(forgotten, a_dismissed_node_whose_death_is_unproven_does_not_return_as_alive)
{
    struct cluster *c = one_dies_in_a_smaller_cluster(NULL);

    cluster_start(c, 5);
    dismiss_when_gone(c, 5, MEMBER_UNREACHABLE);
    for (size_t i = 0; i < 3; i++)
        dismiss_when_gone(c, i, MEMBER_DEAD);
    cluster_run_for(c, 1000);
    cluster_start(c, 6);
    cluster_set_seed(c, 6, 5);
    cr_assert_leq(cluster_wait_at(c, 6, converged(), 10000), 10000);
    cr_assert_eq(cluster_sees_member(c, 6, 4), MEMBER_FORGOTTEN, "seed %" PRIu64, cluster_seed(c));
    cr_assert(cluster_sees_peer(c, 6, "a"));
    cr_assert_eq(cluster_heartbeat(c, 6, "never"), RESULT_UNKNOWN_PEER);
}

Test(forgotten, a_joiner_applies_forget_after_although_the_quorum_has_grown)
{
    struct gossip_config config = {0};

    gossip_config_defaults(&config);
    config.forget_after_s = 60;
    struct cluster *c = one_dies_in_a_smaller_cluster(&config);
    cluster_run_for(c, 55000);
    cluster_start(c, 5);
    cr_assert_leq(cluster_wait_at(c, 5, member_is(4, MEMBER_UNREACHABLE), 1000), 1000);
    cr_assert_leq(cluster_wait_at(c, 5, member_is(4, MEMBER_FORGOTTEN), 20000), 20000);
    cr_assert(cluster_sees_peer(c, 5, "a"));
}

/* --- A life that others have forgotten --- */

/* The other members have forgotten this node. They do not probe it, and ignore ALIVE messages with
 * its old epoch, even from the node itself. Once the partition heals, it must rejoin anyway. */
Test(forgotten, a_partition_longer_than_memory_heals)
{
    struct gossip_config config = {0};
    struct cluster *c;

    gossip_config_defaults(&config);
    config.old_member_forget_ms = 60000;
    c = scene_boot(&(struct cluster_options){.nodes = 6, .seed = 15, .config = &config});
    cluster_isolate(c, 5);
    cluster_run_for(c, 120000);
    cr_assert_eq(cluster_sees_member(c, 0, 5), MEMBER_FORGOTTEN);
    cluster_heal(c);
    cr_assert(scene_settles(c, 30000));
}

/* After a long partition, each side has forgotten the other one, and all nodes still use the same
 * epochs. The two sides must find each other again. A side of fewer than three nodes cannot declare
 * anybody dead, so it first marks the others as unreachable. */
Test(forgotten, two_sides_that_forgot_each_other_meet)
{
    struct gossip_config config = {0};

    gossip_config_defaults(&config);
    config.old_member_forget_ms = 60000;
    for (size_t first = 2; first <= 4; first++) {
        for (uint64_t seed = 1; seed <= scene_seeds(5); seed++) {
            struct cluster *c =
                scene_boot(&(struct cluster_options){.nodes = 6, .seed = seed, .config = &config});

            for (size_t i = 0; i < first; i++)
                for (size_t k = first; k < 6; k++)
                    cluster_cut(c, NODES(i), NODES(k));
            cluster_run_for(c, 180000);
            cr_assert_eq(cluster_sees_member(c, 5, 1), MEMBER_FORGOTTEN);
            cr_assert_eq(cluster_sees_member(c, 1, 5), MEMBER_FORGOTTEN);
            cluster_heal(c);
            cr_assert_leq(cluster_wait_everywhere(c, settled(), 60000), 60000,
                          "seed %" PRIu64 ", %zu and %zu", seed, first, 6 - first);
            cr_assert(cluster_check_settled(c));
        }
    }
}

Test(forgotten, a_forgotten_node_whose_clock_went_back_is_let_in)
{
    struct gossip_config config = {0};
    struct cluster *c;

    gossip_config_defaults(&config);
    config.old_member_forget_ms = 60000;
    c = scene_boot(&(struct cluster_options){.nodes = 4, .seed = 16, .config = &config});
    cluster_crash(c, 3);
    cluster_run_for(c, 120000);
    cr_assert_eq(cluster_sees_member(c, 0, 3), MEMBER_FORGOTTEN);
    cluster_set_clock(c, 3, -HOUR_MS);
    cluster_restart(c, 3, DISK_KEY_ONLY);
    cr_assert(scene_settles(c, 15000));
}

/* --- An epoch used twice --- */

/* Restarts a node without its disk and with its clock set back, so that it reuses an old epoch. */
static void begin_the_same_epoch_again(struct cluster *c, size_t node)
{
    uint64_t epoch = cluster_epoch(c, node);

    cluster_crash(c, node);
    cluster_set_clock(c, node, -(int64_t)(cluster_now_us(c) / 1000));
    cluster_restart(c, node, DISK_KEY_ONLY);
    cr_assert_eq(cluster_epoch(c, node), epoch);
}

/* A restarted node reuses an epoch. Its ALIVE message equals the old one byte for byte, but its new
 * records would contradict the old ones. The seed must notice this, and the node must start a new
 * epoch. */
Test(forgotten, an_epoch_used_twice_is_noticed_by_the_seed)
{
    struct cluster *c = scene_of(3, 13);
    uint64_t before = cluster_epoch(c, 2);
    cr_assert_eq(cluster_register(c, 2, "before"), RESULT_OK);
    cluster_run_for(c, 2000);
    begin_the_same_epoch_again(c, 2);
    cr_assert_leq(cluster_wait_at(c, 2, all_alive(), 10000), 10000);
    cr_assert_gt(cluster_status(c, 2).epoch, before);
    cr_assert_eq(cluster_register(c, 2, "after"), RESULT_OK);
    cr_assert(scene_settles(c, 15000));
}

/* A restarted node reuses an epoch while the members that know its old log are cut off. Once they
 * are back, they see two different HEADs (signed summaries) for the same version of the log. The
 * node must then start a new epoch. */
Test(forgotten, an_epoch_used_twice_ends_when_two_heads_meet)
{
    struct cluster *c = scene_of(4, 14);
    uint64_t before = cluster_epoch(c, 2);
    cr_assert_eq(cluster_register(c, 2, "before"), RESULT_OK);
    cluster_run_for(c, 2000);
    cluster_cut(c, NODES(1, 3), NODES(0, 2));
    cluster_crash(c, 0);
    begin_the_same_epoch_again(c, 2);
    cluster_restart(c, 0, DISK_KEY_ONLY);
    cr_assert_leq(cluster_wait_at(c, 2, member_is(0, MEMBER_ALIVE), 15000), 15000);
    cluster_run_for(c, 6000);
    cr_assert_eq(cluster_status(c, 2).epoch, before);
    cr_assert_eq(cluster_register(c, 2, "after"), RESULT_OK);
    cluster_run_for(c, 2000);
    cluster_heal(c);
    cr_assert_leq(cluster_wait_everywhere(c, all_alive(), 40000), 40000);
    cr_assert_leq(cluster_wait_everywhere(c, logs_proved(), 5000), 5000);
    cr_assert_leq(cluster_wait_everywhere(c, peer_visible("after"), 1000), 1000);
    cr_assert_gt(cluster_status(c, 2).epoch, before);
    /* Peers from before the restart have no home node anymore. They disappear when their grace
     * period ends. */
    cr_assert(scene_settles(c, 160000));
}

// SPDX-License-Identifier: Apache-2.0
/* test_readmission.c - a member that was declared dead returns as soon as others receive its
 * packets again, but not earlier
 *
 * A "turn" is a change of a member from alive to gone or back, as seen by one other node. */
#include "tests/scenario/scene.h"

#include <criterion/criterion.h>
#include <stdio.h>

TestSuite(readmission, .fini = scene_end);

#define MANY                64
#define BAD                 (MANY - 1)
#define HARDLY_HEARD_WORLDS 100

static uint64_t turns_before[MANY][MANY];

/* Starts a cluster. Remembers how often members have died or returned so far, so that turns() does
 * not count what happens during startup. */
static struct cluster *booted(size_t nodes, uint64_t seed, enum gossip_detector detector)
{
    struct cluster *c =
        scene_boot(&(struct cluster_options){.nodes = nodes, .seed = seed, .detector = detector});

    for (size_t i = 0; i < nodes; i++)
        for (size_t k = 0; k < nodes; k++)
            turns_before[i][k] = cluster_member_turns(c, i, k);
    return c;
}

static uint64_t turns(const struct cluster *c, size_t node, size_t member)
{
    return cluster_member_turns(c, node, member) - turns_before[node][member];
}

/* Returns how many times the member changed between alive and gone, as the median over all other
 * nodes. */
static double turns_median(const struct cluster *c, size_t member)
{
    double each[MANY];
    size_t count = 0;

    for (size_t i = 0; i < cluster_nodes(c); i++)
        if (i != member)
            each[count++] = (double)turns(c, i, member);
    return percentile(each, count, 50);
}

/* The highest number of turns (changes between alive and gone) that any healthy node has
 * counted. */
struct turns {
    uint64_t of_bad, of_well; /* highest counts for a faulty and for a healthy member */
};

static struct turns turns_most(const struct cluster *c, size_t first_bad)
{
    struct turns most = {0, 0};

    for (size_t i = 0; i < first_bad; i++)
        for (size_t k = 0; k < cluster_nodes(c); k++) {
            uint64_t *which = k >= first_bad ? &most.of_bad : &most.of_well;

            if (i != k && turns(c, i, k) > *which)
                *which = turns(c, i, k);
        }
    return most;
}

/* Returns how many nodes consider the member dead. */
static size_t dead_at(const struct cluster *c, size_t member)
{
    size_t count = 0;

    for (size_t i = 0; i < cluster_nodes(c); i++)
        count += i != member && cluster_sees_member(c, i, member) == MEMBER_DEAD;
    return count;
}

static void healthy_are_well(struct cluster *c, size_t bad)
{
    for (size_t i = 0; i < cluster_nodes(c); i++)
        if (i != bad)
            for (size_t k = 0; k < cluster_nodes(c); k++)
                cr_assert(k == bad || i == k || cluster_sees_member(c, k, i) != MEMBER_DEAD,
                          "n%zu is dead at n%zu", i, k);
}

/* --- Members that nobody hears --- */

static void bad_dies_once(double loss, uint64_t seed)
{
    struct cluster *c = booted(MANY, seed, DETECTOR_AURORA);

    cluster_set_node_loss(c, BAD, loss, 0);
    cluster_run_for(c, 400000);
    struct turns most = turns_most(c, BAD);
    printf("%2.0f %% of what it sends lost, seed %lu: %lu turns at most, dead at %zu of %d\n",
           loss * 100, (unsigned long)seed, (unsigned long)most.of_bad, dead_at(c, BAD), MANY - 1);
    cr_assert_leq(most.of_bad, 2, "at any node");
    cr_assert_eq(most.of_well, 0);
    cr_assert_eq(dead_at(c, BAD), MANY - 1, "and everybody agrees");
    healthy_are_well(c, BAD);
}

Test(readmission, whoever_is_hardly_heard_dies_once_and_stays_dead)
{
    for (uint64_t seed = 1; seed <= scene_seeds(4); seed++) {
        bad_dies_once(0.8, seed);
        bad_dies_once(0.9, seed);
    }
}

/* Six members lose 80 % of the packets that they send. Returns true if all nodes declare each of
 * them dead once, and for good. */
static bool hardly_heard_die_once(uint64_t seed)
{
    const size_t first_bad = MANY - 6;
    struct cluster *c = booted(MANY, seed, DETECTOR_AURORA);

    cr_assert_eq(cluster_register_ttl(c, 0, "well", 3600), RESULT_OK);
    cr_assert_eq(cluster_register_ttl(c, BAD, "bad", 240), RESULT_OK);
    cluster_run_for(c, 1000);
    for (size_t i = first_bad; i < MANY; i++)
        cluster_set_node_loss(c, i, 0.8, 0);
    cluster_run_for(c, 200000);
    struct turns most = turns_most(c, first_bad);
    cr_assert_geq(most.of_bad, 1, "a test that cannot fail");
    cr_assert_leq(most.of_bad, 3, "seed %lu", (unsigned long)seed);
    cr_assert_eq(most.of_well, 0);
    bool is_hidden = true;
    for (size_t i = 0; i < first_bad; i++) {
        cr_assert(cluster_sees_peer(c, i, "well"));
        cr_assert_eq(cluster_peer_ups(c, i, "well"), 1, "never hidden");
        is_hidden &= !cluster_sees_peer(c, i, "bad") && cluster_peer_ups(c, i, "bad") == 1;
    }
    return most.of_bad <= 2 && is_hidden;
}

/* About 4 % of the simulations end differently. In most of them, a refutation arrives together with
 * the last accusation, so the member is dead, alive and dead again. More rarely, a node still
 * receives some of the member's packets, and ignores one of the accusers because it considers that
 * accuser dead as well. */
Test(readmission, six_that_are_hardly_heard_hardly_ever_turn_more_than_twice_and_nobody_else_does)
{
    size_t others = 0, worlds = scene_seeds(HARDLY_HEARD_WORLDS);

    for (uint64_t seed = 1; seed <= worlds; seed++)
        others += !hardly_heard_die_once(seed);
    printf("six of %d hardly heard, %zu worlds: not dead once and for good in %zu\n", MANY, worlds,
           others);
    cr_assert_leq(others, worlds / 10);
}

Test(readmission, whoever_is_heard_every_other_time_is_kept)
{
    for (uint64_t seed = 1; seed <= scene_seeds(4); seed++) {
        struct cluster *c = booted(MANY, seed, DETECTOR_AURORA);

        cluster_set_node_loss(c, BAD, 0.5, 0);
        cluster_run_for(c, 400000);
        cr_assert_eq(turns_median(c, BAD), 0);
        cr_assert_gt(cluster_status(c, BAD).stats.refutations_made, 0, "a test that cannot fail");
    }
}

/* Packet loss that affects all members is no evidence against any of them. */
Test(readmission, three_packets_in_ten_lost_everywhere_kill_nobody)
{
    struct cluster *c = booted(MANY, 1, DETECTOR_AURORA);
    uint64_t refutations = 0;

    cluster_set_faults(c, &(struct network_faults){.latency_us = 1000, .loss = 0.3});
    cluster_run_for(c, 120000);
    for (size_t i = 0; i < MANY; i++)
        refutations += cluster_status(c, i).stats.refutations_made;
    cr_assert_gt(refutations, 0, "a test that cannot fail: %lu", (unsigned long)refutations);
    cr_assert_eq(cluster_false_deaths(c), 0);
}

/* --- Members that are heard again --- */

Test(readmission, a_link_that_is_good_again_brings_its_node_back)
{
    for (uint64_t seed = 1; seed <= scene_seeds(4); seed++) {
        struct cluster *c = booted(MANY, seed, DETECTOR_AURORA);

        cluster_set_node_loss(c, BAD, 0.9, 0);
        cr_assert_leq(cluster_wait_everywhere(c, member_is(BAD, MEMBER_DEAD), 60000), 60000);
        cluster_run_for(c, 30000);
        cr_assert(!cluster_status(c, BAD).converged, "it knows that it is dead");
        cluster_set_node_loss(c, BAD, 0, 0);
        uint64_t took_ms = cluster_wait_everywhere(c, all_alive(), 15000);
        printf("good again, seed %lu: alive everywhere after %lu ms\n", (unsigned long)seed,
               (unsigned long)took_ms);
        cr_assert_leq(took_ms, 15000);
        cr_assert(scene_settles(c, 20000));
    }
}

/* Returns how long it takes until the condition holds on all nodes. Leaves out the faulty node,
 * which gets no news while it is considered dead. */
static uint64_t known_after(struct cluster *c, struct condition condition, uint64_t bound_ms)
{
    uint64_t began_us = cluster_now_us(c);

    for (size_t i = 0; i < BAD; i++)
        if (cluster_is_running(c, i) && cluster_wait_at(c, i, condition, bound_ms) == CLUSTER_NEVER)
            return CLUSTER_NEVER;
    return (cluster_now_us(c) - began_us + 999) / 1000;
}

Test(readmission, a_restart_is_alive_everywhere_in_3_s_also_while_another_waits)
{
    for (uint64_t seed = 1; seed <= scene_seeds(4); seed++) {
        struct cluster *c = booted(MANY, seed, DETECTOR_AURORA);

        cluster_set_node_loss(c, BAD, 0.9, 0);
        cr_assert_leq(cluster_wait_everywhere(c, member_is(BAD, MEMBER_DEAD), 60000), 60000);
        cluster_crash(c, 5);
        cr_assert_leq(known_after(c, member_is(5, MEMBER_DEAD), 30000), 30000);
        cluster_restart(c, 5, DISK_LATEST);
        uint64_t took_ms = known_after(c, member_is(5, MEMBER_ALIVE), 3000);
        printf("restart, seed %lu: %lu ms\n", (unsigned long)seed, (unsigned long)took_ms);
        cr_assert_leq(took_ms, 3000);
        cluster_run_for(c, 5000);
        cr_assert_eq(dead_at(c, BAD), MANY - 1, "which nobody else is any wiser by");
    }
}

static uint64_t healed_after(size_t few, uint64_t cut_ms, uint64_t seed)
{
    struct cluster *c = booted(MANY, seed, DETECTOR_AURORA);
    uint64_t took_ms;

    cluster_cut(c, NODES_RANGE(0, few), NODES_RANGE(few, MANY));
    cluster_run_for(c, cut_ms);
    cr_assert_eq(cluster_sees_member(c, MANY - 1, 0), MEMBER_DEAD, "a test that cannot fail");
    cluster_heal(c);
    took_ms = cluster_wait_everywhere(c, all_alive(), 15000);
    printf("%zu of %d cut off for %lu s, seed %lu: one view %lu ms later\n", few, MANY,
           (unsigned long)cut_ms / 1000, (unsigned long)seed, (unsigned long)took_ms);
    return took_ms;
}

Test(readmission, a_partition_that_heals_lets_everybody_in_at_once)
{
    static const size_t few[] = {1, 8, MANY / 2};

    for (uint64_t seed = 1; seed <= scene_seeds(3); seed++)
        for (size_t i = 0; i < sizeof(few) / sizeof(few[0]); i++)
            cr_assert_leq(healed_after(few[i], 35000, seed), 15000);
}

/* The member receives nothing for 20 s, then works for 20 s, and so on. After its first two deaths
 * it may return immediately. Later, it must work for longer before it is accepted again. */
Test(readmission, whoever_fails_again_and_again_stays_away)
{
    struct cluster *c = booted(MANY, 1, DETECTOR_AURORA);

    for (int i = 0; i < 10; i++) {
        cluster_set_node_loss(c, BAD, 0, i % 2 == 0);
        cluster_run_for(c, 20000);
    }
    cr_assert_eq(turns_median(c, BAD), 5);
    cr_assert_eq(dead_at(c, BAD), MANY - 1);
    cr_assert_leq(cluster_wait_everywhere(c, all_alive(), 40000), 40000, "25 s well");
}

/* --- Malicious members, and newcomers --- */

/* Two malicious members pretend that they never receive the victim's packets. The victim was
 * declared dead, and must be able to return anyway. */
Test(readmission, two_that_stay_silent_keep_nobody_out)
{
    static const size_t sizes[] = {6, 12, MANY};

    for (size_t i = 0; i < sizeof(sizes) / sizeof(sizes[0]); i++) {
        struct cluster *c = booted(sizes[i], 1, DETECTOR_AURORA);
        size_t victim = sizes[i] - 1;

        cluster_isolate(c, victim);
        cluster_run_for(c, 35000);
        cr_assert_eq(cluster_sees_member(c, 0, victim), MEMBER_DEAD, "a test that cannot fail");
        cluster_heal(c);
        cluster_cut(c, NODES(victim), NODES(1, 2));
        cr_assert_leq(cluster_wait_at(c, 0, member_is(victim, MEMBER_ALIVE), 15000), 15000);
        cluster_run_for(c, 60000);
        cr_assert_eq(cluster_sees_member(c, 0, victim), MEMBER_ALIVE);
        cr_assert_leq(turns(c, 0, victim), 2);
    }
}

/* Only two members receive a node's packets, which must be enough to keep the node alive. */
Test(readmission, whoever_two_members_hear_lives)
{
    struct cluster *c = booted(MANY, 1, DETECTOR_AURORA);

    cluster_cut_one_way(c, NODES(BAD), NODES_RANGE(0, BAD - 2));
    cluster_run_for(c, 120000);
    cr_assert_eq(dead_at(c, BAD), 0);
    cr_assert_eq(turns_median(c, BAD), 0);
}

Test(readmission, a_joiner_learns_who_is_dead_and_how_it_ends)
{
    struct cluster *c =
        scene_new(&(struct cluster_options){.nodes = 33, .seed = 2, .start_spread_ms = 1});
    size_t joiner = 32, bad = 31;

    for (size_t i = 0; i < joiner; i++)
        cluster_start(c, i);
    cr_assert_leq(cluster_wait_everywhere(c, all_alive(), 30000), 30000);
    cluster_set_node_loss(c, bad, 0.9, 0);
    cr_assert_leq(cluster_wait_everywhere(c, member_is(bad, MEMBER_DEAD), 60000), 60000);
    cluster_start(c, joiner);
    cr_assert_leq(cluster_wait_at(c, joiner, member_is(bad, MEMBER_DEAD), 5000), 5000);
    cluster_run_for(c, 60000);
    cr_assert_eq(cluster_sees_member(c, joiner, bad), MEMBER_DEAD);
    cluster_set_node_loss(c, bad, 0, 0);
    cr_assert_leq(cluster_wait_everywhere(c, all_alive(), 15000), 10000);
}

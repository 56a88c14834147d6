// SPDX-License-Identifier: Apache-2.0
/* test_addresses.c - members that cannot be reached at the address they advertise, because they are
 * behind a NAT or have moved */
#include "tests/scenario/scene.h"

#include <criterion/criterion.h>
#include <stdio.h>

#include "gossip/membership/members.h"
#include "sim/checks/checks.h"

TestSuite(addresses, .fini = scene_end);

enum { SEEDS_TRIED = 10, SETTLE_MS = 30000 };

/* Moves all nodes at the same time. Packets to their old addresses are lost. */
static void move_all(struct cluster *c)
{
    for (size_t i = 0; i < cluster_nodes(c); i++)
        cluster_rebind(c, i);
}

/* Checks that the cluster recovers after all nodes have moved. `tells` gives one node the new
 * address of another. */
static void all_move(void (*tells)(struct cluster *, size_t node, size_t other))
{
    for (uint64_t seed = 1; seed <= scene_seeds(SEEDS_TRIED); seed++) {
        struct cluster *c = scene_of(3 + seed % 4, seed);

        cluster_run_for(c, 5000);
        move_all(c);
        cr_assert_leq(cluster_wait_everywhere(c, cut_off(), 15000), 15000);
        for (size_t i = 1; i < cluster_nodes(c); i++)
            tells(c, i, 0);
        cluster_run_for(c, 10000);
        cr_assert_not(cluster_holds_at(c, 0, cut_off()), "seed %lu", (unsigned long)seed);
        cr_assert(scene_settles(c, SETTLE_MS), "seed %lu", (unsigned long)seed);
        cr_assert_eq(cluster_false_deaths(c), 0, "seed %lu", (unsigned long)seed);
    }
}

Test(addresses, when_all_have_moved_one_join_brings_them_together)
{
    all_move(cluster_join);
}

Test(addresses, when_all_have_moved_the_seeds_name_brings_them_together)
{
    all_move(cluster_set_seed);
}

static struct addr source_of(struct cluster *c, size_t node)
{
    const struct world *world = cluster_world(c);

    return world->addresses.all[world->nodes[node].source].addr;
}

static void announce(struct cluster *c, size_t node, const struct addr *addrs, size_t count)
{
    check_address_told(cluster_world(c), &addrs[0]);
    gossip_set_addresses(cluster_core(c, node), cluster_time(c, node), addrs, count, "");
    cluster_drain(c, node);
}

/* The laptop reaches its server at a private address until it leaves. Both then declare each other
 * dead, and only the server's public address works. A server that has restarted does not recognize
 * the laptop's JOIN, and may make it begin a new epoch at any point of its return. */
Test(addresses, a_laptop_finds_its_server_from_another_network)
{
    enum { SERVER, LAPTOP };

    for (uint64_t seed = 1; seed <= (scene_is_thorough() ? 300 : 60); seed++) {
        struct cluster *c = scene_of(2, seed);

        cluster_crash(c, SERVER);
        cluster_restart(c, SERVER, DISK_LATEST);
        cr_assert(scene_settles(c, SETTLE_MS));
        cluster_rebind_late(c, SERVER, 3000);
        announce(c, SERVER, (struct addr[]){source_of(c, SERVER), cluster_addr(c, SERVER)}, 2);
        cluster_run_for(c, 3000);
        struct gossip *laptop = cluster_core(c, LAPTOP);
        members_find(laptop, cluster_tag(c, SERVER))->link->addr = cluster_addr(c, SERVER);
        cluster_isolate(c, LAPTOP);
        cluster_run_for(c, 15000 + 37 * seed);
        cluster_heal(c);
        cluster_rebind(c, LAPTOP);
        struct addr in_cafe = source_of(c, LAPTOP);
        cluster_add_nat(c, LAPTOP);
        announce(c, LAPTOP, &in_cafe, 1);
        cr_assert(scene_settles(c, 10000), "seed %lu", (unsigned long)seed);
    }
}

Test(addresses, a_laptop_that_moves_often_is_not_held_back_as_flapping)
{
    for (uint64_t seed = 1; seed <= 6; seed++) {
        struct cluster *c = scene_of(2 + seed % 3, seed);

        for (uint64_t move = 0; move < 20; move++) {
            cluster_isolate(c, 1);
            cluster_run_for(c, 3000 + 1700 * move);
            cluster_heal(c);
            cluster_rebind(c, 1);
            struct addr addr = source_of(c, 1);
            check_address_told(cluster_world(c), &addr);
            cluster_run_for(c, 250 * (move % 5)); /* the host takes a moment to notice */
            announce(c, 1, &addr, 1);
            cr_assert(scene_settles(c, 10000), "seed %lu", (unsigned long)seed);
            /* It also returns to the same network, where its address does not change. */
            cluster_isolate(c, 1);
            cluster_run_for(c, 15000);
            cluster_heal(c);
            announce(c, 1, &addr, 1);
            cr_assert(scene_settles(c, 10000), "seed %lu", (unsigned long)seed);
        }
    }
}

/* Starts the last node, behind a NAT if `is_hidden`. Returns how long it takes until all nodes see
 * it. */
static uint64_t join_ms(uint64_t seed, bool is_hidden)
{
    struct cluster *c = scene_new(&(struct cluster_options){.nodes = 8, .seed = seed});

    for (size_t i = 0; i < 7; i++)
        cluster_start(c, i);
    cr_assert_leq(cluster_wait_everywhere(c, settled(), SETTLE_MS), SETTLE_MS);
    if (is_hidden)
        cluster_add_nat(c, 7);
    cluster_start(c, 7);
    uint64_t took_ms = cluster_wait_everywhere(c, all_alive(), SETTLE_MS);
    cluster_run_for(c, 60000);
    cr_assert_eq(cluster_false_deaths(c), 0, "seed %lu", (unsigned long)seed);
    return took_ms;
}

Test(addresses, joining_from_behind_a_nat_takes_as_long_as_without)
{
    uint64_t open_ms = 0, hidden_ms = 0, joins = scene_seeds(SEEDS_TRIED);

    for (uint64_t seed = 1; seed <= joins; seed++) {
        open_ms += join_ms(seed, false);
        hidden_ms += join_ms(seed, true);
    }
    printf("%lu joins: %lu ms, behind a NAT %lu ms\n", (unsigned long)joins, (unsigned long)open_ms,
           (unsigned long)hidden_ms);
    cr_assert_leq(hidden_ms, 2 * open_ms);
}

/* Starts a node from a copy of another node's disk, behind a different NAT. With `is_same_address`,
 * both have the same private address. */
static void copy_behind_nats(uint64_t seed, bool is_same_address)
{
    struct cluster *c = scene_of(6, seed);

    cluster_crash(c, 4);
    cluster_crash(c, 5);
    cluster_add_nat(c, 4);
    cluster_add_nat(c, 5);
    cluster_start(c, 4);
    cr_assert_leq(cluster_wait_everywhere(c, all_alive(), SETTLE_MS), SETTLE_MS);
    if (is_same_address)
        cluster_world(c)->nodes[5].addr = cluster_addr(c, 4);
    cluster_start_copy(c, 4, 5);
    cluster_run_for(c, 5000);
    cr_assert_not(cluster_is_running(c, 5), "seed %lu", (unsigned long)seed);
    cr_assert(cluster_is_running(c, 4), "seed %lu", (unsigned long)seed);
    cr_assert(scene_settles(c, SETTLE_MS), "seed %lu", (unsigned long)seed);
}

Test(addresses, a_copy_behind_another_nat_does_not_start)
{
    for (uint64_t seed = 1; seed <= scene_seeds(SEEDS_TRIED); seed++)
        copy_behind_nats(seed, false);
}

Test(addresses, nor_does_one_with_the_same_private_address)
{
    for (uint64_t seed = 1; seed <= scene_seeds(SEEDS_TRIED); seed++)
        copy_behind_nats(seed, true);
}

/* Two copies of a node join at the same time, before the cluster knows either of them. Only one of
 * them may keep running. */
Test(addresses, of_two_copies_behind_nats_that_start_together_one_runs)
{
    for (uint64_t seed = 1; seed <= scene_seeds(SEEDS_TRIED); seed++) {
        struct cluster *c = scene_of(seed % 2 ? 6 : 24, seed);
        size_t one = cluster_nodes(c) - 1, other = one - 1;

        for (size_t i = other; i <= one; i++) {
            cluster_crash(c, i);
            cluster_add_nat(c, i);
        }
        cluster_start(c, other);
        cluster_run_for(c, 10);
        cluster_world(c)->nodes[one].addr = cluster_addr(c, other);
        cluster_start_copy(c, other, one);
        cluster_run_for(c, 60000);
        cr_assert_neq(cluster_is_running(c, one), cluster_is_running(c, other), "seed %lu",
                      (unsigned long)seed);
        cr_assert(scene_settles(c, SETTLE_MS), "seed %lu", (unsigned long)seed);
    }
}

Test(addresses, a_node_that_restarts_behind_its_nat_is_no_copy_of_itself)
{
    for (uint64_t seed = 1; seed <= scene_seeds(SEEDS_TRIED); seed++) {
        struct cluster *c = scene_of(6, seed);

        cluster_crash(c, 5);
        cluster_add_nat(c, 5);
        cluster_start(c, 5);
        cr_assert_leq(cluster_wait_everywhere(c, all_alive(), SETTLE_MS), SETTLE_MS);
        cluster_crash(c, 5);
        if (seed % 2)
            cluster_rebind_late(c, 5, 60000);
        cluster_restart(c, 5, seed % 4 > 1 ? DISK_KEY_ONLY : DISK_LATEST);
        cr_assert_leq(cluster_wait_everywhere(c, all_alive(), 3000), 3000, "seed %lu",
                      (unsigned long)seed);
        cr_assert(scene_settles(c, SETTLE_MS), "seed %lu", (unsigned long)seed);
    }
}

/* Two nodes have died. When the second one died, few members were left to accuse it. A new node
 * must still learn that both are dead. */
Test(addresses, a_newcomer_takes_over_who_is_dead)
{
    for (uint64_t seed = 1; seed <= scene_seeds(SEEDS_TRIED); seed++) {
        struct cluster *c = scene_new(&(struct cluster_options){.nodes = 12, .seed = seed});
        size_t last = 3 + seed;

        if (last > 11)
            last = 11;
        for (size_t i = 0; i < last; i++)
            cluster_start(c, i);
        cr_assert_leq(cluster_wait_everywhere(c, settled(), SETTLE_MS), SETTLE_MS);
        cluster_crash(c, 1);
        cr_assert_leq(cluster_wait_everywhere(c, member_is(1, MEMBER_DEAD), 60000), 60000);
        cluster_crash(c, 2);
        cr_assert_leq(cluster_wait_everywhere(c, member_is(2, MEMBER_DEAD), 60000), 60000);
        cluster_run_for(c, 60000);
        cluster_start(c, last);
        cr_assert_leq(cluster_wait_at(c, last, member_is(0, MEMBER_ALIVE), 1000), 1000);
        for (int ms = 0; ms < 10000; ms += 10) {
            cluster_run_for(c, 10);
            for (size_t gone = 1; gone <= 2; gone++)
                cr_assert(cluster_sees_member(c, last, gone) > MEMBER_SUSPECT,
                          "seed %lu: n%zu is %s after %d ms", (unsigned long)seed, gone,
                          member_state_name(cluster_sees_member(c, last, gone)), ms);
        }
        cr_assert_eq(cluster_sees_member(c, last, 1), MEMBER_DEAD);
        cr_assert_eq(cluster_sees_member(c, last, 2), MEMBER_DEAD);
    }
}

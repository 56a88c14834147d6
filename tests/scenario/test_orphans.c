// SPDX-License-Identifier: Apache-2.0
/* test_orphans.c - which peers of a dead node the other nodes still list, and for how long */
#include <criterion/criterion.h>
#include <stdio.h>

#include "tests/scenario/scene.h"

TestSuite(orphans, .fini = scene_end);

#define TTL_S    300
#define GRACE_MS (TTL_S * 1000 / 2)
/* Nodes declare a death at slightly different times, so their grace periods also end at different
 * times. */
#define SPREAD_MS 5000

/* Starts five of six nodes and registers peer "p" on node 4, which crashes more than a TTL later.
 * Without its disk, it then cannot restore the peer. The sixth node can join later. */
static struct cluster *five_and_a_loss(void)
{
    struct cluster *c = scene_new(&(struct cluster_options){.nodes = 6});
    for (size_t i = 0; i < 5; i++)
        cluster_start(c, i);
    cr_assert_leq(cluster_wait_everywhere(c, all_alive(), 15000), 15000U);
    cr_assert_eq(cluster_register_ttl(c, 4, "p", TTL_S), RESULT_OK);
    cr_assert_leq(cluster_wait_everywhere(c, peer_visible("p"), 1000), 1000U);
    for (int i = 0; i < 2; i++) {
        cluster_run_for(c, TTL_S * 1000 / 2 + 1000);
        cr_assert_eq(cluster_heartbeat(c, 4, "p"), RESULT_OK);
    }
    cluster_crash(c, 4);
    cr_assert_leq(cluster_wait_everywhere(c, member_is(4, MEMBER_DEAD), 20000), 20000U);
    return c;
}

static void join(struct cluster *c, size_t node)
{
    cluster_start(c, node);
    cr_assert_leq(cluster_wait_at(c, node, converged(), 10000), 10000U);
}

static void expect_everywhere(struct cluster *c, const char *peer_id, bool is_visible)
{
    for (size_t i = 0; i < cluster_nodes(c); i++)
        if (cluster_is_running(c, i))
            cr_assert_eq(cluster_sees_peer(c, i, peer_id), is_visible, "%s at n%zu", peer_id, i);
}

Test(orphans, joiner_hides_a_dead_homes_peers_when_the_others_do)
{
    struct cluster *c = five_and_a_loss();
    cluster_run_for(c, 40000);
    join(c, 5);
    expect_everywhere(c, "p", true);
    cluster_run_for(c, GRACE_MS - 40000 - 10000 - SPREAD_MS);
    expect_everywhere(c, "p", true);
    cluster_run_for(c, 10000 + 2 * SPREAD_MS);
    expect_everywhere(c, "p", false);
}

/* Many clients only send heartbeats, and would lose their peer if a node did not know it. So even a
 * node that joins after the peer's home node has died must know the peer until its TTL ends. */
Test(orphans, joiner_shows_none_that_are_hidden_and_can_adopt_them)
{
    struct cluster *c = five_and_a_loss();
    cluster_run_for(c, GRACE_MS + SPREAD_MS);
    expect_everywhere(c, "p", false);
    join(c, 5);
    cr_assert_eq(cluster_peer_ups(c, 5, "p"), 0U);
    cr_assert_eq(cluster_heartbeat(c, 5, "p"), RESULT_OK);
    cr_assert_leq(cluster_wait_everywhere(c, peer_home("p", 5), 1000), 1000U);
}

Test(orphans, nobody_knows_them_when_their_ttl_has_run)
{
    struct cluster *c = five_and_a_loss();
    cluster_run_for(c, TTL_S * 1000 + SPREAD_MS);
    join(c, 5);
    for (size_t i = 0; i < 6; i++)
        if (i != 4)
            cr_assert_eq(cluster_heartbeat(c, i, "p"), RESULT_UNKNOWN_PEER, "at n%zu", i);
}

/* The peer's home node has restarted, and crashed again before it has reissued the lease. A new
 * node learns from the member list that the home's old epoch has ended, but not when. It must still
 * hide the peer at the same time as the others. */
Test(orphans, joiner_hides_an_ended_lifes_peers_when_the_others_do)
{
    struct cluster *c = five_and_a_loss();
    cluster_run_for(c, 60000);
    cluster_restart(c, 4, DISK_KEY_ONLY);
    cr_assert_leq(cluster_wait_at(c, 0, member_is(4, MEMBER_ALIVE), 15000), 15000U);
    cluster_crash(c, 4);
    join(c, 5);
    expect_everywhere(c, "p", true);
    cluster_run_for(c, GRACE_MS - 60000);
    expect_everywhere(c, "p", false);
    cr_assert(scene_settles(c, 5000));
}

/* Nodes hide the peers of a dead node after a grace period. If the dead node restarts later, it
 * learns of its old peers from the others, and must hide them as well. */
Test(orphans, home_that_comes_back_late_does_not_show_what_others_hide)
{
    struct cluster *c = five_and_a_loss();
    cluster_run_for(c, GRACE_MS + SPREAD_MS);
    cluster_restart(c, 4, DISK_KEY_ONLY);
    cr_assert_leq(cluster_wait_everywhere(c, all_alive(), 15000), 15000U);
    cr_assert(scene_settles(c, 5000));
    cr_assert(!cluster_sees_peer(c, 4, "p"));
    cr_assert_eq(cluster_heartbeat(c, 4, "p"), RESULT_OK, "its ttl has not run");
    cr_assert_leq(cluster_wait_everywhere(c, peer_home("p", 4), 1000), 1000U);
}

static void expect_records(struct cluster *c, size_t count)
{
    struct gossip_memory memory;

    for (size_t i = 0; i < cluster_nodes(c); i++) {
        gossip_memory_now(cluster_core(c, i), &memory);
        cr_assert_eq(memory.records, count, "n%zu holds %zu records", i, memory.records);
    }
}

/* During rolling upgrades, or if a service crashes every ten seconds, a home node restarts again
 * and again. Old copies of its peers must not pile up. */
Test(orphans, restarts_leave_no_copies_of_a_homes_peers)
{
    enum { PEERS = 40, TTL_HOUR_S = 3600 };
    struct cluster *c = scene_of(4, 1);
    char id[16];

    for (size_t i = 0; i < PEERS; i++) {
        snprintf(id, sizeof id, "peer-%zu", i);
        cr_assert_eq(cluster_register_ttl(c, 1 + i % 3, id, TTL_HOUR_S), RESULT_OK);
    }
    for (size_t round = 0; round < 12; round++) {
        cr_assert(scene_settles(c, 30000));
        expect_records(c, PEERS);
        cluster_crash(c, 1 + round % 3);
        cluster_run_for(c, 500);
        cluster_restart(c, 1 + round % 3, DISK_LATEST);
        cr_assert_leq(cluster_wait_everywhere(c, converged(), 15000), 15000U);
        cluster_run_for(c, 2000);
    }
    for (size_t i = 0; i < PEERS; i++) {
        snprintf(id, sizeof id, "peer-%zu", i);
        expect_everywhere(c, id, true);
    }
}

/* Half of the peer's heartbeats arrive at node 2, which forwards them to the peer's home, node 1.
 * The peer must stay listed even while the two nodes can only reach each other through relays. */
Test(orphans, load_balancer_between_two_nodes_never_makes_a_peer_blink)
{
    struct cluster *c = scene_of(5, 1);
    const size_t nodes[] = {1, 2};
    cr_assert_eq(cluster_register_ttl(c, 1, "p", 30), RESULT_OK);
    cluster_client_start(c, "p", 5000, nodes, 2, true);
    cluster_run_for(c, 30000);
    cluster_cut(c, NODES(1), NODES(2)); /* node 2 still reaches node 1 through relays */
    cluster_run_for(c, 60000);
    cluster_heal(c);
    cluster_run_for(c, 60000);
    for (size_t i = 0; i < 5; i++) {
        cr_assert(cluster_sees_peer(c, i, "p"), "n%zu", i);
        cr_assert_eq(cluster_peer_downs(c, i, "p"), 0U, "n%zu", i);
    }
    cr_assert_eq(cluster_client_stats(c, "p").unknown, 0U);
    cr_assert(scene_settles(c, 5000));
}

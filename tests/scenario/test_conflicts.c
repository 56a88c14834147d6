// SPDX-License-Identifier: Apache-2.0
/* test_conflicts.c - the conflict rules (gossip/records/conflict.h) in simulated clusters */
#include <criterion/criterion.h>
#include <stdio.h>

#include "tests/scenario/scene.h"

TestSuite(conflicts, .fini = scene_end);

enum { TTL_S = 30, TTL_MS = TTL_S * 1000, HEAL_MS = 15000 };

static enum gossip_result write_port(struct cluster *c, size_t node, uint16_t port)
{
    struct gossip_registration registration = cluster_registration("p", TTL_S);

    registration.peer.port = port;
    return cluster_register_as(c, node, &registration);
}

/* Returns three nodes that list the peer "p" with port 1. Its home is node 0. */
static struct cluster *three_with_peer(void)
{
    struct cluster *c = scene_of(3, 1);

    cr_assert_eq(write_port(c, 0, 1), RESULT_OK);
    cr_assert(scene_settles(c, 5000));
    return c;
}

/* Port 0 means that the peer must not be listed. */
static void expect_port(struct cluster *c, unsigned port)
{
    for (size_t i = 0; i < cluster_nodes(c); i++) {
        struct gossip_peer_info info;

        if (!cluster_is_running(c, i))
            continue;
        bool is_listed =
            gossip_peer_find(cluster_core(c, i), span_of_text("p"), &info) && info.visible;
        cr_assert_eq(is_listed ? peer_contact_of(blob_span(info.record)).port : 0, port, "n%zu", i);
    }
}

static void heal(struct cluster *c)
{
    cluster_heal(c);
    cr_assert_leq(cluster_wait_everywhere(c, settled(), HEAL_MS), HEAL_MS);
}

static void run_until(struct cluster *c, uint64_t since_us, uint64_t ms)
{
    cluster_run_for(c, ms - (cluster_now_us(c) - since_us) / 1000);
}

Test(conflicts, losing_lease_outlasts_the_winner)
{
    struct cluster *c = three_with_peer();

    cluster_isolate(c, 2);
    cr_assert_eq(cluster_heartbeat(c, 2, "p"), RESULT_OK);
    cluster_run_for(c, 1000);
    uint64_t renewed_us = cluster_now_us(c);
    cr_assert_eq(cluster_heartbeat(c, 0, "p"), RESULT_OK);
    heal(c);
    cr_assert_eq(cluster_peer_home(c, 0, "p"), 2U);
    run_until(c, renewed_us, TTL_MS - 100);
    for (size_t i = 0; i < 3; i++)
        cr_assert_eq(cluster_peer_downs(c, i, "p"), 0U, "n%zu", i);
    cluster_run_for(c, 200);
    expect_port(c, 0);
}

Test(conflicts, renewal_of_older_content_carries_over)
{
    struct cluster *c = three_with_peer();

    cluster_isolate(c, 0);
    cr_assert_eq(write_port(c, 1, 2), RESULT_OK);
    cluster_run_for(c, 10000);
    uint64_t renewed_us = cluster_now_us(c);
    cr_assert_eq(cluster_heartbeat(c, 0, "p"), RESULT_OK);
    heal(c);
    cr_assert_eq(cluster_peer_home(c, 0, "p"), 1U, "the home node stays the same");
    run_until(c, renewed_us, TTL_MS - 100);
    expect_port(c, 2);
    cluster_run_for(c, 200);
    expect_port(c, 0);
}

Test(conflicts, standby_takes_over_from_a_dead_winner)
{
    struct cluster *c = three_with_peer();

    cluster_pause(c, 0);
    cr_assert_eq(cluster_heartbeat(c, 2, "p"), RESULT_OK);
    cluster_resume(c, 0);
    cr_assert_leq(cluster_wait_everywhere(c, peer_home("p", 2), 5000), 5000U);
    cluster_crash(c, 2);
    cr_assert_leq(cluster_wait_everywhere(c, peer_home("p", 0), 15000), 15000U);
}

Test(conflicts, repeated_registration_beats_an_earlier_write)
{
    for (int is_deletion = 0; is_deletion < 2; is_deletion++) {
        struct cluster *c = three_with_peer();

        cluster_isolate(c, 2);
        cr_assert_eq(is_deletion ? cluster_deregister(c, 2, "p") : write_port(c, 2, 2), RESULT_OK);
        cluster_run_for(c, 100);
        cr_assert_eq(write_port(c, 0, 1), RESULT_OK);
        heal(c);
        cluster_run_for(c, 100); /* the client did not wait, so node 0 may still be asking node 2 */
        expect_port(c, 1);
    }
}

Test(conflicts, delayed_deregistration_spares_a_later_registration)
{
    struct cluster *c = three_with_peer();

    cluster_pause(c, 0);
    cr_assert_eq(cluster_deregister(c, 1, "p"), RESULT_OK);
    cluster_run_for(c, 1); /* otherwise both writes have the same microsecond */
    cr_assert_eq(write_port(c, 2, 2), RESULT_OK);
    cluster_resume(c, 0);
    heal(c);
    expect_port(c, 2);
}

Test(conflicts, deregistration_at_a_node_with_a_slow_clock_succeeds)
{
    struct cluster *c = three_with_peer();

    cluster_set_clock(c, 0, 3600000);
    cr_assert_eq(write_port(c, 0, 1), RESULT_OK); /* repeated, so only its home node knows */
    uint64_t began_us = cluster_now_us(c);
    cr_assert_eq(cluster_deregister(c, 1, "p"), RESULT_OK);
    cr_assert_lt(cluster_now_us(c) - began_us, 100000U);
    cluster_run_for(c, 5000);
    expect_port(c, 0);
}

Test(conflicts, deletion_survives_a_restart_of_all_nodes_without_the_deleting_one)
{
    struct cluster *c = three_with_peer();

    cluster_crash(c, 0);
    cr_assert_eq(cluster_deregister(c, 1, "p"), RESULT_OK);
    cr_assert_leq(cluster_wait_everywhere(c, peer_hidden("p"), 1000), 1000U);
    cluster_crash_all(c);
    cluster_restart(c, 0, DISK_LATEST);
    cluster_restart(c, 2, DISK_LATEST);
    cluster_run_for(c, 10000);
    expect_port(c, 0);
    cr_assert_eq(cluster_peer_ups(c, 2, "p"), 0U);
}

Test(conflicts, registrations_survive_any_number_of_crashes_before_they_are_saved)
{
    enum { CRASHES = 3 * LOGS_PER_HOME_KEPT };
    struct cluster *c = scene_of(3, 1);
    char id[16];

    cluster_copy_disk(c, 2);
    for (int i = 0; i < CRASHES; i++) {
        snprintf(id, sizeof id, "p%d", i);
        cr_assert_eq(cluster_register_ttl(c, 2, id, 3600), RESULT_OK);
        cr_assert_leq(cluster_wait_everywhere(c, peer_visible(id), 1000), 1000U);
        cluster_crash(c, 2);
        cluster_restart(c, 2, DISK_OLD);
        cr_assert_leq(cluster_wait_at(c, 2, converged(), 10000), 10000U);
    }
    cr_assert(scene_settles(c, 10000));
    for (size_t i = 0; i < 3; i++)
        cr_assert_eq(cluster_peers_visible(c, i), (size_t)CRASHES);
    cr_assert_eq(cluster_status(c, 0).records_held, (uint64_t)CRASHES);
}

Test(conflicts, three_heartbeats_per_ttl_outlast_a_crash_of_the_home_node)
{
    static const uint32_t ttls_s[] = {10, 300, 3600};

    for (size_t i = 0; i < sizeof ttls_s / sizeof *ttls_s; i++) {
        struct cluster *c = scene_of(3, 1);

        cr_assert_eq(cluster_register_ttl(c, 0, "p", ttls_s[i]), RESULT_OK);
        cr_assert_leq(cluster_wait_everywhere(c, peer_visible("p"), 1000), 1000U);
        cluster_crash(c, 0);
        cluster_run_for(c, ttls_s[i] * 1000ull / 3 + 1000);
        cr_assert_eq(cluster_heartbeat(c, 1, "p"), RESULT_OK);
        cluster_run_for(c, ttls_s[i] * 1000ull / 3);
        cr_assert_eq(cluster_peer_downs(c, 1, "p") + cluster_peer_downs(c, 2, "p"), 0U);
    }
}

Test(conflicts, short_partition_unlists_no_peer_on_either_side)
{
    for (size_t isolated = 0; isolated < 3; isolated += 2) {
        struct cluster *c = scene_of(3, 1);

        cr_assert_eq(cluster_register_ttl(c, 0, "p", 10), RESULT_OK);
        cr_assert(scene_settles(c, 5000));
        cluster_isolate(c, isolated);
        cluster_client_start(c, "p", 3000, &(size_t){2}, 1, false);
        cluster_run_for(c, 15000);
        heal(c);
        cr_assert_eq(cluster_peer_downs(c, 0, "p"), 0U, "n%zu was isolated", isolated);
        cr_assert_eq(cluster_peer_downs(c, 2, "p"), 0U, "n%zu was isolated", isolated);
    }
}

/* Node 2 misses an update, and keeps renewing the old content until the update has expired. */
static void renew_old_content(struct cluster *c)
{
    for (int i = 0; i < 5; i++) {
        cr_assert_eq(cluster_heartbeat(c, 2, "p"), RESULT_OK);
        cluster_run_for(c, TTL_MS / 3);
    }
}

Test(conflicts, older_content_does_not_outlive_an_expired_orphan)
{
    struct cluster *c = three_with_peer();

    cluster_isolate(c, 2);
    cr_assert_eq(write_port(c, 0, 2), RESULT_OK);
    cluster_run_for(c, 1000);
    cluster_crash(c, 0);
    renew_old_content(c);
    cluster_heal(c);
    cr_assert_leq(cluster_wait_everywhere(c, peer_hidden("p"), HEAL_MS), HEAL_MS);
    cr_assert_eq(cluster_heartbeat(c, 2, "p"), RESULT_UNKNOWN_PEER);
}

Test(conflicts, older_content_does_not_outlive_a_lease_that_expired_on_disk)
{
    struct cluster *c = three_with_peer();

    cluster_isolate(c, 0);
    cr_assert_eq(write_port(c, 0, 2), RESULT_OK);
    cluster_crash(c, 0);
    cluster_heal(c);
    renew_old_content(c);
    cluster_restart(c, 0, DISK_LATEST);
    cr_assert_leq(cluster_wait_everywhere(c, peer_hidden("p"), 5000), 5000U);
}

/* The first expiry loses to the other lease when it arrives, but may win once that has ended too.
 * The nodes' tags decide, so try both orders. */
Test(conflicts, expiry_that_wins_only_later_is_saved)
{
    for (size_t home = 0; home < 2; home++) {
        struct cluster *c = scene_of(3, 1);
        const struct disk_table *saved = &cluster_world(c)->nodes[2].disk.files[SAVE_DELETIONS];

        cr_assert_eq(cluster_register_ttl(c, home, "p", 30), RESULT_OK);
        cluster_run_for(c, 1000);
        cluster_isolate(c, home);
        cr_assert_eq(cluster_heartbeat(c, 1 - home, "p"), RESULT_OK);
        cluster_heal(c);
        cluster_run_for(c, 60000);
        cluster_crash(c, 2);
        cr_assert(saved->count > 0 && saved->entries[0].statement != NULL, "home n%zu", home);
    }
}

Test(conflicts, deregistration_that_two_nodes_carry_out_spares_the_next_registration)
{
    struct cluster *c = scene_of(3, 1);

    cr_assert_eq(cluster_register(c, 0, "p"), RESULT_OK);
    cluster_run_for(c, 1000);
    cluster_set_clock(c, 0, -60000);
    cluster_ask_deregister(c, 1, "p");
    cluster_isolate(c, 0); /* the request is already on its way, but the response is lost */
    cluster_run_for(c, 1000);
    cr_assert_not(cluster_sees_peer(c, 0, "p"));
    cr_assert_eq(cluster_register(c, 0, "p"), RESULT_OK);
    cluster_heal(c);
    cluster_run_for(c, 15000);
    cr_assert(cluster_holds_everywhere(c, peer_visible("p")));
}

// SPDX-License-Identifier: Apache-2.0
/* test_disks.c - what survives a restart when disks are slow, full or lost */
#include <criterion/criterion.h>

#include "gossip/wire/reports.h"
#include "tests/scenario/scene.h"

TestSuite(disks, .fini = scene_end);

enum { TTL_S = 60, TTL_MS = TTL_S * 1000, START_MS = 10000, HOME = 1 };

static const struct disk_faults full = {.is_full = true};

static struct cluster *boot(size_t nodes)
{
    struct cluster *c = scene_of(nodes, 1);

    cluster_run_for(c, START_MS);
    cluster_set_wait(c, WAIT_NEARBY);
    return c;
}

static struct cluster *boot_with_peer(size_t nodes)
{
    struct cluster *c = boot(nodes);

    cr_assert_eq(cluster_register_ttl(c, HOME, "p", TTL_S), RESULT_OK);
    return c;
}

/* Crashes all nodes, and starts these ones again. */
static void restart_only(struct cluster *c, struct node_set nodes)
{
    cluster_crash_all(c);
    for (size_t i = 0; i < cluster_nodes(c); i++)
        if (node_set_has(&nodes, i))
            cluster_start(c, i);
    cluster_run_for(c, START_MS);
}

static bool is_listed(struct cluster *c)
{
    return cluster_holds_everywhere(c, peer_visible("p"));
}

static bool is_gone(struct cluster *c)
{
    return cluster_holds_everywhere(c, peer_hidden("p"));
}

Test(disks, peer_of_a_full_disk_survives_for_as_long_as_it_is_renewed)
{
    for (int is_saved_first = 0; is_saved_first < 2; is_saved_first++) {
        struct cluster *c = is_saved_first ? boot_with_peer(3) : boot(3);

        cluster_set_disk(c, HOME, full);
        cr_assert_eq(cluster_register_ttl(c, HOME, "p", TTL_S), RESULT_OK);
        for (int i = 0; i < 6; i++) {
            cluster_run_for(c, TTL_MS / 3);
            cr_assert_eq(cluster_heartbeat(c, 0, "p"), RESULT_OK);
        }
        restart_only(c, NODES(0, 1, 2));
        cr_assert_eq(cluster_heartbeat(c, 2, "p"), RESULT_OK);
    }
}

Test(disks, write_at_a_full_disk_waits_for_slow_disks_elsewhere)
{
    struct cluster *c = boot(3);

    for (size_t i = 0; i < 3; i++)
        cluster_set_disk(c, i, i == HOME ? full : (struct disk_faults){.delay_ms = 400});
    cr_assert_eq(cluster_register_ttl(c, HOME, "p", TTL_S), RESULT_OK);
    cr_assert_eq(cluster_register_ttl(c, HOME, "q", TTL_S), RESULT_OK);
}

static void begin_maintenance(struct cluster *c, size_t node)
{
    struct command command = {
        .kind = COMMAND_REPORT, .peer_id = span_of_text("p"), .change.maintenance = MAINTENANCE_ON};
    uint64_t request = cluster_ask_home(c, node, &command);

    cluster_run_for(c, 1000);
    cr_assert(cluster_answer(c, request).is_done);
    cr_assert_eq(cluster_answer(c, request).result, RESULT_OK);
}

static bool is_in_maintenance(struct cluster *c)
{
    struct gossip_peer_info peer;
    struct record record;

    cr_assert(gossip_peer_find(cluster_core(c, 0), span_of_text("p"), &peer) && peer.visible);
    statement_record_of(peer.record, &record);
    return reports_of_record(&record).values.is_in_maintenance;
}

Test(disks, maintenance_survives_a_slow_disk_at_the_home_node)
{
    struct cluster *c = boot_with_peer(3);

    cluster_set_disk(c, HOME, (struct disk_faults){.delay_ms = 3000});
    begin_maintenance(c, 0);
    restart_only(c, NODES(0, 1, 2));
    cr_assert(is_in_maintenance(c));
    cr_assert(cluster_holds_everywhere(c, peer_home("p", HOME)));
}

Test(disks, saved_maintenance_survives_an_update_while_its_node_is_down)
{
    struct cluster *c = boot_with_peer(3);

    cluster_isolate(c, HOME);
    begin_maintenance(c, HOME);
    cluster_crash(c, HOME);
    cluster_heal(c);
    cr_assert_eq(cluster_register_ttl(c, 0, "p", TTL_S), RESULT_OK);
    cluster_start(c, HOME);
    cluster_run_for(c, START_MS);
    cr_assert(is_in_maintenance(c));
}

Test(disks, saved_maintenance_survives_a_registration_that_overtakes_its_copy)
{
    struct cluster *c = boot_with_peer(2);

    begin_maintenance(c, HOME);
    cluster_crash_all(c);
    cluster_start(c, 0);
    while (cluster_register_ttl(c, 0, "p", TTL_S) == RESULT_NOT_READY)
        cluster_run_for(c, 10);
    cluster_run_for(c, START_MS);
    cr_assert(is_in_maintenance(c));
}

Test(disks, write_that_no_disk_takes_is_listed_but_not_saved)
{
    struct cluster *c = boot(2);

    cluster_set_disk(c, 0, (struct disk_faults){.delay_ms = 2 * DISK_TIMEOUT_MS});
    cluster_set_disk(c, HOME, full);
    cr_assert_eq(cluster_register(c, HOME, "p"), RESULT_NOT_SAVED);
    cr_assert(is_listed(c));
}

Test(disks, peer_survives_a_scale_in_to_any_node)
{
    for (size_t last = 2; last < 5; last++) {
        struct cluster *c = boot_with_peer(5);

        for (size_t i = HOME; i < HOME + 5; i++) {
            if (i % 5 != last)
                cluster_leave(c, i % 5);
            cluster_run_for(c, 4000);
        }
        restart_only(c, NODES(last));
        cr_assert(is_listed(c));
        cluster_run_for(c, TTL_MS - 25000);
        cr_assert(is_gone(c), "the restart does not extend the grace period");
    }
}

Test(disks, one_node_restores_the_peer_of_a_lost_disk_despite_further_crashes)
{
    struct cluster *c = boot_with_peer(4);

    cluster_crash_all(c);
    cluster_start(c, 0);
    cluster_start(c, 2);
    cluster_start(c, 3);
    cluster_run_for(c, 2000);
    restart_only(c, NODES(0, 2, 3));
    cr_assert(is_listed(c));
    cr_assert_eq(cluster_status(c, 0).records_held, 1);
}

Test(disks, standby_lease_does_not_displace_the_record_of_a_lost_adopter)
{
    for (size_t nodes = 2; nodes < 4; nodes++) {
        struct cluster *c = boot_with_peer(nodes);

        cluster_run_for(c, TTL_MS / 2);
        cluster_isolate(c, HOME);
        cr_assert_eq(cluster_heartbeat(c, 0, "p"), RESULT_OK);
        cluster_heal(c);
        cr_assert_leq(cluster_wait_everywhere(c, peer_home("p", 0), START_MS), START_MS);
        cr_assert_eq(cluster_heartbeat(c, 0, "p"), RESULT_OK);
        restart_only(c, NODES(1, 2));
        cluster_run_for(c, TTL_MS - START_MS - 2000);
        cr_assert(is_listed(c));
    }
}

Test(disks, heartbeat_at_a_lost_adopter_counts_after_any_restarts)
{
    for (int variant = 0; variant < 8; variant++) {
        struct cluster *c = boot_with_peer(3);

        cluster_crash(c, HOME);
        cluster_run_for(c, 2000);
        cr_assert_eq(cluster_heartbeat(c, 0, "p"), RESULT_OK);
        cluster_start(c, HOME);
        cluster_run_for(c, 15000);
        cr_assert_eq(cluster_heartbeat(c, 0, "p"), RESULT_OK);
        uint64_t ends_ms = cluster_now_us(c) / 1000 + TTL_MS;
        cluster_crash(c, 0);
        cluster_run_for(c, START_MS);
        if (variant & 1) {
            cluster_leave(c, HOME);
            cluster_run_for(c, 4000);
            cluster_start(c, HOME);
            cluster_run_for(c, 4000);
        }
        if (variant & 2)
            restart_only(c, NODES(1, 2));
        if (variant & 4)
            restart_only(c, NODES(1, 2));
        cluster_run_for(c, ends_ms - 2000 - cluster_now_us(c) / 1000);
        cr_expect(is_listed(c), "variant %d", variant);
        cluster_run_for(c, TTL_MS / 3);
        cr_expect(is_gone(c), "variant %d", variant);
    }
}

Test(disks, home_node_that_starts_late_keeps_its_peer_and_its_expiry)
{
    struct cluster *c = boot_with_peer(3);

    cluster_run_for(c, TTL_MS / 3);
    restart_only(c, NODES(0, 2));
    cr_assert(is_listed(c));
    cluster_start(c, HOME);
    cluster_run_for(c, START_MS);
    cr_assert(cluster_holds_everywhere(c, peer_home("p", HOME)));
    cr_assert_eq(cluster_peer_downs(c, 0, "p"), 0);
    cluster_run_for(c, TTL_MS / 3 + 2000);
    cr_assert(is_gone(c));
}

Test(disks, node_that_missed_the_end_of_a_peer_does_not_restore_it)
{
    for (int variant = 0; variant < 4; variant++) {
        struct cluster *c = boot_with_peer(3);
        bool is_deregistered = variant & 1, all_restart = variant & 2;

        cluster_run_for(c, TTL_MS - 5000);
        cluster_crash(c, 2);
        if (is_deregistered)
            cr_assert_eq(cluster_deregister(c, HOME, "p"), RESULT_OK);
        cluster_run_for(c, 2 * START_MS);
        cr_assert(is_gone(c));
        if (all_restart)
            cluster_crash_all(c);
        cluster_start_all(c);
        cluster_run_for(c, START_MS);
        cr_assert_eq(cluster_peer_ups(c, 2, "p"), 0, "variant %d", variant);
    }
}

Test(disks, expired_update_outlasts_several_restarts)
{
    struct cluster *c = boot(2);

    cr_assert_eq(cluster_register_ttl(c, 0, "p", 10 * TTL_S), RESULT_OK);
    cluster_crash(c, 0);
    cr_assert_eq(cluster_register_ttl(c, HOME, "p", TTL_S), RESULT_OK);
    cluster_crash(c, HOME);
    cluster_run_for(c, TTL_MS + 1000);
    cluster_start(c, HOME);
    restart_only(c, NODES(HOME));
    restart_only(c, NODES(0, HOME));
    cr_assert(is_gone(c));
}

Test(disks, nothing_is_restored_after_the_grace_period)
{
    struct cluster *c = boot_with_peer(2);

    cluster_crash_all(c);
    cluster_run_for(c, TTL_MS + 1);
    restart_only(c, NODES(0));
    cr_assert_eq(cluster_peer_ups(c, 0, "p"), 0);
}

Test(disks, power_cut_revives_no_peer_that_running_nodes_have_dropped)
{
    struct cluster *c = boot_with_peer(3);

    cluster_power_cut(c, HOME);
    cluster_run_for(c, TTL_MS + 2 * START_MS);
    cluster_start(c, HOME);
    cluster_run_for(c, START_MS);
    cr_assert(is_gone(c));
}

Test(disks, live_peer_survives_power_cuts_before_any_periodic_sync)
{
    struct cluster *c = boot(1);

    cr_assert_eq(cluster_register_ttl(c, 0, "p", 15), RESULT_OK);
    for (int cut = 0; cut < 30; cut++) {
        cluster_run_for(c, 6000);
        cr_assert_eq(cluster_heartbeat(c, 0, "p"), RESULT_OK, "after %d cuts", cut);
        cluster_run_for(c, 1000);
        cluster_power_cut(c, 0);
        cluster_start(c, 0);
    }
}

Test(disks, fast_clock_drops_no_lease_that_the_cluster_lists)
{
    struct cluster *c = boot_with_peer(3);
    struct gossip_peer_info peer;

    cluster_crash(c, HOME);
    cluster_set_clock(c, HOME, 3600000);
    cluster_start(c, HOME);
    cluster_run_for(c, TTL_MS - 2000);
    cr_assert(gossip_peer_find(cluster_core(c, 0), span_of_text("p"), &peer) && peer.visible);
    cr_assert_eq(peer.epoch, cluster_epoch(c, HOME));
}

Test(disks, maintenance_in_a_losing_deletion_survives_a_restart_of_all_nodes)
{
    struct cluster *c = boot_with_peer(3);

    cluster_client_start(c, "p", 5000, (size_t[]){HOME}, 1, false);
    cluster_isolate(c, HOME);
    begin_maintenance(c, 0);
    cluster_run_for(c, TTL_MS + 2 * START_MS);
    cluster_crash_all(c);
    cluster_heal(c);
    restart_only(c, NODES(0, 1, 2));
    cluster_run_for(c, START_MS);
    cr_assert(is_in_maintenance(c));
}

// SPDX-License-Identifier: Apache-2.0
/* test_drive.c - a simulated disk loses exactly the writes that no barrier has waited for
 *
 * The loss of an acknowledged write is reported as a broken invariant, for tests/mutants. */
#include <criterion/criterion.h>
#include <stdio.h>

#include "gossip/wire/reports.h"
#include "sim/checks/check.h"
#include "sim/host/drive.h"
#include "tests/scenario/scene.h"

TestSuite(drive, .fini = scene_end);

static bool is_listed_after_start(struct cluster *c, const char *peer_id)
{
    cluster_start(c, 0);
    cluster_run_for(c, 10000);
    return cluster_sees_peer(c, 0, peer_id);
}

Test(drive, power_cut_keeps_what_a_lone_node_has_acknowledged)
{
    struct cluster *c = scene_of(2, 1);

    cluster_run_for(c, 10000);
    cluster_isolate(c, 0);
    cluster_set_disk(c, 0, (struct disk_faults){.delay_ms = CONFIRM_TIMEOUT_MS});
    cluster_set_wait(c, WAIT_NEARBY);
    cr_assert_eq(cluster_register(c, 0, "awaited"), RESULT_OK);
    cluster_power_cut(c, 0);
    if (!is_listed_after_start(c, "awaited"))
        check_failed(cluster_world(c), 0, I41, "a power cut has lost an acknowledged write");
    cr_assert(cluster_check(c));
}

Test(drive, power_cut_loses_what_is_not_synced)
{
    struct cluster *c = scene_of(1, 1);

    cr_assert_eq(cluster_register(c, 0, "synced"), RESULT_OK);
    cluster_run_for(c, SAVE_DELAY_MS);
    cr_assert_eq(cluster_register(c, 0, "written"), RESULT_OK);
    cluster_power_cut(c, 0);
    cr_assert_not(is_listed_after_start(c, "written"));
    cr_assert(cluster_sees_peer(c, 0, "synced"));
}

Test(drive, deregistration_waits_for_a_slow_disk)
{
    struct cluster *c = scene_of(1, 1);

    cluster_set_wait(c, WAIT_NEARBY);
    cr_assert_eq(cluster_register(c, 0, "p"), RESULT_OK);
    cluster_set_disk(c, 0, (struct disk_faults){.delay_ms = 500});
    cr_assert_eq(cluster_deregister(c, 0, "p"), RESULT_OK);
    cluster_crash(c, 0);
    if (is_listed_after_start(c, "p"))
        check_failed(cluster_world(c), 0, I40, "a crash has undone a deregistration");
    cr_assert(cluster_check(c));
}

static bool has_maintenance(const struct disk_image *disk, size_t peer)
{
    struct record record;

    for (enum save_file file = SAVE_SNAPSHOT; file <= SAVE_ORPHANS; file++) {
        const struct disk_table *table = &disk->files[file];

        if (peer >= table->count || table->entries[peer].statement == NULL)
            continue;
        statement_record_of(table->entries[peer].statement, &record);
        if (reports_of_record(&record).values.is_in_maintenance)
            return true;
    }
    return false;
}

/* Returns true if a crash at this moment would leave the peer's maintenance on the node's disk. */
static bool keeps_maintenance(struct cluster *c, size_t node, const char *peer_id)
{
    struct world *world = cluster_world(c);
    struct disk_image image = {0};

    drive_copy(world, &world->nodes[node], &image);
    bool is_kept = has_maintenance(&image, intern_add(&world->peer_ids, span_of_text(peer_id)));
    disk_clear(&image);
    return is_kept;
}

/* Node 0 saves a report while the peer moves to node 1, which merges it. Other writes keep flushing
 * node 0's snapshot, where the lease ends, but not its copy of the merged record. */
Test(drive, lease_does_not_end_on_the_disk_before_its_replacement_is_saved)
{
    struct command report = {
        .kind = COMMAND_REPORT, .peer_id = span_of_text("p"), .change.maintenance = MAINTENANCE_ON};
    struct cluster *c = scene_of(3, 1);
    char other[16];

    cluster_run_for(c, 10000);
    cr_assert_eq(cluster_register(c, 0, "p"), RESULT_OK);
    cluster_run_for(c, 1000);
    for (size_t i = 0; i < 3; i++)
        cluster_set_disk(c, i, (struct disk_faults){.is_batching = true});
    cluster_set_wait(c, 1);
    (void)cluster_ask_home(c, 0, &report);
    cluster_set_wait(c, WAIT_NONE);
    cr_assert_eq(cluster_register_ttl(c, 1, "p", 600), RESULT_OK);
    cluster_set_wait(c, 1);
    for (int i = 0; i < 100; i++) {
        snprintf(other, sizeof other, "other-%d", i);
        cr_assert_eq(cluster_register(c, 0, other), RESULT_OK);
        if (!keeps_maintenance(c, 0, "p"))
            check_failed(cluster_world(c), 0, I41, "a crash would lose an acknowledged report");
        cluster_run_for(c, 5);
    }
    cr_assert(cluster_holds_everywhere(c, peer_home("p", 1)));
    cr_assert(cluster_check(c));
}

/* The power fails at every phase of the lazy syncs. */
Test(drive, lease_does_not_end_early_after_a_power_cut)
{
    enum { TTL_S = 12, BEAT_MS = 4000 };

    for (int beats = 1; beats < 30; beats++) {
        struct cluster *c = scene_of(1, 1);

        cluster_set_wait(c, WAIT_NEARBY);
        cr_assert_eq(cluster_register_ttl(c, 0, "p", TTL_S), RESULT_OK);
        for (int i = 0; i < beats; i++) {
            cluster_run_for(c, BEAT_MS);
            cr_assert_eq(cluster_heartbeat(c, 0, "p"), RESULT_OK);
        }
        cluster_power_cut(c, 0);
        cluster_run_for(c, 1000);
        cr_assert(is_listed_after_start(c, "p"), "after %d heartbeats", beats);
        cluster_run_for(c, TTL_S * 1000);
        cr_assert_not(cluster_sees_peer(c, 0, "p"));
    }
}

/* No heartbeat can have come while the power was off. */
Test(drive, lease_ends_within_a_ttl_and_a_minute_of_a_power_cut)
{
    enum { TTL_MS = 600000 };

    for (uint64_t idle_ms = 0; idle_ms < TTL_MS; idle_ms += 140000)
        for (int is_over = 0; is_over < 2; is_over++) {
            struct cluster *c = scene_of(1, 1);

            cluster_set_wait(c, WAIT_NEARBY);
            cr_assert_eq(cluster_register_ttl(c, 0, "p", TTL_MS / 1000), RESULT_OK);
            cluster_run_for(c, idle_ms);
            cr_assert_eq(cluster_heartbeat(c, 0, "p"), RESULT_OK);
            cluster_power_cut(c, 0);
            cluster_run_for(c, is_over ? TTL_MS + SAVE_LAZY_MS + 1 : TTL_MS - 11000);
            cr_assert_eq(is_listed_after_start(c, "p"), !is_over);
        }
}

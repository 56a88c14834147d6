// SPDX-License-Identifier: Apache-2.0
/* test_drive.c - a simulated disk loses exactly the writes that no barrier has waited for
 *
 * The loss of an acknowledged write is reported as a broken invariant, for tests/mutants. */
#include <criterion/criterion.h>

#include "sim/checks/check.h"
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
    cluster_run_for(c, DISK_SYNC_MS);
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

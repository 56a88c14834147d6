// SPDX-License-Identifier: Apache-2.0
/* test_saving.c - what a node holds and saves as another node restarts, fails and returns */
#include <criterion/criterion.h>
#include <stdio.h>

#include "tests/scenario/scene.h"

TestSuite(saving, .fini = scene_end);

enum { PEERS = 600, HOME = 1, SETTLE_MS = 15000 };

static struct cluster *boot_with_peers(void)
{
    struct cluster *c = scene_of(3, 1);
    char id[16];

    for (int i = 0; i < PEERS; i++) {
        snprintf(id, sizeof id, "p%d", i);
        cr_assert_eq(cluster_register_ttl(c, HOME, id, 3600), RESULT_OK);
    }
    cluster_run_for(c, SETTLE_MS);
    return c;
}

/* Counts the copies on node 0's disk that have an expiry time, or those that have none. */
static size_t copy_count(struct cluster *c, bool is_orphan)
{
    const struct disk_table *copies = &cluster_world(c)->nodes[0].disk.files[SAVE_ORPHANS];
    size_t count = 0;

    for (size_t i = 0; i < copies->count; i++)
        count +=
            copies->entries[i].statement != NULL && (copies->entries[i].wall_ms != 0) == is_orphan;
    return count;
}

Test(saving, restarts_of_a_neighbour_leave_no_copies_in_memory)
{
    struct cluster *c = boot_with_peers();

    for (int i = 0; i < 4; i++) {
        cluster_crash(c, HOME);
        cluster_start(c, HOME);
        cluster_run_for(c, SETTLE_MS);
        cr_assert_eq(cluster_status(c, 0).records_held, PEERS);
    }
}

Test(saving, all_copies_lose_their_expiry_when_their_home_node_returns)
{
    struct cluster *c = boot_with_peers();

    cluster_isolate(c, HOME);
    cluster_run_for(c, SETTLE_MS);
    cr_assert_eq(copy_count(c, true), PEERS);
    cluster_heal(c);
    cluster_run_for(c, SETTLE_MS);
    cr_assert_eq(copy_count(c, false), PEERS);
}

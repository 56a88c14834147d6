// SPDX-License-Identifier: Apache-2.0
/* test_lossy_hour.c - for an hour, 128 nodes lose one packet in ten, and no live node may be
 * declared dead */
#include "tests/scenario/scene.h"

#include <criterion/criterion.h>
#include <stdio.h>

TestSuite(lossy_hour_extended, .fini = scene_end);

#define MANY 128

/* Simulates one hour with this seed. Returns the number of accusations. */
static uint64_t lossy_hour(uint64_t seed)
{
    struct cluster *c = scene_of(MANY, seed);
    uint64_t accusations = 0;

    cluster_set_faults(c, &(struct network_faults){.latency_us = 1000, .loss = 0.1});
    cluster_run_for(c, 3600 * 1000);
    for (size_t i = 0; i < MANY; i++)
        accusations += cluster_status(c, i).stats.accusations_made;
    printf("an hour at 10 %% loss, %d nodes, seed %lu: %lu accusations, %lu deaths declared\n",
           MANY, (unsigned long)seed, (unsigned long)accusations,
           (unsigned long)cluster_false_deaths(c));
    cr_assert_eq(cluster_false_deaths(c), 0);
    cluster_set_faults(c, &(struct network_faults){.latency_us = 1000});
    cr_assert_leq(cluster_wait_everywhere(c, all_alive(), 15000), 15000);
    return accusations;
}

Test(lossy_hour_extended, no_live_node_is_declared_dead)
{
    uint64_t accusations = 0;

    for (uint64_t seed = 1; seed <= scene_seeds(10); seed++)
        accusations += lossy_hour(seed);
    cr_assert_gt(accusations, 0, "a test that cannot fail");
}

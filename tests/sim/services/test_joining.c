// SPDX-License-Identifier: Apache-2.0
/* test_joining.c - a new node does not offer the services of hosts that its source has lost */
#include <criterion/criterion.h>

#include "sim/services/services.h"
#include "tests/scenario/scene.h"

TestSuite(joining, .fini = scene_end);

enum { SOURCE = 0, NEW = 8, SEEDS = 6, STEP_MS = 20, SETTLE_MS = 20000, LOST_MS = 70000 };

static struct cluster *c;
static struct services *all;
static struct service *services[NEW];

/* Starts all nodes but the new one, each with a service. */
static void boot(uint64_t seed)
{
    c = scene_new(&(struct cluster_options){.nodes = NEW + 1, .seed = seed, .latency_ms = 20});
    all = services_new(c);
    for (size_t node = 0; node < NEW; node++) {
        cluster_start(c, node);
        services[node] = service_start(all, &(struct service_options){.node = node, .ttl_s = 300});
    }
    cluster_run_for(c, SETTLE_MS);
}

static void expect_offered(size_t first, size_t end, bool is_offered)
{
    for (size_t i = first; i < end; i++)
        cr_assert_eq(service_grade(services[i], NEW) == CHOICE_GOOD, is_offered,
                     "seed %lu: service %zu at %lu ms", (unsigned long)cluster_seed(c), i,
                     (unsigned long)(cluster_now_us(c) / 1000));
}

/* Three survivors can declare the deaths, and two cannot. */
Test(joining, services_of_lost_hosts_are_never_offered)
{
    for (size_t survivors = 2; survivors <= 3; survivors++)
        for (uint64_t seed = 1; seed <= SEEDS; seed++) {
            boot(seed);
            for (size_t node = survivors; node < NEW; node++) {
                cluster_isolate(c, node);
                services_kill_host(all, node);
            }
            cluster_run_for(c, LOST_MS);
            cluster_start(c, NEW);
            for (int ms = 0; ms < SETTLE_MS; ms += STEP_MS) {
                cluster_run_for(c, STEP_MS);
                expect_offered(survivors, NEW, false);
            }
            expect_offered(0, survivors, true);
        }
}

Test(joining, home_that_only_the_source_has_lost_is_offered_when_it_responds)
{
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        boot(seed);
        cluster_cut(c, NODES(0, 1), NODES(2, 3, 4, 5, 6, 7));
        cluster_run_for(c, LOST_MS);
        cr_assert(cluster_holds_at(c, SOURCE, member_is(2, MEMBER_UNREACHABLE)));
        cluster_start(c, NEW);
        cluster_run_for(c, 1000);
        expect_offered(2, NEW, true);
    }
}

Test(joining, service_of_a_lost_node_is_offered_when_its_check_passes)
{
    boot(1);
    services_set_route(all, 0, false);
    services_set_route(all, 1, false);
    services_ignore_partitions(all);
    cluster_cut(c, NODES(0, 1, NEW), NODES(2, 3, 4, 5, 6, 7));
    cluster_run_for(c, LOST_MS);
    cluster_start(c, NEW);
    cluster_run_for(c, SETTLE_MS);
    expect_offered(2, NEW, true);
}

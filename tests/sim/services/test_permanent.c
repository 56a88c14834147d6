// SPDX-License-Identifier: Apache-2.0
/* test_permanent.c - a permanent peer ends only by deregistration or replacement */
#include <criterion/criterion.h>

#include "sim/base/random.h"
#include "sim/services/services.h"
#include "tests/scenario/scene.h"

TestSuite(permanent, .fini = scene_end);

enum { NODES = 3, HOME = 1, PORT = 8080, SETTLE_MS = 30000, OUTAGE_MS = 300000 };

static struct cluster *c;
static struct services *all;

static void expect_after(uint64_t ms, const struct service *service, enum choice_grade grade)
{
    cluster_run_for(c, ms);
    for (size_t node = 0; node < NODES; node++)
        if (cluster_is_running(c, node))
            cr_assert_eq(service_grade(service, node), grade,
                         "seed %lu: %s has grade %d at node %zu, not %d",
                         (unsigned long)cluster_seed(c), service_id(service),
                         service_grade(service, node), node, grade);
}

static struct service *boot_seed(uint64_t seed, struct service_options options)
{
    c = scene_new(&(struct cluster_options){.seed = seed, .nodes = NODES, .seeds = NODES});
    all = services_new(c);
    cluster_boot(c);
    options.node = HOME;
    options.port = PORT;
    options.is_permanent = true;
    struct service *service = service_start(all, &options);
    expect_after(SETTLE_MS, service, CHOICE_GOOD);
    return service;
}

static struct service *boot_with(struct service_options options)
{
    return boot_seed(0, options);
}

static void expect_return(struct service *service)
{
    cr_assert(service_set_state(service, SERVICE_WORKING));
    expect_after(SETTLE_MS, service, CHOICE_GOOD);
}

static size_t take_over(const struct service *service)
{
    cluster_crash(c, HOME);
    expect_after(SETTLE_MS, service, CHOICE_GOOD);
    size_t taker = cluster_peer_home(c, 0, service_id(service));
    cr_assert_neq(taker, HOME);
    return taker;
}

Test(permanent, stays_listed_while_its_check_fails)
{
    struct service *service = boot_with((struct service_options){0});
    struct service *ordinary = service_start(all, &(struct service_options){.node = HOME});

    expect_after(SETTLE_MS, ordinary, CHOICE_GOOD);
    service_set_state(ordinary, SERVICE_STOPPED);
    for (enum service_state state = SERVICE_STOPPED; state <= SERVICE_HUNG; state++) {
        service_set_state(service, state);
        expect_after(OUTAGE_MS, service, CHOICE_FAILING);
        expect_return(service);
    }
    expect_after(0, ordinary, CHOICE_NEVER);
}

Test(permanent, returns_with_its_node_after_the_others_have_dropped_it)
{
    struct service *service = boot_with((struct service_options){0});

    service_set_state(service, SERVICE_STOPPED);
    cluster_crash(c, HOME);
    expect_after(3 * OUTAGE_MS, service, CHOICE_NEVER);
    cluster_start(c, HOME);
    expect_after(OUTAGE_MS, service, CHOICE_FAILING);
    expect_return(service);
}

Test(permanent, stays_listed_at_a_node_that_has_taken_it_over)
{
    struct service *service = boot_with((struct service_options){0});

    take_over(service);
    service_set_state(service, SERVICE_STOPPED);
    expect_after(OUTAGE_MS, service, CHOICE_FAILING);
    expect_return(service);
}

Test(permanent, outlasts_the_node_that_has_taken_it_over)
{
    struct service *service = boot_with((struct service_options){0});
    size_t taker = take_over(service);

    service_set_state(service, SERVICE_STOPPED);
    cluster_run_for(c, SETTLE_MS);
    cluster_start(c, HOME);
    expect_after(OUTAGE_MS, service, CHOICE_FAILING);
    cluster_crash(c, taker);
    expect_after(OUTAGE_MS, service, CHOICE_FAILING);
    expect_return(service);
}

Test(permanent, deregistration_holds_when_its_node_returns)
{
    struct service *service = boot_with((struct service_options){0});

    take_over(service);
    service_deregister(service, 0);
    expect_after(3 * OUTAGE_MS, service, CHOICE_NEVER);
    cluster_start(c, HOME);
    expect_after(SETTLE_MS, service, CHOICE_NEVER);
}

Test(permanent, expires_once_it_has_a_successor)
{
    struct service *service = boot_with((struct service_options){0});

    service_end(service);
    expect_after(OUTAGE_MS, service, CHOICE_FAILING);
    service_start(all, &(struct service_options){.node = HOME, .port = PORT, .archetype = 1});
    cluster_run_for(c, 2 * SETTLE_MS);
    for (size_t node = 0; node < NODES; node++)
        cr_assert_not(cluster_sees_peer(c, node, service_id(service)));
}

Test(permanent, has_no_effect_on_a_client_with_a_connection)
{
    struct service *service = boot_with((struct service_options){.is_supervised = true});

    service_set_state(service, SERVICE_STOPPED);
    cluster_crash(c, HOME);
    service_end(service);
    cluster_run_for(c, OUTAGE_MS);
    cluster_start(c, HOME);
    expect_after(OUTAGE_MS, service, CHOICE_NEVER);
}

static void fault_inject(struct service *service, struct random *random)
{
    size_t node = random_below(random, NODES);

    switch (random_below(random, 6)) {
    case 0: cluster_isolate(c, node); break;
    case 1: cluster_heal(c); break;
    case 2: services_set_route(all, node, random_chance(random, 0.5)); break;
    case 3: service_set_state(service, (enum service_state)random_below(random, 4)); break;
    default: (cluster_is_running(c, node) ? cluster_crash : cluster_start)(c, node); break;
    }
}

Test(permanent, returns_after_any_series_of_faults)
{
    for (uint64_t seed = 1; seed <= 12; seed++) {
        struct service *service = boot_seed(
            seed, (struct service_options){.binding = (enum service_binding)(seed % BINDINGS)});
        struct random random = random_stream(seed, 'P');

        for (int i = 0; i < 25; i++) {
            fault_inject(service, &random);
            cluster_run_for(c, random_below(&random, 2 * (uint64_t)SETTLE_MS));
        }
        cluster_heal(c);
        for (size_t node = 0; node < NODES; node++) {
            services_set_route(all, node, true);
            if (!cluster_is_running(c, node))
                cluster_start(c, node);
        }
        cluster_run_for(c, 2 * (uint64_t)SETTLE_MS);
        expect_return(service);
        scene_end();
    }
}

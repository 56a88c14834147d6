// SPDX-License-Identifier: Apache-2.0
/* test_recovery.c - running services keep their traffic, and those that recover get it back soon */
#include <criterion/criterion.h>

#include "sim/services/services.h"
#include "tests/scenario/scene.h"

TestSuite(recovery, .fini = scene_end);

enum { SETTLE_MS = 20000, MINUTE_MS = 60000, STEP_MS = 100 };

static struct cluster *c;
static struct services *all;

#define START(...) service_start(all, &(struct service_options){.ttl_s = 300, __VA_ARGS__})

/* Node 0 has a working service, so that no other one is chosen as a last resort. */
static void boot(size_t nodes)
{
    c = scene_new(&(struct cluster_options){.nodes = nodes, .seeds = nodes});
    all = services_new(c);
    cluster_boot(c);
    START(.node = 0);
}

/* Returns how long it takes until node 0 gives the service this grade, up to a minute. */
static uint64_t wait_for(const struct service *service, enum choice_grade grade)
{
    uint64_t waited_ms = 0;

    for (; service_grade(service, 0) != grade; waited_ms += STEP_MS) {
        cr_assert_lt(waited_ms, MINUTE_MS, "seed %lu: %s has grade %d, not %d",
                     (unsigned long)cluster_seed(c), service_id(service), service_grade(service, 0),
                     grade);
        cluster_run_for(c, STEP_MS);
    }
    return waited_ms;
}

static void expect_for(uint64_t ms, const struct service *service, enum choice_grade grade)
{
    for (uint64_t at_ms = 0; at_ms < ms; at_ms += STEP_MS) {
        cluster_run_for(c, STEP_MS);
        cr_assert_eq(service_grade(service, 0), grade, "seed %lu: %s has grade %d after %lu ms",
                     (unsigned long)cluster_seed(c), service_id(service), service_grade(service, 0),
                     (unsigned long)at_ms);
    }
}

static struct service *settled_service(struct service *service)
{
    cluster_run_for(c, SETTLE_MS);
    cr_assert_eq(service_grade(service, 0), CHOICE_GOOD);
    return service;
}

static void stop_until_noticed(struct service *service)
{
    service_set_state(service, SERVICE_STOPPED);
    wait_for(service, CHOICE_FAILING);
}

/* --- A status of 4xx at another node --- */

Test(recovery, page_that_rejects_other_nodes_stays_with_its_own)
{
    boot(3);
    struct service *once = START(.node = 1, .rejects_trials = true);
    struct service *run = settled_service(
        START(.node = 1, .rejects_trials = true, .is_supervised = true, .uses_ticket = true));
    cluster_leave(c, 1);
    expect_for(SETTLE_MS, run, CHOICE_GOOD);
    expect_for(SETTLE_MS, once, CHOICE_ORPHANED);
    cluster_start(c, 1);
    wait_for(once, CHOICE_GOOD);
    expect_for(SETTLE_MS, run, CHOICE_GOOD);
}

/* --- Second IDs --- */

Test(recovery, second_id_replaces_nothing_ten_seconds_after_a_restart)
{
    for (uint8_t interval_s = 5; interval_s <= 45; interval_s *= 3) {
        boot(1);
        struct service *web = settled_service(START(.interval_s = interval_s));
        service_set_state(web, SERVICE_STOPPED);
        cluster_run_for(c, (interval_s + 2) * UINT64_C(1000));
        service_set_state(web, SERVICE_WORKING);
        cluster_run_for(c, 10100);
        START(.server = web, .archetype = 1);
        expect_for(2 * (uint64_t)MINUTE_MS, web, CHOICE_GOOD);
    }
}

Test(recovery, second_id_replaces_no_server_that_has_returned_errors_for_ten_seconds)
{
    boot(1);
    struct service *web = settled_service(START(.node = 0));
    stop_until_noticed(web);
    service_set_state(web, SERVICE_FAILING);
    cluster_run_for(c, 10100);
    START(.server = web, .archetype = 1);
    service_set_state(web, SERVICE_WORKING);
    wait_for(web, CHOICE_GOOD);
    expect_for(SETTLE_MS, web, CHOICE_GOOD);
}

/* The client's next heartbeat is minutes away, but its connection is open. */
Test(recovery, second_id_replaces_no_connected_peer_ten_seconds_after_a_restart)
{
    boot(1);
    struct service *web = settled_service(START(.is_supervised = true));
    stop_until_noticed(web);
    service_set_state(web, SERVICE_WORKING);
    cluster_run_for(c, 10100);
    START(.server = web, .archetype = 1);
    expect_for(SETTLE_MS, web, CHOICE_GOOD);
}

Test(recovery, successor_replaces_a_peer_as_soon_as_it_registers)
{
    boot(1);
    struct service *old = settled_service(START(.port = 80));
    service_end(old);
    wait_for(old, CHOICE_FAILING);
    struct service *next = START(.port = 80, .archetype = 1, .is_unregistered = true);
    wait_for(old, CHOICE_GOOD);
    START(.server = next, .archetype = 1);
    cr_assert_leq(wait_for(old, CHOICE_NEVER), 2 * (uint64_t)STEP_MS);
}

/* --- A port that another service has borrowed --- */

static struct service *borrow_port(struct service *owner, uint8_t archetype)
{
    struct service_options options = service_options_of(owner);

    stop_until_noticed(owner);
    service_lend_port(owner);
    struct service *borrower = service_start(all, &(struct service_options){.node = options.node,
                                                                            .port = options.port,
                                                                            .archetype = archetype,
                                                                            .is_supervised = true});
    wait_for(owner, CHOICE_NEVER);
    return borrower;
}

Test(recovery, replaced_peer_returns_ten_seconds_after_its_successor_has_gone)
{
    for (unsigned variant = 0; variant < 4; variant++) {
        boot(3);
        struct service *web = settled_service(START(.node = 1));
        struct service *borrower = borrow_port(web, variant & 1);
        expect_for(SETTLE_MS, web, CHOICE_NEVER);
        if (variant & 2) {
            cluster_leave(c, 1);
            cluster_run_for(c, 1000);
            cluster_start(c, 1);
        }
        expect_for(SETTLE_MS, web, CHOICE_NEVER);
        service_end(borrower);
        cr_assert(service_set_state(web, SERVICE_WORKING));
        expect_for(9900, web, CHOICE_NEVER);
        cluster_run_for(c, 500);
        cr_assert_eq(service_grade(web, 0), CHOICE_GOOD, "variant %u", variant);
        expect_for(6 * (uint64_t)MINUTE_MS, web, CHOICE_GOOD);
    }
}

Test(recovery, replaced_peer_stays_out_while_any_newer_id_has_its_port)
{
    for (uint8_t archetype = 0; archetype < 3; archetype++) {
        boot(1);
        struct service *web = settled_service(START(.port = 80));
        service_end(borrow_port(web, 1));
        struct service *next = START(.port = 80, .is_unregistered = true);
        expect_for(8000, web, CHOICE_NEVER);
        START(.server = next, .archetype = archetype, .is_supervised = true);
        expect_for(SETTLE_MS, web, CHOICE_NEVER);
        struct service *later =
            START(.server = next, .archetype = archetype, .is_supervised = true);
        expect_for(SETTLE_MS, web, CHOICE_NEVER);
        service_end(later);
        expect_for(MINUTE_MS, web, CHOICE_NEVER);
    }
}

Test(recovery, replaced_peer_stays_out_while_its_removed_successor_still_listens)
{
    boot(1);
    struct service *web = settled_service(START(.port = 80));
    stop_until_noticed(web);
    service_lend_port(web);
    struct service *server = START(.port = 80, .is_unregistered = true);
    struct service *borrower = START(.server = server, .archetype = 1);
    wait_for(web, CHOICE_NEVER);
    service_close(borrower);
    expect_for(MINUTE_MS, web, CHOICE_NEVER);
    service_end(server);
    cr_assert(service_set_state(web, SERVICE_WORKING));
    cr_assert_leq(wait_for(web, CHOICE_GOOD), 5100);
}

/* --- Nodes that return --- */

Test(recovery, node_that_has_missed_a_replacement_does_not_undo_it)
{
    boot(4);
    struct service *old = settled_service(START(.node = 1, .binding = BIND_REMOTE, .port = 80));
    cluster_cut(c, NODES(0, 1), NODES(2, 3));
    cluster_run_for(c, MINUTE_MS);
    service_end(old);
    wait_for(old, CHOICE_FAILING);
    START(.node = 1, .binding = BIND_REMOTE, .port = 80, .archetype = 1);
    wait_for(old, CHOICE_NEVER);
    cluster_run_for(c, SETTLE_MS);
    cr_assert_eq(service_grade(old, 2), CHOICE_GOOD, "the other side checks its older copy");
    cluster_heal(c);
    expect_for(MINUTE_MS, old, CHOICE_NEVER);
    cr_assert_eq(service_grade(old, 2), CHOICE_NEVER);
}

Test(recovery, service_returns_as_soon_after_each_outage_unless_its_link_flaps)
{
    for (size_t nodes = 3; nodes <= 5; nodes++) {
        boot(nodes);
        struct service *web = settled_service(START(.node = 1, .binding = BIND_BRIDGE));
        for (int outage = 0; outage < 5; outage++) {
            cluster_isolate(c, 1);
            cluster_run_for(c, SETTLE_MS);
            cluster_heal(c);
            cr_assert_leq(wait_for(web, CHOICE_GOOD), 5000, "%zu nodes, %d", nodes, outage);
            cluster_run_for(c, outage == 0 ? 3000 : 30000);
        }
    }
}

/* The server still finishes its requests, so its check would pass. */
Test(recovery, peer_that_is_closed_after_its_node_has_restarted_stays_gone)
{
    for (uint64_t after_ms = 500; after_ms < 10000; after_ms += 500) {
        boot(3);
        struct service *server = START(.node = 1, .is_unregistered = true);
        struct service *web = settled_service(START(.server = server));
        cluster_leave(c, 1);
        cluster_run_for(c, 1000);
        cluster_start(c, 1);
        cluster_run_for(c, after_ms);
        service_close(web);
        cluster_run_for(c, SETTLE_MS);
        for (size_t node = 0; node < 3; node += 2) {
            cr_assert_eq(service_grade(web, node), CHOICE_NEVER, "%lu ms", (unsigned long)after_ms);
            cr_assert_eq(cluster_peer_ups(c, node, service_id(web)), 1, "%lu ms",
                         (unsigned long)after_ms);
        }
    }
}

/* --- Repeated checks --- */

Test(recovery, closed_port_is_checked_every_second_for_a_minute)
{
    boot(1);
    struct service *web = settled_service(START(.interval_s = 10));
    struct service *late = START(.is_late = true, .failure_threshold = 100);
    stop_until_noticed(web);
    cluster_run_for(c, 12345);
    service_set_state(web, SERVICE_WORKING);
    service_set_state(late, SERVICE_WORKING);
    cr_assert_leq(wait_for(web, CHOICE_GOOD) + wait_for(late, CHOICE_GOOD), 1100);

    stop_until_noticed(web);
    cluster_run_for(c, MINUTE_MS + 1000);
    uint64_t count = service_check_count(web);
    cluster_run_for(c, MINUTE_MS);
    cr_assert_eq(service_check_count(web) - count, 6);
}

Test(recovery, hung_service_is_checked_once_per_interval_by_each_node)
{
    boot(3);
    struct service *web = settled_service(START(.node = 1, .interval_s = 30));
    service_set_state(web, SERVICE_HUNG);
    wait_for(web, CHOICE_FAILING);
    uint64_t count = service_check_count(web);
    cluster_run_for(c, 29000);
    cr_assert_eq(service_check_count(web) - count, 2, "only the second opinions");
}

Test(recovery, silent_host_returns_within_a_timeout_and_a_second)
{
    boot(1);
    struct service *web = settled_service(START(.binding = BIND_REMOTE, .interval_s = 30));
    stop_until_noticed(web);
    cluster_run_for(c, 5000);
    service_set_state(web, SERVICE_WORKING);
    cr_assert_leq(wait_for(web, CHOICE_GOOD), 3100);
}

Test(recovery, hung_service_returns_within_a_timeout_and_an_interval)
{
    for (uint64_t hung_ms = 10000; hung_ms < 17000; hung_ms += 700) {
        boot(3);
        struct service *web = settled_service(START(.node = 1));
        service_set_state(web, SERVICE_HUNG);
        cluster_run_for(c, hung_ms);
        service_set_state(web, SERVICE_WORKING);
        cr_assert_leq(wait_for(web, CHOICE_GOOD), 7100);
    }
}

Test(recovery, pass_takes_effect_as_soon_as_the_failure_has_lasted_three_seconds)
{
    boot(1);
    struct service *web = settled_service(START(.node = 0));
    stop_until_noticed(web);
    service_set_state(web, SERVICE_WORKING);
    expect_for(2800, web, CHOICE_FAILING);
    cr_assert_leq(wait_for(web, CHOICE_GOOD), 400);
}

Test(recovery, results_that_count_towards_a_threshold_are_an_interval_apart)
{
    boot(1);
    struct service *web = settled_service(START(.failure_threshold = 3, .success_threshold = 4));
    struct service *late = START(.is_late = true, .failure_threshold = 3);
    wait_for(late, CHOICE_PENDING);
    expect_for(9800, late, CHOICE_PENDING);
    cr_assert_leq(wait_for(late, CHOICE_FAILING), 400);

    service_set_state(web, SERVICE_STOPPED);
    cr_assert_geq(wait_for(web, CHOICE_FAILING), 10000);
    service_set_state(web, SERVICE_WORKING);
    expect_for(15000, web, CHOICE_FAILING);
    cr_assert_leq(wait_for(web, CHOICE_GOOD), 1200);
}

/* At one check a second, they would need twice the rate that one host is allowed. */
Test(recovery, many_closed_ports_cause_no_backlog)
{
    boot(1);
    struct service *web = settled_service(START(.interval_s = 1));
    for (int i = 0; i < 2000; i++)
        START(.is_late = true, .archetype = 1);
    cluster_run_for(c, 10000);
    uint64_t count = service_check_count(web);
    cluster_run_for(c, 10000);
    cr_assert_geq(service_check_count(web) - count, 8);
}

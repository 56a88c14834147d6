// SPDX-License-Identifier: Apache-2.0
/* test_returning.c - a node with old data restores running peers, and no deregistered ones */
#include <criterion/criterion.h>

#include "sim/services/services.h"
#include "tests/scenario/scene.h"

TestSuite(returning, .fini = scene_end);

enum { HOME, OTHER, AWAY, NODES };
enum { SETTLE_MS = 30000, LATER_MS = 900000, DAY_MS = 86400000, LONG_MS = DAY_MS + LATER_MS };

static struct cluster *c;
static struct services *all;
static const char *id;

static void expect_after(uint64_t ms, bool is_listed)
{
    cluster_run_for(c, ms);
    for (size_t node = 0; node < NODES; node++)
        if (cluster_is_running(c, node))
            cr_assert_eq(cluster_sees_peer(c, node, id), is_listed, "seed %lu: node %zu at %lu s",
                         (unsigned long)cluster_seed(c), node,
                         (unsigned long)(cluster_now_us(c) / 1000000));
}

/* The peer is a second ID, so its check still passes after it has been deregistered. */
static struct service *boot(enum service_binding binding, bool is_permanent)
{
    c = scene_new(&(struct cluster_options){.nodes = NODES, .seeds = NODES});
    all = services_new(c);
    cluster_boot(c);
    struct service *server =
        service_start(all, &(struct service_options){.binding = binding, .is_unregistered = true});
    struct service *service = service_start(
        all,
        &(struct service_options){.server = server, .ttl_s = 300, .is_permanent = is_permanent});
    id = service_id(service);
    expect_after(SETTLE_MS, true);
    return service;
}

static void deregister_while_away(void)
{
    struct service *service = boot(BIND_ANY, false);

    cluster_crash(c, AWAY);
    service_deregister(service, HOME);
    expect_after(SETTLE_MS, false);
}

static void stop_all_for(uint64_t ms)
{
    for (size_t node = 0; node < NODES; node++)
        if (cluster_is_running(c, node))
            cluster_crash(c, node);
    cluster_run_for(c, ms);
}

static void return_before_network(uint64_t alone_ms)
{
    cluster_isolate(c, AWAY);
    cluster_start(c, AWAY);
    cluster_run_for(c, alone_ms);
    cluster_heal(c);
    expect_after(SETTLE_MS, false);
}

Test(returning, node_that_starts_before_its_network_revives_nothing)
{
    deregister_while_away();
    cluster_run_for(c, LONG_MS);
    return_before_network(SETTLE_MS);
    cr_assert_eq(cluster_peer_ups(c, OTHER, id), 1);
}

Test(returning, node_whose_crash_was_not_yet_noticed_revives_nothing)
{
    deregister_while_away();
    cluster_run_for(c, LATER_MS);
    return_before_network(SETTLE_MS);
}

Test(returning, restored_copy_is_withdrawn_when_it_becomes_a_day_old)
{
    deregister_while_away();
    cluster_run_for(c, DAY_MS - 2 * SETTLE_MS);
    return_before_network(6 * (uint64_t)SETTLE_MS);
}

Test(returning, restored_copy_is_no_own_peer_after_another_outage)
{
    deregister_while_away();
    cluster_isolate(c, AWAY);
    cluster_start(c, AWAY);
    cluster_run_for(c, SETTLE_MS);
    cr_assert(cluster_sees_peer(c, AWAY, id));
    stop_all_for(LONG_MS);
    cluster_start(c, AWAY);
    expect_after(SETTLE_MS, false);
}

Test(returning, old_copies_yield_to_a_member_that_stopped_later)
{
    for (int has_copies = 0; has_copies < 2; has_copies++) {
        struct service *service = boot(BIND_ANY, false);
        struct service *kept = has_copies ? service_start(all, &(struct service_options){0}) : NULL;
        cluster_run_for(c, SETTLE_MS);
        cluster_crash(c, AWAY);
        service_deregister(service, HOME);
        cluster_run_for(c, SETTLE_MS);
        stop_all_for(LONG_MS);
        cluster_start(c, AWAY);
        cluster_start(c, OTHER);
        expect_after(SETTLE_MS, false);
        expect_after(LATER_MS, false);
        cr_assert(kept == NULL || service_grade(kept, AWAY) == CHOICE_GOOD);
        cr_assert_eq(cluster_world(c)->nodes[AWAY].disk.earlier_count, 0);
    }
}

Test(returning, old_copies_stay_on_disk_until_a_member_is_reached)
{
    struct service *service = boot(BIND_ANY, false);

    stop_all_for(LONG_MS);
    for (size_t node = OTHER; node <= AWAY; node++) {
        cluster_start(c, node);
        expect_after(LATER_MS, false);
        cr_assert(cluster_status(c, node).converged);
        cluster_crash(c, node);
    }
    cluster_start(c, AWAY);
    expect_after(LATER_MS, false);
    cluster_start(c, OTHER);
    expect_after(SETTLE_MS, true);
    expect_after(LATER_MS, true);
    cr_assert_eq(service_grade(service, OTHER), CHOICE_GOOD);
}

Test(returning, old_copy_gets_a_whole_ttl_although_the_nodes_start_apart)
{
    struct service *service = boot(BIND_ANY, false);

    stop_all_for(LONG_MS);
    service_set_state(service, SERVICE_STOPPED);
    cluster_start(c, AWAY);
    cluster_run_for(c, LATER_MS);
    cluster_start(c, OTHER);
    expect_after(4 * (uint64_t)SETTLE_MS, true);
}

Test(returning, member_with_old_copies_does_not_outdate_recent_ones)
{
    boot(BIND_ANY, false);
    cluster_crash(c, AWAY);
    cluster_run_for(c, 3 * (uint64_t)LATER_MS);
    stop_all_for(DAY_MS - 2 * LATER_MS);
    cluster_start(c, AWAY);
    expect_after(LATER_MS, false);
    cluster_start(c, OTHER);
    expect_after(LATER_MS, true);
}

Test(returning, last_node_with_data_restores_old_copies_beside_a_reinstalled_one)
{
    boot(BIND_ANY, false);
    stop_all_for(LONG_MS);
    cluster_restart(c, HOME, DISK_NONE);
    cluster_start(c, OTHER);
    expect_after(SETTLE_MS, true);
    cluster_start(c, AWAY);
    expect_after(SETTLE_MS, true);
}

Test(returning, old_copies_do_not_yield_to_an_empty_member_that_started_first)
{
    boot(BIND_ANY, false);
    stop_all_for(LONG_MS);
    cluster_restart(c, HOME, DISK_NONE);
    cluster_run_for(c, LATER_MS);
    cluster_start(c, OTHER);
    cluster_start(c, AWAY);
    expect_after(SETTLE_MS, true);
}

/* The home node's host is switched off first, so the others see its peer expire. */
Test(returning, own_peer_survives_a_weekend_that_began_earlier_for_its_host)
{
    struct service *service = boot(BIND_ANY, false);

    cluster_crash(c, HOME);
    services_set_route(all, OTHER, false);
    services_set_route(all, AWAY, false);
    expect_after(LATER_MS, false);
    stop_all_for(LONG_MS);
    cluster_start(c, OTHER);
    cluster_start(c, AWAY);
    cluster_run_for(c, LATER_MS);
    cluster_restart(c, AWAY, DISK_LATEST); /* which must not make it look better informed */
    cluster_run_for(c, LATER_MS);
    cluster_start(c, HOME);
    expect_after(LATER_MS, true);
    cr_assert_eq(service_grade(service, OTHER), CHOICE_GOOD);
}

Test(returning, own_peers_need_no_other_member)
{
    boot(BIND_ANY, false);
    stop_all_for(LONG_MS);
    cluster_start(c, HOME);
    expect_after(SETTLE_MS, true);
}

Test(returning, backup_revives_no_permanent_peer)
{
    struct service *service = boot(BIND_LOOPBACK, true);

    cluster_copy_disk(c, HOME);
    service_deregister(service, HOME);
    expect_after(2 * (uint64_t)LATER_MS, false);
    cluster_restart(c, HOME, DISK_OLD);
    expect_after(SETTLE_MS, false);
}

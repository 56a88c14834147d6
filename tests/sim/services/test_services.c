// SPDX-License-Identifier: Apache-2.0
/* test_services.c - who gets traffic after each kind of fault
 *
 * Invariants I45 to I48 judge every moment of these scenarios. The assertions add the final state,
 * so that no test passes because of an exception. */
#include <criterion/criterion.h>

#include "sim/services/services.h"
#include "tests/scenario/scene.h"

TestSuite(traffic, .fini = scene_end);

enum { SETTLE_MS = 20000, MINUTE_MS = 60000, HOUR_MS = 3600000 };

static struct cluster *c;
static struct services *all;

#define START(...) service_start(all, &(struct service_options){__VA_ARGS__})

/* Node 0 has a working service, so that no other one is chosen as a last resort. */
static void boot(size_t nodes)
{
    c = scene_new(&(struct cluster_options){.nodes = nodes, .seeds = nodes});
    all = services_new(c);
    cluster_boot(c);
    START(.node = 0);
}

static void expect_after(uint64_t ms, const struct service *service, enum choice_grade grade)
{
    cluster_run_for(c, ms);
    for (size_t i = 0; i < cluster_nodes(c); i++)
        if (world_is_present(cluster_world(c), i))
            cr_assert_eq(service_grade(service, i), grade, "seed %lu: %s has grade %d at n%zu",
                         (unsigned long)cluster_seed(c), service_id(service),
                         service_grade(service, i), i);
    cr_assert(cluster_check(c));
}

static struct service *settled_service(struct service *service)
{
    expect_after(SETTLE_MS, service, CHOICE_GOOD);
    return service;
}

static void restart_process(struct service *service, uint64_t down_ms)
{
    service_set_state(service, SERVICE_STOPPED);
    cluster_run_for(c, down_ms);
    service_set_state(service, SERVICE_WORKING);
}

/* --- Faults of nodes --- */

Test(traffic, default_service_survives_its_node)
{
    void (*const faults[])(struct cluster *, size_t) = {cluster_crash, cluster_leave, cluster_pause,
                                                        cluster_isolate};

    for (size_t i = 0; i < sizeof(faults) / sizeof(*faults); i++) {
        boot(3);
        services_ignore_partitions(all);
        struct service *web = settled_service(START(.node = 1, .is_supervised = true));
        struct service *ticketed =
            settled_service(START(.node = 1, .is_supervised = true, .uses_ticket = true));
        faults[i](c, 1);
        expect_after(MINUTE_MS, web, CHOICE_GOOD);
        expect_after(0, ticketed, CHOICE_GOOD);
        cluster_heal_all(c);
        cluster_start_all(c);
        expect_after(MINUTE_MS, web, CHOICE_GOOD);
        cr_assert_eq(cluster_peer_home(c, 0, service_id(web)), 1);
    }
}

Test(traffic, thawed_node_takes_back_peers_whose_reports_have_changed)
{
    enum { PEERS = 8 };
    struct service *peers[PEERS];

    boot(3);
    for (size_t i = 0; i < PEERS; i++)
        peers[i] = START(.node = 1, .ttl_s = 300);
    cluster_run_for(c, SETTLE_MS);
    cluster_pause(c, 1);
    cluster_run_for(c, SETTLE_MS);
    for (size_t i = 0; i < PEERS; i++)
        service_set_weight(peers[i], 0, 5);
    cluster_run_for(c, 1000);
    cluster_resume(c, 1);
    expect_after(SETTLE_MS, peers[0], CHOICE_GOOD);
    for (size_t i = 0; i < PEERS; i++)
        cr_assert_eq(cluster_peer_home(c, 0, service_id(peers[i])), 1);
}

Test(traffic, returning_node_does_not_trust_an_old_result)
{
    boot(3);
    struct service *dead = START(.node = 1, .binding = BIND_BRIDGE, .ttl_s = 300);
    struct service *web = settled_service(START(.node = 1, .binding = BIND_BRIDGE, .ttl_s = 300));
    cluster_crash(c, 1);
    service_set_state(dead, SERVICE_STOPPED);
    expect_after(SETTLE_MS, dead, CHOICE_ORPHANED);
    cluster_start_all(c);
    for (int step = 0; step < 100; step++) {
        cluster_run_for(c, 50);
        cr_assert_neq(service_grade(dead, 0), CHOICE_GOOD, "step %d", step);
    }
    expect_after(0, web, CHOICE_GOOD);
}

/* The returning node's standby lease outlasts that of the node which has seen the failure. */
Test(traffic, end_of_a_takeover_does_not_bring_back_an_old_result)
{
    boot(3);
    struct service *dead = settled_service(START(.node = 1, .binding = BIND_REMOTE, .ttl_s = 30));
    cluster_leave(c, 1);
    cluster_run_for(c, 1000);
    service_end(dead);
    cluster_run_for(c, 4000);
    cluster_start(c, 1);
    expect_after(5000, dead, CHOICE_FAILING);
    for (int step = 0; step < MINUTE_MS / 50; step++) {
        cluster_run_for(c, 50);
        cr_assert_geq(service_grade(dead, 0), CHOICE_FAILING, "step %d", step);
    }
    expect_after(0, dead, CHOICE_NEVER);
}

Test(traffic, peer_that_was_healthy_needs_one_pass_after_its_node_returns)
{
    boot(3);
    struct service *web = settled_service(
        START(.node = 1, .binding = BIND_BRIDGE, .ttl_s = 300, .success_threshold = 2));
    cluster_crash(c, 1);
    expect_after(SETTLE_MS, web, CHOICE_ORPHANED);
    cluster_start_all(c);
    expect_after(2000, web, CHOICE_GOOD);
}

/* First while the dead ones are new, and then after they have timed out. */
static void check_beside_dead_hosts(enum service_state state)
{
    boot(1);
    struct service *web = settled_service(START(.ttl_s = 300));
    for (int i = 0; i < 1000; i++)
        service_set_state(
            START(.binding = BIND_REMOTE, .archetype = 1, .ttl_s = 300, .is_late = true), state);
    for (int round = 0; round < 2; round++) {
        service_set_state(web, SERVICE_FAILING);
        expect_after(8000, web, CHOICE_FAILING);
        service_set_state(web, SERVICE_WORKING);
        expect_after(8000, web, CHOICE_GOOD);
    }
}

Test(traffic, silent_hosts_do_not_delay_other_checks)
{
    check_beside_dead_hosts(SERVICE_STOPPED);
}

Test(traffic, hung_services_do_not_delay_other_checks)
{
    check_beside_dead_hosts(SERVICE_HUNG);
}

/* The node crashes before it has noticed, so the others cannot tell which services hang. */
Test(traffic, hung_services_do_not_delay_a_takeover)
{
    enum { SERVICES = 1000, WORKING_EVERY = 50 };
    struct service *services[SERVICES];

    boot(3);
    for (size_t i = 0; i < SERVICES; i++)
        services[i] = START(.node = 1, .ttl_s = 300);
    cluster_run_for(c, SETTLE_MS);
    for (size_t i = 0; i < SERVICES; i++)
        if (i % WORKING_EVERY != 0)
            service_set_state(services[i], SERVICE_HUNG);
    cluster_crash(c, 1);
    cluster_run_for(c, SETTLE_MS);
    for (size_t i = 0; i < SERVICES; i++)
        cr_assert_eq(service_grade(services[i], 0) == CHOICE_GOOD, i % WORKING_EVERY == 0);
    cr_assert(cluster_check(c));
}

/* After its third isolation, a node is in contact for a while before the others readmit it. */
Test(traffic, node_on_probation_keeps_its_check)
{
    boot(3);
    struct service *web = settled_service(START(.node = 1, .binding = BIND_BRIDGE, .ttl_s = 300));
    for (uint16_t weight = 2; weight <= 4; weight++) {
        cluster_isolate(c, 1);
        cluster_run_for(c, SETTLE_MS);
        service_set_weight(web, 0, weight);
        cluster_run_for(c, 1000);
        cluster_heal(c);
        cluster_run_for(c, SETTLE_MS / 2);
        cr_assert_eq(cluster_peer_home(c, 0, service_id(web)), 1);
    }
    expect_after(MINUTE_MS, web, CHOICE_GOOD);
}

/* Node 0 gets the returning node's record through node 2, while it still considers that node dead.
 */
Test(traffic, taking_a_check_back_does_not_hide_the_peer)
{
    for (uint64_t away_ms = SETTLE_MS; away_ms < SETTLE_MS + 10000; away_ms += 1000) {
        boot(3);
        struct service *web = settled_service(START(.node = 1, .binding = BIND_REMOTE));
        for (int outage = 0; outage < 3; outage++) {
            cluster_isolate(c, 1);
            cluster_run_for(c, away_ms);
            cluster_heal(c);
            cluster_cut(c, NODES(0), NODES(1));
            cluster_run_for(c, SETTLE_MS);
            cluster_heal(c);
        }
        expect_after(MINUTE_MS, web, CHOICE_GOOD);
        cr_assert_eq(cluster_peer_downs(c, 0, service_id(web)), 0);
        cr_assert_eq(cluster_peer_downs(c, 2, service_id(web)), 0);
    }
}

/* Repeats a service's registration at node 0, without its last result. */
static void register_again(const struct service *service, bool keeps_connection, bool is_supervised)
{
    uint8_t seen[OBSERVED_MAX_BYTES];
    struct gossip_peer_info info;
    struct record record;
    struct health health;

    cr_assert(gossip_peer_find(cluster_core(c, 0), span_of_text(service_id(service)), &info));
    struct blob *copy = blob_new(blob_span(info.record));
    statement_record_of(copy, &record);
    cr_assert(health_read(&record, &health));
    health.sight = SEEN_NOTHING;
    record.peer.is_supervised = is_supervised;
    struct gossip_registration again = {
        .peer = record.peer, .seen = health_write(&health, seen), .conn_set = keeps_connection};
    cr_assert_eq(cluster_register_as(c, 0, &again), RESULT_OK);
    blob_release(copy);
}

/* The host program takes the last result from its own copy of the record, which may be behind. */
Test(traffic, registration_that_misses_the_last_result_is_checked_at_once)
{
    boot(1);
    struct service *web = START(.node = 0);
    expect_after(1000, web, CHOICE_GOOD);
    register_again(web, false, false);
    expect_after(100, web, CHOICE_GOOD);
}

Test(traffic, client_that_is_no_supervisor_need_not_reconnect)
{
    boot(1);
    struct service *web = settled_service(START(.ttl_s = 30));
    register_again(web, true, false);
    cluster_run_for(c, SETTLE_MS);
    cluster_crash(c, 0);
    cluster_start(c, 0);
    expect_after(SETTLE_MS, web, CHOICE_GOOD);
    restart_process(web, 6000);
    expect_after(MINUTE_MS, web, CHOICE_GOOD);
}

/* The supervisor is frozen, so it sends no heartbeats. */
Test(traffic, open_connection_of_a_supervisor_lets_checks_renew_its_lease)
{
    boot(1);
    struct service *web = settled_service(START(.ttl_s = 15));
    register_again(web, true, true);
    expect_after(MINUTE_MS, web, CHOICE_GOOD);
}

Test(traffic, peer_that_returns_with_a_report_follows_its_host)
{
    boot(3);
    services_ignore_partitions(all);
    struct service *web = settled_service(START(.node = 1));
    for (uint16_t weight = 2; weight <= 4; weight++) {
        cluster_isolate(c, 1);
        cluster_run_for(c, SETTLE_MS);
        cluster_heal(c);
        for (int second = 0; second < 10; second++) {
            service_set_weight(web, 1, (uint16_t)(weight + second));
            cluster_run_for(c, 1000);
        }
    }
    cluster_run_for(c, MINUTE_MS);
    services_readdress(all, 1);
    expect_after(MINUTE_MS, web, CHOICE_GOOD);
}

/* Node 0 declares node 2 dead during a partition, and later tells node 1 how long ago that was. */
Test(traffic, backdated_death_leaves_time_for_a_takeover)
{
    boot(3);
    struct service *web = settled_service(START(.node = 2));
    cluster_crash(c, 1);
    cluster_run_for(c, 8000);
    cluster_isolate(c, 0);
    cluster_start(c, 1);
    cluster_run_for(c, 30000);
    cluster_crash(c, 2);
    cluster_run_for(c, 1000);
    cluster_heal(c);
    expect_after(MINUTE_MS, web, CHOICE_GOOD);
}

Test(traffic, isolated_node_keeps_its_list)
{
    boot(3);
    struct service *web = settled_service(START(.node = 1, .is_supervised = true));
    struct service *own = settled_service(START(.node = 2));
    cluster_isolate(c, 2);
    cluster_run_for(c, 10 * (uint64_t)MINUTE_MS);
    cr_assert_eq(service_grade(web, 2), CHOICE_ORPHANED);
    cluster_heal(c);
    expect_after(MINUTE_MS, own, CHOICE_GOOD);
}

Test(traffic, isolated_node_does_not_remove_what_others_have_taken_over)
{
    boot(3);
    struct service *db = settled_service(START(.node = 2, .binding = BIND_REMOTE));
    cluster_isolate(c, 2);
    cluster_run_for(c, MINUTE_MS);
    cluster_heal(c);
    expect_after(MINUTE_MS, db, CHOICE_GOOD);
}

Test(traffic, paused_copy_does_not_revive_a_failing_service)
{
    boot(3);
    struct service *web = settled_service(START(.node = 1, .ttl_s = 300));
    cluster_isolate(c, 1);
    service_set_state(web, SERVICE_HUNG);
    cluster_run_for(c, SETTLE_MS);
    cluster_heartbeat(c, 0, service_id(web)); /* node 0 adopts it */
    cluster_run_for(c, SETTLE_MS);
    cluster_heal(c);
    for (int i = 0; i < SETTLE_MS / 100; i++) {
        cluster_run_for(c, 100);
        cr_assert_neq(service_grade(web, 1), CHOICE_GOOD);
    }
}

Test(traffic, adopted_container_of_another_host_does_not_hide_a_successor)
{
    boot(3);
    START(.node = 1, .binding = BIND_BRIDGE, .port = 80, .archetype = 1, .ttl_s = 300);
    struct service *old = START(.node = 0, .binding = BIND_BRIDGE, .port = 80, .ttl_s = 300);
    cluster_run_for(c, SETTLE_MS);
    cluster_crash_all(c);
    service_end(old);
    cluster_start(c, 0);
    cluster_start(c, 2);
    cluster_run_for(c, SETTLE_MS);
    settled_service(START(.node = 0, .binding = BIND_BRIDGE, .port = 80, .archetype = 1));
    cr_assert_neq(service_grade(old, 0), CHOICE_GOOD);
}

Test(traffic, first_list_after_a_long_outage_is_complete)
{
    boot(3);
    struct service *web = START(.node = 1, .is_supervised = true);
    struct service *db = settled_service(START(.node = 2));
    cluster_crash_all(c);
    cluster_run_for(c, HOUR_MS);
    cluster_start_all(c);
    cr_assert_leq(cluster_wait_at(c, 0, converged(), SETTLE_MS), SETTLE_MS);
    cr_expect(cluster_sees_peer(c, 0, service_id(web)) && cluster_sees_peer(c, 0, service_id(db)));
    expect_after(SETTLE_MS, db, CHOICE_GOOD);
}

/* Node 1 saves the new epoch of node 0 in a run that ends before it has restored its leases. */
Test(traffic, second_crash_after_a_long_outage_loses_no_service)
{
    boot(3);
    struct service *web = settled_service(START(.node = 1));
    cluster_crash_all(c);
    cluster_run_for(c, MINUTE_MS);
    cluster_start(c, 0);
    cluster_start(c, 1);
    cluster_run_for(c, 3000);
    cluster_crash(c, 1);
    cluster_start(c, 2);
    cluster_run_for(c, SETTLE_MS);
    cluster_start(c, 1);
    expect_after(SETTLE_MS, web, CHOICE_GOOD);
}

Test(traffic, restart_with_a_fast_clock_resumes_checks)
{
    boot(3);
    struct service *web = settled_service(START(.node = 1, .binding = BIND_LOOPBACK));
    cluster_crash(c, 1);
    cluster_set_clock(c, 1, HOUR_MS);
    cluster_start(c, 1);
    cluster_run_for(c, 1000);
    cluster_set_clock(c, 1, 0);
    expect_after(MINUTE_MS, web, CHOICE_GOOD);
}

Test(traffic, supervised_peer_without_a_check_expires_visibly_after_a_power_cut)
{
    for (size_t nodes = 1; nodes <= 3; nodes += 2) {
        struct gossip_registration registration = cluster_registration("db", 15);

        registration.peer.is_supervised = true;
        boot(nodes);
        cr_assert_eq(cluster_register_as(c, 0, &registration), RESULT_OK);
        cluster_run_for(c, 3000);
        cluster_crash_all(c);
        cluster_run_for(c, MINUTE_MS);
        cluster_start_all(c);
        cluster_run_for(c, 2000);
        cr_assert(cluster_sees_peer(c, nodes - 1, "db"), "%zu nodes", nodes);
        cluster_run_for(c, SETTLE_MS);
        cr_assert_not(cluster_sees_peer(c, nodes - 1, "db"));
        cr_assert(cluster_check(c));
    }
}

Test(traffic, downtime_of_a_node_does_not_count_as_failed_checks)
{
    void (*const faults[])(struct cluster *, size_t) = {cluster_crash, cluster_pause};

    for (size_t i = 0; i < sizeof(faults) / sizeof(*faults); i++) {
        boot(1);
        struct service *web = settled_service(START(.ttl_s = 30));
        faults[i](c, 0);
        cluster_run_for(c, MINUTE_MS);
        service_set_state(web, SERVICE_STOPPED);
        cluster_resume(c, 0);
        cluster_start_all(c);
        restart_process(web, 18000);
        expect_after(SETTLE_MS, web, CHOICE_GOOD);
    }
}

/* --- Dead hosts --- */

Test(traffic, service_of_a_dead_host_gets_no_traffic)
{
    boot(3);
    struct service *db = settled_service(START(.node = 1, .ttl_s = 300));
    services_kill_host(all, 1);
    expect_after(MINUTE_MS / 2, db, CHOICE_ORPHANED);
}

Test(traffic, container_of_another_host_keeps_no_peer_alive)
{
    boot(3);
    struct service *orders = START(.node = 2, .binding = BIND_BRIDGE, .port = 80, .archetype = 1);
    struct service *payments =
        settled_service(START(.node = 1, .binding = BIND_BRIDGE, .port = 80));
    services_kill_host(all, 1);
    expect_after(MINUTE_MS, payments, CHOICE_NEVER);
    expect_after(0, orders, CHOICE_GOOD);
}

Test(traffic, dead_peers_delay_neither_takeovers_nor_own_checks)
{
    enum { PEERS = 5020, RUNNING_EVERY = 251 };
    static struct service *peers[PEERS];

    boot(2);
    struct service *own = START(.node = 0);
    for (size_t i = 0; i < PEERS; i++)
        peers[i] = START(.node = 1, .binding = BIND_REMOTE, .timeout_s = 10);
    cluster_run_for(c, 13000);
    for (size_t i = 0; i < PEERS; i++)
        if (i % RUNNING_EVERY != 0)
            service_end(peers[i]);
    services_kill_host(all, 1);
    cluster_run_for(c, 12000);
    service_end(own);
    cluster_run_for(c, 12000);
    for (size_t i = 0; i < PEERS; i++)
        cr_assert_eq(service_grade(peers[i], 0) == CHOICE_GOOD, i % RUNNING_EVERY == 0);
}

/* --- Addresses --- */

Test(traffic, service_follows_the_address_of_its_host)
{
    boot(3);
    struct service *web = settled_service(START(.node = 1));
    services_readdress(all, 1);
    expect_after(SETTLE_MS, web, CHOICE_GOOD);
    cluster_crash(c, 1);
    services_readdress(all, 1);
    cluster_run_for(c, 10000);
    cluster_start(c, 1);
    expect_after(SETTLE_MS, web, CHOICE_GOOD);
}

Test(traffic, node_with_an_empty_disk_follows_the_services_of_its_host)
{
    const enum disk disks[] = {DISK_NONE, DISK_KEY_ONLY};

    for (size_t i = 0; i < sizeof(disks) / sizeof(*disks); i++) {
        boot(3);
        struct service *web = settled_service(START(.node = 1));
        cluster_crash(c, 1);
        cluster_run_for(c, SETTLE_MS);
        cluster_restart(c, 1, disks[i]);
        expect_after(SETTLE_MS, web, CHOICE_GOOD);
        services_readdress(all, 1);
        expect_after(MINUTE_MS, web, CHOICE_GOOD);
    }
}

/* Only another member says that the peer is local, and that member may lie. */
Test(traffic, inherited_check_does_not_move_to_loopback)
{
    struct gossip_peer_info info;
    struct record record;
    struct health health;

    boot(3);
    struct service *web = settled_service(START(.node = 1));
    struct span id = span_of_text(service_id(web));
    cluster_crash(c, 1);
    cluster_restart(c, 1, DISK_NONE);
    expect_after(SETTLE_MS, web, CHOICE_GOOD);
    cr_assert(gossip_peer_find(cluster_core(c, 1), id, &info));
    statement_record_of(info.record, &record);
    cr_assert(record.peer.placement.origin == placement_origin(cluster_tag(c, 1)));
    struct gossip_command *command =
        &(struct gossip_command){.kind = GOSSIP_RELOCATE,
                                 .relocation = {id, record.seq, span_of_text("127.0.0.1"),
                                                addr_loopback(ADDR_IPV4, record.peer.port), true}};
    gossip_command(cluster_core(c, 1), world_time(cluster_world(c), 1), &command, 1);
    cr_assert(gossip_peer_find(cluster_core(c, 1), id, &info));
    statement_record_of(info.record, &record);
    cr_assert(health_read(&record, &health) && !addr_is_loopback(&health.at));
}

Test(traffic, service_that_a_heartbeat_has_brought_home_still_follows_its_address)
{
    boot(2);
    struct service *web = settled_service(START(.node = 1, .ttl_s = 300));
    cluster_pause(c, 1);
    cluster_run_for(c, SETTLE_MS);
    service_set_state(web, SERVICE_STOPPED); /* so that no trial takes the check back */
    cluster_resume(c, 1);
    cluster_run_for(c, SETTLE_MS);
    cluster_crash(c, 0);
    cluster_run_for(c, SETTLE_MS);
    cr_assert_eq(cluster_heartbeat(c, 1, service_id(web)), RESULT_OK);
    service_set_state(web, SERVICE_WORKING);
    services_readdress(all, 1);
    expect_after(SETTLE_MS, web, CHOICE_GOOD);
}

Test(traffic, service_is_listed_where_it_listens)
{
    boot(2);
    for (enum service_binding binding = BIND_ANY; binding < BINDINGS; binding++) {
        struct service *late = START(.node = 1, .binding = binding, .is_late = true);
        struct service *early = START(.node = 1, .binding = binding);
        cluster_run_for(c, 3000);
        service_set_state(late, SERVICE_WORKING);
        expect_after(SETTLE_MS, late, CHOICE_GOOD);
        expect_after(0, early, CHOICE_GOOD);
    }
}

/* --- Lost routes --- */

Test(traffic, lost_route_moves_both_ids_of_a_server)
{
    boot(3);
    struct service *web = settled_service(START(.node = 1, .binding = BIND_REMOTE));
    cluster_run_for(c, 1000);
    struct service *metrics = START(.server = web, .archetype = 1);
    cluster_run_for(c, 1000);
    services_set_route(all, 1, false);
    expect_after(MINUTE_MS, web, CHOICE_GOOD);
    services_set_route(all, 1, true);
    expect_after(SETTLE_MS, web, CHOICE_GOOD);
    expect_after(0, metrics, CHOICE_GOOD);
}

Test(traffic, only_a_node_with_a_route_takes_over)
{
    boot(5);
    struct service *web = START(.node = 1);
    for (size_t i = 2; i < 5; i++)
        services_set_route(all, i, false);
    settled_service(web);
    cluster_crash(c, 1);
    expect_after(MINUTE_MS, web, CHOICE_GOOD);
    cr_assert_eq(cluster_peer_home(c, 2, service_id(web)), 0);
}

/* --- Several IDs at one address --- */

Test(traffic, clock_that_is_set_back_replaces_no_peer)
{
    boot(1);
    struct service *web = settled_service(START(.binding = BIND_BRIDGE)); /* no known socket */
    settled_service(START(.server = web, .archetype = 1));
    cluster_set_clock(c, 0, -MINUTE_MS);
    cluster_run_for(c, 6000);
    restart_process(web, 6000);
    expect_after(MINUTE_MS, web, CHOICE_GOOD);
}

Test(traffic, permanent_id_outlives_the_id_of_each_start)
{
    boot(1);
    struct service *web = START(.ttl_s = 60);
    struct service *first = settled_service(START(.server = web, .archetype = 1, .ttl_s = 60));
    service_end(first);
    restart_process(web, SETTLE_MS);
    START(.server = web, .archetype = 1);
    expect_after(SETTLE_MS, web, CHOICE_GOOD);
    expect_after(0, first, CHOICE_NEVER);
}

Test(traffic, permanent_id_outlives_a_restart_of_both_its_server_and_its_node)
{
    for (size_t nodes = 1; nodes <= 4; nodes++) {
        for (uint64_t down_ms = 3000; down_ms < MINUTE_MS; down_ms *= 8) {
            boot(nodes);
            struct service *metrics = START(.ttl_s = 60);
            struct service *first =
                settled_service(START(.server = metrics, .archetype = 1, .ttl_s = 60));
            cluster_crash(c, 0);
            cluster_run_for(c, down_ms);
            service_end(first);
            restart_process(metrics, 100);
            cluster_start(c, 0);
            cluster_run_for(c, 1000);
            START(.server = metrics, .archetype = 1);
            expect_after(SETTLE_MS, metrics, CHOICE_GOOD);
            expect_after(0, first, CHOICE_NEVER);
        }
    }
}

Test(traffic, successor_keeps_no_peer_alive)
{
    boot(3);
    struct service *old = settled_service(START(.node = 1, .port = 80, .ttl_s = 30));
    service_end(old);
    cluster_run_for(c, 6000);
    START(.node = 1, .port = 80, .archetype = 1);
    expect_after(MINUTE_MS, old, CHOICE_NEVER);
}

Test(traffic, second_id_after_a_restart_of_its_node_replaces_no_local_peer)
{
    for (uint64_t down_ms = 100; down_ms <= 100000; down_ms *= 10) {
        boot(3);
        struct service *servers[] = {START(.node = 1), START(.node = 1, .binding = BIND_LOOPBACK),
                                     settled_service(START(.node = 1))};
        restart_process(servers[2], 100); /* it no longer has the socket that it registered with */
        cluster_run_for(c, MINUTE_MS);
        cluster_crash(c, 1);
        cluster_run_for(c, down_ms);
        cluster_start(c, 1);
        for (uint8_t i = 0; i < 3; i++)
            START(.server = servers[i], .archetype = i);
        for (size_t i = 0; i < 3; i++)
            expect_after(SETTLE_MS, servers[i], CHOICE_GOOD);
    }
}

Test(traffic, restart_during_a_takeover_leaves_no_second_record)
{
    boot(3);
    struct service *old =
        settled_service(START(.ttl_s = 60, .node = 1, .port = 80, .is_supervised = true));
    cluster_crash(c, 1);
    cluster_run_for(c, SETTLE_MS);
    service_end(old);
    struct service *next = START(.node = 1, .port = 80, .is_supervised = true);
    cluster_run_for(c, MINUTE_MS);
    cluster_start(c, 1);
    expect_after(SETTLE_MS, old, CHOICE_NEVER);
    expect_after(0, next, CHOICE_GOOD);
}

Test(traffic, second_opinion_does_not_mistake_a_successor)
{
    boot(3);
    struct service *old = settled_service(START(.node = 1, .binding = BIND_REMOTE, .port = 80));
    service_end(old);
    cluster_run_for(c, 1000); /* its next check is waiting for the timeout */
    START(.node = 1, .binding = BIND_REMOTE, .port = 80);
    expect_after(MINUTE_MS, old, CHOICE_NEVER);
}

Test(traffic, second_opinion_sees_a_successor_despite_a_fast_clock)
{
    boot(3);
    cluster_set_clock(c, 1, HOUR_MS);
    struct service *old = settled_service(START(.node = 1, .binding = BIND_REMOTE, .port = 80));
    service_end(old);
    cluster_run_for(c, 1000);
    START(.node = 1, .binding = BIND_REMOTE, .port = 80);
    cluster_run_for(c, 300);
    services_set_route(all, 1, false);
    expect_after(MINUTE_MS, old, CHOICE_NEVER);
}

Test(traffic, check_that_times_out_in_a_freeze_is_interrupted)
{
    boot(3);
    struct service *old = settled_service(START(.node = 1, .binding = BIND_REMOTE, .port = 80));
    service_end(old);
    cluster_run_for(c, 300);
    cluster_pause(c, 1);
    cluster_run_for(c, 1100);
    cluster_resume(c, 1);
    START(.node = 1, .binding = BIND_REMOTE, .port = 80);
    expect_after(MINUTE_MS, old, CHOICE_NEVER);
}

Test(traffic, first_pass_after_a_freeze_may_have_reached_a_successor)
{
    boot(1);
    struct service *old = settled_service(START(.binding = BIND_BRIDGE, .port = 80, .ttl_s = 300));
    service_end(old);
    cluster_run_for(c, 4000);
    cluster_pause(c, 0);
    struct service *next = START(.binding = BIND_BRIDGE, .port = 80, .is_unregistered = true);
    cluster_run_for(c, SETTLE_MS);
    cluster_resume(c, 0);
    cluster_run_for(c, 1000);
    START(.server = next);
    expect_after(6000, old, CHOICE_NEVER);
}

Test(traffic, hung_successor_replaces_a_peer)
{
    boot(1);
    struct service *old = settled_service(START(.port = 80, .ttl_s = 300));
    service_end(old);
    cluster_run_for(c, 6000);
    service_set_state(START(.port = 80, .archetype = 1), SERVICE_HUNG);
    expect_after(SETTLE_MS, old, CHOICE_NEVER);
}

Test(traffic, takeover_after_a_clock_was_set_back_replaces_no_peer)
{
    boot(3);
    struct service *web = settled_service(START(.node = 1, .ttl_s = 300));
    cluster_set_clock(c, 1, -HOUR_MS);
    struct service *admin = settled_service(START(.server = web, .archetype = 1, .ttl_s = 300));
    restart_process(web, 6000);
    cluster_crash(c, 1);
    expect_after(SETTLE_MS, admin, CHOICE_GOOD);
    expect_after(0, web, CHOICE_GOOD);
}

Test(traffic, reboot_with_a_new_address_leaves_no_second_record)
{
    boot(3);
    struct service *old = settled_service(START(.node = 1, .port = 80, .is_supervised = true));
    services_kill_host(all, 1);
    services_readdress(all, 1);
    cluster_run_for(c, MINUTE_MS);
    cluster_start(c, 1);
    cluster_run_for(c, 3000);
    START(.node = 1, .port = 80, .is_supervised = true);
    expect_after(SETTLE_MS, old, CHOICE_NEVER);
}

Test(traffic, returning_node_revives_no_peer_that_the_cluster_has_removed)
{
    for (int is_supervised = 0; is_supervised <= 1; is_supervised++) {
        boot(3);
        struct service *old =
            settled_service(START(.node = 1, .port = 80, .is_supervised = is_supervised));
        cluster_crash(c, 1);
        cluster_run_for(c, SETTLE_MS);
        service_end(old);
        expect_after(MINUTE_MS, old, CHOICE_NEVER);
        START(.node = 1, .port = 80, .is_unregistered = true);
        cluster_start(c, 1);
        expect_after(SETTLE_MS, old, CHOICE_NEVER);
        cr_assert_eq(cluster_peer_ups(c, 0, service_id(old)), 1);
    }
}

Test(traffic, ticket_keeps_a_peer_whose_check_cannot_move)
{
    boot(3);
    struct service *web = settled_service(START(.node = 1, .binding = BIND_SECOND_NETWORK,
                                                .is_supervised = true, .uses_ticket = true));
    cluster_crash(c, 1);
    expect_after(MINUTE_MS, web, CHOICE_GOOD);
    cluster_start(c, 1);
    expect_after(SETTLE_MS, web, CHOICE_GOOD);
    cr_assert_eq(cluster_peer_home(c, 0, service_id(web)), 1);
    cr_assert_eq(cluster_peer_downs(c, 0, service_id(web)), 0);
}

Test(traffic, takeover_does_not_keep_a_peer_whose_ticket_has_stopped)
{
    static const struct {
        void (*fault)(struct cluster *, size_t);
        uint64_t alive_ms, closed_ms;
    } cases[] = {{cluster_crash, 0, 0},
                 {cluster_leave, 0, 0},
                 {cluster_pause, SETTLE_MS, 0},
                 {cluster_pause, 0, 12000}};

    for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
        boot(3);
        struct service *old = settled_service(
            START(.node = 1, .port = 80, .is_supervised = true, .uses_ticket = true));
        cases[i].fault(c, 1);
        cluster_run_for(c, cases[i].alive_ms);
        service_end(old);
        cluster_run_for(c, cases[i].closed_ms);
        START(.node = 1, .port = 80, .is_unregistered = true);
        expect_after(MINUTE_MS / 2, old, CHOICE_NEVER);
    }
}

Test(traffic, other_program_gets_no_traffic_of_a_supervised_peer_that_was_away)
{
    for (unsigned variant = 0; variant < 8; variant++) {
        bool was_taken_over = variant & 1, has_node = variant & 2, is_remote = variant & 4;
        struct service_options options = {.node = 1,
                                          .binding = is_remote ? BIND_REMOTE : BIND_ANY,
                                          .port = 80,
                                          .ttl_s = 30,
                                          .is_supervised = true,
                                          .uses_ticket = true};

        boot(3);
        struct service *old = settled_service(service_start(all, &options));
        cluster_crash(c, 1);
        cluster_run_for(c, was_taken_over ? SETTLE_MS : 0);
        service_end(old);
        cluster_run_for(c, 8000);
        if (has_node)
            cluster_start(c, 1);
        cluster_run_for(c, is_remote ? 3000 : 0); /* only a local socket needs no failed check */
        options.is_unregistered = true;
        service_start(all, &options);
        for (int step = 0; step < MINUTE_MS / 200; step++) {
            cluster_run_for(c, 200);
            cr_assert_neq(service_grade(old, 0), CHOICE_GOOD, "variant %u, step %d", variant, step);
        }
        expect_after(0, old, CHOICE_NEVER);
    }
}

/* In the larger cluster, most of the nodes that get the ticket do not try the check. */
Test(traffic, supervised_peer_that_was_away_returns_with_its_ticket)
{
    for (unsigned variant = 0; variant < 4; variant++) {
        boot(variant & 2 ? 40 : 3);
        struct service *web = settled_service(
            START(.node = 1, .ttl_s = 300, .is_supervised = true, .uses_ticket = true));
        cluster_crash(c, 1);
        cluster_run_for(c, variant & 1 ? SETTLE_MS : 0);
        restart_process(web, 8000);
        expect_after(7000, web, CHOICE_GOOD);
        expect_after(MINUTE_MS, web, CHOICE_GOOD);
    }
}

Test(traffic, supervised_peer_expires_if_its_client_does_not_return)
{
    for (size_t nodes = 1; nodes <= 3; nodes += 2) {
        boot(nodes);
        struct service *old = settled_service(START(.port = 80, .is_supervised = true));
        cluster_crash(c, 0);
        service_end(old);
        START(.port = 80, .is_unregistered = true);
        cluster_run_for(c, MINUTE_MS);
        cluster_start(c, 0);
        expect_after(SETTLE_MS, old, CHOICE_NEVER);
    }
}

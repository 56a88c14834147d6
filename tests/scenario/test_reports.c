// SPDX-License-Identifier: Apache-2.0
/* test_reports.c - reports, maintenance and repeated writes in simulated clusters */
#include <criterion/criterion.h>
#include <string.h>

#include "tests/scenario/scene.h"

TestSuite(reports, .fini = scene_end);

enum { TTL_S = 30, HEAL_MS = 60000 };

static const struct health_change maintain = {.maintenance = MAINTENANCE_ON},
                                  resume = {.maintenance = MAINTENANCE_OFF},
                                  healthy = {.state = HEALTH_HEALTHY},
                                  unhealthy = {.state = HEALTH_UNHEALTHY},
                                  kept = {.state = HEALTH_UNHEALTHY, .is_kept = true};

static void write_port(struct cluster *c, size_t node, uint16_t port)
{
    struct gossip_registration registration = cluster_registration("p", TTL_S);

    registration.peer.port = port;
    cr_assert_eq(cluster_register_as(c, node, &registration), RESULT_OK);
}

static enum gossip_result send_command(struct cluster *c, size_t node, struct command command)
{
    command.peer_id = span_of_text("p");
    uint64_t request = cluster_ask_home(c, node, &command);

    for (int ms = 0; ms < 5000 && !cluster_answer(c, request).is_done; ms++)
        cluster_run_for(c, 1);
    cr_assert(cluster_answer(c, request).is_done);
    cluster_run_for(c, 5);
    return cluster_answer(c, request).result;
}

static void report(struct cluster *c, size_t node, struct health_change change)
{
    cr_assert_eq(send_command(c, node, (struct command){COMMAND_REPORT, .change = change}),
                 RESULT_OK);
}

/* Returns three nodes that list the peer "p" with port 1. Its home is node 0. */
static struct cluster *three_with_peer(void)
{
    struct cluster *c = scene_of(3, 1);

    cluster_set_wait(c, WAIT_NEARBY);
    write_port(c, 0, 1);
    cr_assert(scene_settles(c, 5000));
    return c;
}

static void heal(struct cluster *c)
{
    cluster_heal(c);
    cr_assert_leq(cluster_wait_everywhere(c, settled(), HEAL_MS), HEAL_MS);
    cluster_run_for(c, 100);
}

static void expect_peer(struct cluster *c, unsigned port, enum health_state state, bool maintenance)
{
    for (size_t i = 0; i < cluster_nodes(c); i++) {
        struct gossip_peer_info info;
        struct record record;
        struct health health;

        cr_assert(gossip_peer_find(cluster_core(c, i), span_of_text("p"), &info) && info.visible);
        statement_record_of(info.record, &record);
        (void)health_read(&record, &health);
        cr_assert_eq(record.peer.port, port, "n%zu", i);
        cr_assert_eq(health.report.state, state, "n%zu", i);
        cr_assert_eq(health.report.is_in_maintenance, maintenance, "n%zu", i);
    }
}

Test(reports, update_and_maintenance_both_apply_in_either_order)
{
    for (int is_update_first = 0; is_update_first < 2; is_update_first++) {
        struct cluster *c = three_with_peer();

        cluster_isolate(c, 2);
        if (is_update_first)
            write_port(c, 2, 2);
        report(c, 1, maintain);
        if (!is_update_first)
            write_port(c, 2, 2);
        heal(c);
        expect_peer(c, 2, HEALTH_UNKNOWN, true);
    }
}

Test(reports, report_does_not_undo_a_deregistration)
{
    struct cluster *c = three_with_peer();

    cluster_isolate(c, 2);
    cr_assert_eq(cluster_deregister(c, 0, "p"), RESULT_OK);
    report(c, 2, healthy);
    heal(c);
    cr_assert(cluster_holds_everywhere(c, peer_hidden("p")));
}

Test(reports, deregistration_ends_maintenance_that_its_node_has_missed)
{
    struct cluster *c = three_with_peer();

    cluster_isolate(c, 2);
    report(c, 2, maintain);
    cr_assert_eq(cluster_deregister(c, 0, "p"), RESULT_OK);
    write_port(c, 0, 2);
    heal(c);
    expect_peer(c, 2, HEALTH_UNKNOWN, false);
}

Test(reports, only_a_kept_report_outlasts_a_registration_that_has_missed_it)
{
    for (int is_kept = 0; is_kept < 2; is_kept++) {
        struct cluster *c = three_with_peer();

        cluster_isolate(c, 2);
        report(c, 0, is_kept ? kept : unhealthy);
        write_port(c, 2, 2);
        heal(c);
        expect_peer(c, 2, is_kept ? HEALTH_UNHEALTHY : HEALTH_UNKNOWN, false);
    }
}

/* Node 2 drops the peer as an orphan, or lets its own lease expire, while node 0 renews it. */
Test(reports, kept_report_outlasts_an_expiry_on_one_side_of_a_partition)
{
    for (size_t home = 0; home <= 2; home += 2) {
        struct cluster *c = three_with_peer();

        write_port(c, home, 3);
        report(c, 1, kept);
        cr_assert(scene_settles(c, 5000));
        cluster_isolate(c, 2);
        cluster_client_start(c, "p", 5000, (size_t[]){0}, 1, false);
        cluster_run_for(c, 3000ull * TTL_S);
        cr_assert(cluster_sees_peer(c, 0, "p") && !cluster_sees_peer(c, 2, "p"));
        write_port(c, 2, 2);
        heal(c);
        expect_peer(c, 2, HEALTH_UNHEALTHY, false);
        report(c, 1, healthy);
        cr_assert(scene_settles(c, 5000));
        expect_peer(c, 2, HEALTH_HEALTHY, false);
    }
}

Test(reports, kept_report_ends_with_an_expiry_on_all_nodes)
{
    for (size_t node = 0; node < 2; node++) {
        struct cluster *c = three_with_peer();

        report(c, 1, kept);
        cluster_run_for(c, 2000ull * TTL_S);
        write_port(c, node, 2);
        cr_assert(scene_settles(c, 5000));
        expect_peer(c, 2, HEALTH_UNKNOWN, false);
    }
}

Test(reports, registration_resets_a_report_whose_keep_had_ended_elsewhere)
{
    struct cluster *c = three_with_peer();

    report(c, 0, kept);
    cluster_isolate(c, 2);
    report(c, 0, healthy);
    report(c, 0, unhealthy);
    write_port(c, 2, 2);
    heal(c);
    expect_peer(c, 2, HEALTH_UNKNOWN, false);
}

Test(reports, maintenance_outlasts_the_lease_that_it_was_written_on)
{
    struct cluster *c = three_with_peer();

    cluster_client_start(c, "p", 5000, (size_t[]){0}, 1, false);
    cluster_isolate(c, 0);
    report(c, 2, maintain);
    cluster_run_for(c, 2ull * DELETE_KEEP_MIN_MS);
    cr_assert_not(cluster_sees_peer(c, 2, "p"));
    heal(c);
    expect_peer(c, 1, HEALTH_UNKNOWN, true);
}

Test(reports, fallback_loses_to_an_end_of_maintenance_that_its_node_has_missed)
{
    struct cluster *c = scene_of(3, 1);
    struct gossip_registration registration = cluster_registration("p", TTL_S);
    struct health health = {.by = cluster_tag(c, 2), .report.is_in_maintenance = true};
    uint8_t data[OBSERVED_MAX_BYTES];

    cluster_isolate(c, 2);
    write_port(c, 0, 1);
    report(c, 0, maintain);
    report(c, 0, resume);
    registration.seen = health_write(&health, data);
    registration.maintenance_is_fallback = true;
    cr_assert_eq(cluster_register_as(c, 2, &registration), RESULT_OK);
    heal(c);
    expect_peer(c, registration.peer.port, HEALTH_UNKNOWN, false);
}

Test(reports, change_that_matches_a_stale_copy_is_written)
{
    struct cluster *c = three_with_peer();

    report(c, 0, maintain);
    cluster_isolate(c, 2);
    report(c, 1, resume);
    report(c, 2, maintain);
    heal(c);
    expect_peer(c, 1, HEALTH_UNKNOWN, true);
}

Test(reports, delayed_change_spares_a_later_one)
{
    struct cluster *c = three_with_peer();

    cluster_pause(c, 0);
    report(c, 1, maintain);
    report(c, 2, resume);
    cluster_resume(c, 0);
    heal(c);
    expect_peer(c, 1, HEALTH_UNKNOWN, false);
}

Test(reports, repetitions_cost_no_signature_on_a_healthy_network)
{
    for (int is_report = 0; is_report < 2; is_report++) {
        struct cluster *c = three_with_peer();

        report(c, 1, maintain);
        cr_assert(scene_settles(c, 5000));
        uint64_t before = cluster_stats(c).signatures_made;
        for (size_t i = 0; i < 30; i++)
            if (is_report)
                report(c, i % 3, maintain);
            else
                write_port(c, 0, 1);
        cr_assert_eq(cluster_stats(c).signatures_made, before);
    }
}

Test(reports, repetition_under_a_fast_clock_spares_a_later_update)
{
    struct cluster *c = three_with_peer();

    cluster_set_clock(c, 0, 3600000);
    write_port(c, 0, 1);
    write_port(c, 1, 2);
    cluster_run_for(c, 10000);
    expect_peer(c, 2, HEALTH_UNKNOWN, false);
}

Test(reports, farewell_ends_a_renewal_that_a_fast_clock_has_carried_over)
{
    struct cluster *c = three_with_peer();
    struct gossip_registration connected = cluster_registration("p", TTL_S);

    cluster_set_clock(c, 0, 5000);
    cr_assert_eq(cluster_heartbeat(c, 0, "p"), RESULT_OK);
    connected.conn_set = 1;
    cr_assert_eq(cluster_register_as(c, 1, &connected), RESULT_OK);
    cluster_run_for(c, 6000);
    send_command(c, 1, (struct command){COMMAND_HEARTBEAT, .conn_set = 1, .is_farewell = true});
    cluster_run_for(c, 100);
    cr_assert(cluster_holds_everywhere(c, peer_hidden("p")));
}

Test(reports, home_node_checks_the_permit_of_a_forwarded_write)
{
    static const char scope[] = "register:web";

    for (uint64_t kind = COMMAND_HEARTBEAT; kind <= COMMAND_REPORT; kind++) {
        struct cluster *c = scene_of(3, 1);
        struct gossip_registration registration = cluster_registration("p", TTL_S);
        struct command command = {kind, .permit.scope = span_of(scope, sizeof scope),
                                  .change = maintain};

        registration.peer.archetype_count = 1;
        registration.peer.archetypes[0] = span_of_text("web");
        cr_assert_eq(cluster_register_as(c, 0, &registration), RESULT_OK);
        cr_assert(scene_settles(c, 5000));
        cluster_set_clock(c, 1, 1000); /* or the deregistration would be outdated anyway */
        registration.peer.archetypes[0] = span_of_text("db");
        cluster_ask_register_as(c, 0, &registration);
        cr_assert_eq(send_command(c, 1, command), RESULT_FORBIDDEN, "kind %d", (int)kind);
        expect_peer(c, registration.peer.port, HEALTH_UNKNOWN, false);
    }
}

/* The largest records have room for maintenance without its stamps, and then for neither. */
Test(reports, full_record_takes_maintenance_or_refuses_it)
{
    struct cluster *c = three_with_peer();
    struct gossip_registration registration = cluster_registration("p", TTL_S);
    char text[PEER_METADATA_SMALL_BYTES];
    size_t accepted = 0, refused = 0;

    memset(text, 'x', sizeof text);
    text[0] = '{';
    text[sizeof text - 1] = '}';
    registration.peer.metadata = span_of(text, sizeof text);
    registration.peer.archetypes[0] = span_of(text + 1, 64);
    registration.peer.archetypes[1] = span_of(text + 1, 63);
    registration.peer.archetype_count = 2;
    for (size_t len = 150; len <= 255; len += 3) {
        registration.peer.address = span_of(text + 1, len);
        if (cluster_register_as(c, 0, &registration) != RESULT_OK)
            break;
        enum gossip_result result =
            send_command(c, 1, (struct command){COMMAND_REPORT, .change = maintain});
        accepted += result == RESULT_OK;
        refused += result == RESULT_TOO_LARGE;
        expect_peer(c, registration.peer.port, HEALTH_UNKNOWN, result == RESULT_OK);
        report(c, 2, resume);
        expect_peer(c, registration.peer.port, HEALTH_UNKNOWN, false);
    }
    cr_assert(accepted > 0 && refused > 0 && refused <= 4, "%zu and %zu", accepted, refused);
}

Test(reports, maintenance_outlasts_a_home_node_that_restores_an_older_copy)
{
    struct cluster *c = three_with_peer();

    cluster_isolate(c, 1);
    cluster_set_disk(c, 0, (struct disk_faults){.is_full = true});
    report(c, 0, maintain);
    cluster_crash(c, 0);
    cluster_heal(c);
    cluster_isolate(c, 2);
    cluster_start(c, 0);
    cluster_run_for(c, 10000);
    heal(c);
    expect_peer(c, 1, HEALTH_UNKNOWN, true);
}

// SPDX-License-Identifier: Apache-2.0
/* test_restore.c - a sample of the scenario `restore`, and the histories that it leaves out */
#include <criterion/criterion.h>

#include "sim/base/pool.h"
#include "sim/restore/judge.h"
#include "sim/scenarios/scenario.h"
#include "tests/scenario/scene.h"

TestSuite(restore, .fini = scene_end);
TestSuite(restore_extended, .fini = scene_end);

enum { A, B, C, JOINER };
#define MINUTES_MS (10 * HISTORY_MINUTE_MS)
#define LONG_MS    (25 * HISTORY_HOUR_MS)

static struct cluster *c;
static struct history *h;
static double counts[JUDGEMENTS];

static void boot(void)
{
    c = scene_new(&(struct cluster_options){.nodes = HISTORY_NODES, .seeds = HISTORY_NODES});
    h = history_new(c);
}

static void stop_all_for(uint64_t ms)
{
    for (size_t node = 0; node < HISTORY_NODES; node++)
        if (cluster_is_running(c, node))
            history_stop(h, node);
    history_run_for(h, ms);
}

static void start_for(size_t node, unsigned start, uint64_t ms)
{
    history_start(h, node, start);
    history_run_for(h, ms);
}

static void stop_and_write(size_t stopped, size_t writer, size_t round)
{
    history_stop(h, stopped);
    history_run_for(h, HISTORY_MINUTE_MS / 2);
    history_write(h, writer, round);
}

static void judge(void)
{
    cr_assert(judge_history(h, criterion_current_test->name, counts));
}

static void sample_run(size_t outage)
{
    double values[2 + JUDGEMENTS] = {0};
    struct run run = {.scenario = scenario_find("restore"), .seed = 1};
    struct outcome *out = pool_shared(sizeof *out + sizeof values);

    out->value = (double *)(out + 1);
    scenario_settings(run.scenario, &run.settings);
    cell_live(&(struct cell){.run = &run, .index = outage, .out = out});
    out->is_done = true;
    cr_assert_eq(outcome_status(out), EXIT_HELD, "%s", out->text);
    cr_assert_eq(out->value[0], 10);
    pool_shared_free(out, sizeof *out + sizeof values);
}

Test(restore, sample_in_which_one_node_stopped_a_day_after_the_others)
{
    sample_run(0);
}

Test(restore, sample_in_which_all_nodes_stopped_together)
{
    sample_run(2);
}

Test(restore, sample_in_which_one_node_booted_alone_during_a_weekend)
{
    sample_run(9);
}

/* A's peers expire while its host is off. It lists them again before it meets the others. */
Test(restore_extended, own_peer_stays_when_a_member_that_expired_it_returns)
{
    boot();
    history_stop(h, A);
    h->nodes[A].network_ms = UINT64_MAX;
    history_run_for(h, LONG_MS / 2);
    cr_assert_not(cluster_sees_peer(c, B, "checked-movable-n0-0"));
    history_start(h, A, START_LATE_NETWORK);
    judge();
    cr_assert_eq(cluster_peer_downs(c, A, "checked-movable-n0-0"), 0);
}

/* A takes over C's checks. Those peers expire at B while both hosts are off. */
static void expire_taken_over_peers(bool keeps_log)
{
    boot();
    history_stop(h, B);
    history_stop(h, C);
    history_run_for(h, MINUTES_MS);
    start_for(B, 0, MINUTES_MS);
    if (keeps_log)
        (void)cluster_register_ttl(c, A, "lasting", PEER_TTL_MAX_S);
    history_run_for(h, HISTORY_MINUTE_MS);
    history_stop(h, A);
    h->nodes[C].network_ms = history_now_ms(h) + HISTORY_HOUR_MS;
    history_run_for(h, LONG_MS / 2);
    cr_assert_not(cluster_sees_peer(c, B, "checked-movable-n2-0"));
}

Test(restore_extended, taken_over_peer_yields_unless_the_cluster_has_our_earlier_log)
{
    for (int keeps_log = 0; keeps_log <= 1; keeps_log++) {
        expire_taken_over_peers(keeps_log);
        (void)cluster_register_ttl(c, B, "recent", HISTORY_TTL_S); /* B's HEAD shows the date */
        history_run_for(h, HISTORY_MINUTE_MS);
        start_for(A, START_OLD_DATE, MINUTES_MS);
        cr_assert_eq(cluster_sees_peer(c, B, "checked-movable-n2-0"), keeps_log, "log: %d",
                     keeps_log);
    }
}

Test(restore_extended, old_date_revives_no_copy_at_a_running_node_even_for_a_moment)
{
    boot();
    history_stop(h, C);
    stop_and_write(A, B, 0);
    history_run_for(h, LONG_MS);
    start_for(A, START_OLD_DATE | START_LATE_NETWORK, HISTORY_MINUTE_MS);
    cr_assert_neq(cluster_wait_at(c, A, peer_hidden("checked-movable-n1-0"), HISTORY_MINUTE_MS),
                  CLUSTER_NEVER);
    cluster_set_clock(c, A, 0);
    judge();
    cr_assert_eq(cluster_peer_ups(c, B, "checked-movable-n1-0"), 1);
}

Test(restore, reboot_with_a_late_network_interrupts_no_listing)
{
    boot();
    history_stop(h, A);
    history_run_for(h, 20000);
    history_start(h, A, START_LATE_NETWORK);
    judge();
    for (size_t i = 0; i < (size_t)HISTORY_PEERS * HISTORY_HOMES; i++)
        cr_assert_eq(cluster_peer_downs(c, i % HISTORY_HOMES, h->peers[i / HISTORY_HOMES].id), 0,
                     "%s at n%zu", h->peers[i / HISTORY_HOMES].id, i % HISTORY_HOMES);
}

Test(restore, reboot_keeps_restored_copies_whose_host_is_still_unreachable)
{
    for (size_t i = 0; i < 4; i++) {
        boot();
        stop_all_for(MINUTES_MS);
        h->nodes[C].network_ms = history_now_ms(h) + 7 * HISTORY_MINUTE_MS / 2;
        history_start(h, A, 0);
        start_for(B, 0, HISTORY_MINUTE_MS / 2);
        history_stop(h, i % 2);
        history_start(h, i % 2, i < 2 ? 0 : START_LATE_NETWORK);
        judge();
    }
}

Test(restore, replaced_copy_stays_gone_when_a_node_joins_late)
{
    boot();
    stop_all_for(LONG_MS);
    start_for(A, 0, HISTORY_MINUTE_MS);
    history_write(h, A, 0);
    history_deregister_rest(h, A, 0);
    history_run_for(h, 1000);
    stop_all_for(LONG_MS);
    start_for(A, 0, MINUTES_MS);
    history_start(h, JOINER, START_EMPTY);
    judge();
}

Test(restore, deregistration_at_a_lone_node_outlasts_the_absence_of_the_others)
{
    boot();
    stop_all_for(HISTORY_HOUR_MS);
    start_for(A, 0, HISTORY_MINUTE_MS);
    history_write(h, A, 0);
    history_run_for(h, HISTORY_HOUR_MS);
    history_start(h, B, 0);
    judge();
}

/* The stop time on a full disk is as old as if the node had been off. */
Test(restore_extended, node_with_a_full_disk_keeps_its_peers_when_all_restart)
{
    boot();
    cluster_set_disk(c, A, (struct disk_faults){.is_full = true});
    history_run_for(h, LONG_MS / 2);
    stop_all_for(MINUTES_MS);
    for (size_t node = A; node <= C; node++)
        history_start(h, node, 0);
    judge();
}

/* A stops first, and C last. The third of each order returns empty. */
Test(restore_extended, nodes_that_stopped_in_turn_return_in_any_order)
{
    for (unsigned i = 0; i < 24; i++) {
        size_t first = i % 3, second = (first + 1 + i / 3 % 2) % 3;
        uint64_t apart_ms = i / 6 % 2 * MINUTES_MS;

        boot();
        stop_and_write(A, C, 0);
        history_run_for(h, MINUTES_MS);
        stop_and_write(B, C, 1);
        history_run_for(h, MINUTES_MS);
        stop_all_for(i < 12 ? LONG_MS : HISTORY_HOUR_MS);
        start_for(first, 0, apart_ms);
        start_for(second, 0, apart_ms);
        history_start(h, A + B + C - first - second, START_EMPTY);
        judge();
    }
}

Test(restore_extended, rolling_restarts_pass_on_what_the_nodes_know)
{
    for (unsigned start = 0; start < START_EMPTY; start += START_EMPTY - 1) {
        boot();
        stop_and_write(A, B, 0);
        history_run_for(h, LONG_MS);
        for (size_t node = B; node <= C; node++) {
            history_stop(h, node);
            start_for(node, 0, MINUTES_MS);
        }
        history_start(h, A, start);
        judge();
    }
}

Test(restore_extended, corrected_clock_loses_no_peer)
{
    boot();
    stop_all_for(LONG_MS);
    for (size_t node = A; node <= B; node++) {
        start_for(node, START_OLD_DATE | START_LATE_NETWORK, 2 * HISTORY_MINUTE_MS);
        cluster_set_clock(c, node, 0);
    }
    history_stop(h, B);
    start_for(B, 0, MINUTES_MS);
    history_start(h, C, START_OLD_DATE);
    judge();
}

Test(restore_extended, unknown_member_counts_once_it_has_run_for_a_day)
{
    boot();
    stop_and_write(A, B, 0);
    history_stop(h, C);
    start_for(JOINER, START_EMPTY, LONG_MS + HISTORY_HOUR_MS);
    history_stop(h, B);
    history_run_for(h, MINUTES_MS);
    history_start(h, A, 0);
    judge();
    cr_assert_not(cluster_sees_peer(c, JOINER, "checked-movable-n1-0"));
}

Test(restore_extended, lone_home_node_that_has_run_for_a_day_knows_its_own_peers)
{
    boot();
    cluster_set_clock(c, B, 2000); /* so that B does not yield to a later stop */
    history_run_for(h, HISTORY_MINUTE_MS);
    stop_all_for(LONG_MS);
    start_for(A, 0, HISTORY_MINUTE_MS);
    history_write(h, A, 0);
    history_run_for(h, 2 * LONG_MS);
    history_start(h, B, 0);
    judge();
}

Test(restore_extended, heartbeat_confirms_a_provisional_peer)
{
    boot();
    stop_and_write(A, B, 0);
    history_stop(h, C);
    history_run_for(h, LONG_MS / 2);
    stop_all_for(LONG_MS);
    start_for(A, 0, HISTORY_MINUTE_MS);
    struct gossip_command heartbeat = {
        .request = world_request(cluster_world(c)),
        .kind = GOSSIP_TELL_HOME,
        .to_home = {.kind = COMMAND_HEARTBEAT, .peer_id = span_of_text("checked-movable-n0-0")}};
    gossip_command(cluster_core(c, A), cluster_time(c, A), &(struct gossip_command *){&heartbeat},
                   1);
    cluster_drain(c, A);
    start_for(B, 0, MINUTES_MS);
    cr_assert(cluster_sees_peer(c, B, "checked-movable-n0-0"));
}

Test(restore_extended, reboot_after_an_outage_makes_no_member_better_informed)
{
    boot();
    stop_all_for(LONG_MS);
    history_start(h, A, 0);
    start_for(B, 0, MINUTES_MS);
    history_stop(h, B);
    start_for(C, 0, MINUTES_MS);
    history_start(h, B, 0);
    judge();
}

/* The lease ends only some seconds after the deregistration has arrived. */
Test(restore_extended, deletion_that_runs_out_on_arrival_still_ends_the_lease)
{
    const char *id = "permanent-pinned-n0-0";

    boot();
    stop_and_write(A, B, 0);
    history_run_for(h, HISTORY_DAY_MS - HISTORY_MINUTE_MS);
    start_for(A, START_OLD_DATE | START_LATE_NETWORK, HISTORY_MINUTE_MS);
    cr_assert_neq(cluster_wait_at(c, A, peer_hidden(id), HISTORY_MINUTE_MS), CLUSTER_NEVER);
    cluster_set_clock(c, A, 0);
    judge();
    cr_assert_eq(cluster_peer_ups(c, A, id), 1);
}

/* Two restarted nodes cannot declare C dead, and pass on the ALIVE from their disks. B's peers have
 * expired at those nodes, because its host was switched off first. */
Test(restore_extended, member_that_stays_down_does_not_count_as_running)
{
    for (unsigned start = 0; start <= START_LATE_NETWORK; start += START_LATE_NETWORK) {
        c = scene_new(&(struct cluster_options){
            .nodes = HISTORY_NODES, .seeds = HISTORY_NODES, .hides_refusals = true});
        h = history_new(c);
        start_for(JOINER, START_EMPTY, HISTORY_MINUTE_MS);
        history_stop(h, B);
        h->nodes[B].network_ms = UINT64_MAX;
        history_run_for(h, MINUTES_MS);
        stop_all_for(LONG_MS);
        history_start(h, A, 0);
        start_for(JOINER, 0, MINUTES_MS);
        history_start(h, B, start);
        judge();
    }
}

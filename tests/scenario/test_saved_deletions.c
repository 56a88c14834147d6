// SPDX-License-Identifier: Apache-2.0
/* test_saved_deletions.c - restarts neither extend nor shorten a deletion, nor wait to verify it */
#include <criterion/criterion.h>
#include <stdio.h>

#include "tests/scenario/scene.h"

TestSuite(saved_deletions, .fini = scene_end);

enum { NODES = 2, HOME = 0, OTHER = 1, MINUTE_MS = 60000, TTL_S = 1800, JOBS = 200 };

static struct cluster *c;

/* Every second deletion carries an operator's decision. */
static void run_jobs(int first, int count)
{
    char id[16];

    for (int i = first; i < first + count; i++) {
        snprintf(id, sizeof id, "job-%d", i);
        cr_assert_eq(cluster_register_ttl(c, HOME, id, TTL_S), RESULT_OK);
        if (i % 2 == 1)
            cluster_ask_home(c, HOME,
                             &(struct command){.kind = COMMAND_REPORT,
                                               .peer_id = span_of_text(id),
                                               .change.weight = 2});
        cluster_ask_home(c, HOME,
                         &(struct command){.kind = COMMAND_DEREGISTER,
                                           .peer_id = span_of_text(id),
                                           .change.reason = span_of_text("stopped")});
        cluster_run_for(c, 10);
    }
    cluster_run_for(c, 2000);
}

static void run_until(uint64_t minute)
{
    cluster_run_for(c, minute * MINUTE_MS - cluster_now_us(c) / 1000);
}

static void restart(size_t node, int64_t skew_minutes)
{
    cluster_crash(c, node);
    cluster_set_clock(c, node, skew_minutes * MINUTE_MS);
    cluster_restart(c, node, DISK_LATEST);
    cr_assert_leq(cluster_wait_at(c, node, converged(), 10000), 10000);
}

static void expect_at(uint64_t minute, uint64_t count)
{
    run_until(minute);
    for (size_t node = 0; node < NODES; node++)
        cr_assert_eq(cluster_status(c, node).deletions_held, count,
                     "node %zu has %lu at minute %lu", node,
                     (unsigned long)cluster_status(c, node).deletions_held, (unsigned long)minute);
}

Test(saved_deletions, restarts_do_not_wait_for_their_verification)
{
    c = scene_of(NODES, 1);
    run_jobs(0, JOBS);
    for (size_t round = 0; round < 4; round++) {
        cluster_crash(c, round % NODES);
        cluster_restart(c, round % NODES, DISK_LATEST);
        for (int ms = 0; cluster_register(c, round % NODES, "web") != RESULT_OK; ms++) {
            cr_assert_lt(ms, 10000);
            cluster_run_for(c, 1);
        }
        const struct gossip_stats *stats = gossip_stats_now(cluster_core(c, round % NODES));
        cr_assert_lt(stats->signatures_verified, JOBS / 2, "round %zu: %lu", round,
                     (unsigned long)stats->signatures_verified);
        cluster_run_for(c, 10000);
        cr_assert_geq(gossip_stats_now(cluster_core(c, round % NODES))->signatures_verified, JOBS);
    }
}

Test(saved_deletions, rolling_restarts_keep_their_deadline)
{
    c = scene_of(NODES, 1);
    run_jobs(0, 4);
    run_until(20);
    run_jobs(4, 1); /* the log's last deadline now says nothing about the earlier ones */
    for (size_t round = 0; round < 4; round++) {
        run_until(24 + round);
        restart(round % NODES, 0);
    }
    expect_at(29, 5);
    expect_at(32, 1);
}

Test(saved_deletions, restarts_of_all_nodes_keep_their_deadline)
{
    c = scene_of(NODES, 1);
    cr_assert_eq(cluster_register_ttl(c, HOME, "expires", TTL_S), RESULT_OK);
    run_until(30);
    run_jobs(0, 4);
    for (uint64_t minute = 35; minute <= 40; minute += 5) {
        run_until(minute);
        cluster_crash_all(c);
        cluster_start_all(c);
    }
    expect_at(59, 5);
    expect_at(62, 0);
}

Test(saved_deletions, wrong_date_at_boot_does_not_shorten_them)
{
    for (int skew_minutes = -20; skew_minutes <= 20; skew_minutes += 40) {
        c = scene_of(NODES, 1);
        run_jobs(0, 2);
        restart(OTHER, skew_minutes);
        run_until(2);
        cluster_set_clock(c, OTHER, 0);
        expect_at(29, 2);
    }
}

Test(saved_deletions, those_saved_under_an_old_date_survive_the_next_restart)
{
    c = scene_of(NODES, 1);
    restart(OTHER, -20);
    run_jobs(0, 2);
    cluster_set_clock(c, OTHER, 0);
    cluster_run_for(c, 5000);
    restart(OTHER, 0);
    expect_at(29, 2);
    expect_at(32, 0);
}

Test(saved_deletions, clock_that_is_set_back_leaves_at_most_their_full_time)
{
    c = scene_of(NODES, 1);
    run_jobs(0, 2);
    restart(OTHER, 0);
    run_until(2);
    cluster_set_clock(c, OTHER, INT64_C(-600) * MINUTE_MS);
    expect_at(35, 0);
}

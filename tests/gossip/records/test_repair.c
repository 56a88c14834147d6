// SPDX-License-Identifier: Apache-2.0
/* test_repair.c - a log whose root differs from its home node's HEAD is pulled again */
#include <criterion/criterion.h>

#include "tests/gossip/stage.h"

static struct cast *stage;

/* Actor 0 is the home node of p1 to p8. The core had all of them, but has lost p3. */
static void begin(void)
{
    const char *ids[] = {"p1", "p2", "p3", "p4", "p5", "p6", "p7", "p8"};
    uint64_t versions[] = {1, 2, 3, 4, 5, 6, 7, 8};
    stage = stage_new(true);
    stage_fill(stage, 0, 0, 8);
    const struct peer *peer = registry_peer(stage->core, span_of_text("p3"));
    registry_entry_drop(stage->core, log_entry_of(stage->core, stage_log(stage, 0), peer),
                        PEER_DOWN_SWEPT);
    cr_assert_eq(cast_give(stage, stage_true_head(stage, 0, 8, 8, ids, versions)), NEWS_NEW);
    cast_drain(stage);
    cr_assert_not(cast_sees(stage, "p3"));
    cr_assert_eq(stage_log(stage, 0)->state, LOG_DIVERGED);
}

TestSuite(repair, .init = begin, .fini = cast_end);

/* Answers the core's request for a full copy (a reset) of actor 0's log, which ends at version 8.
 * The records up to version v0 are missing. */
static void show_from(uint64_t v0)
{
    struct stage_list list;
    uint64_t request = cast_message(stage, 0, WIRE_PULL, 0).pull.request;
    for (uint64_t after = 0; after < 8; after += 4) {
        stage_list_records(stage, &list, 0, after < v0 ? v0 : after, after + 4);
        struct wire_batch batch = stage_batch(stage, 0, after, after + 4, 8, &list);
        stage_range(stage, 0, request, true, after == 4, &batch);
    }
}

/* Counts the full copies of a log (resets) that the core has requested since the last
 * cast_forget. */
static size_t resets(void)
{
    struct wire_message message;
    size_t count = 0;
    for (size_t i = 0; cast_heard_at(stage, NULL, WIRE_PULL, i, &message); i++)
        count += message.pull.is_reset && message.pull.after == 0;
    return count;
}

Test(repair, what_the_home_shows_is_what_there_is)
{
    cr_assert_eq(resets(), 1U);
    show_from(1);
    cr_assert(cast_sees(stage, "p3"));
    cr_assert_not(cast_sees(stage, "p1"));
    cr_assert_eq(stage->core->stats.repairs, 1);
}

Test(repair, ends_with_the_proof)
{
    show_from(0);
    cr_assert_eq(stage_log(stage, 0)->state, LOG_PROVED);
    cr_assert_eq(stage->core->puller->pull_count, 0U);
}

Test(repair, dropped_peers_excuse_no_later_difference)
{
    cr_assert_not(cast_event(stage, GOSSIP_EVENT_LOG)->log.is_restoring);
    stage_log(stage, 0)->repair.is_restoring = true;
    show_from(0);
    cr_assert_not(stage_log(stage, 0)->repair.is_restoring);
}

Test(repair, restoring_that_keeps_failing_is_reported_as_a_fault)
{
    stage_log(stage, 0)->repair.is_restoring = true;
    cast_forget(stage);
    for (int i = 0; i < 600 && stage_log(stage, 0)->repair.is_restoring; i++) {
        cast_forget(stage);
        cast_run(stage, 1000);
    }
    cr_assert_eq(cast_event(stage, GOSSIP_EVENT_LOG)->log.state, LOG_DIVERGED);
    cr_assert_not(cast_event(stage, GOSSIP_EVENT_LOG)->log.is_restoring);
}

Test(repair, one_that_did_not_help_is_not_begun_again_at_once)
{
    show_from(3);
    cr_assert_eq(stage_log(stage, 0)->state, LOG_DIVERGED);
    cast_forget(stage);
    cast_run(stage, 500);
    cr_assert_eq(resets(), 0U);
    cast_run(stage, 2000);
    cr_assert_gt(resets(), 0U);
}

Test(repair, where_nobody_answers_it_is_begun_ever_more_rarely)
{
    cast_run(stage, 10000);
    cr_assert_eq(stage_log(stage, 0)->state, LOG_DIVERGED, "and it is not called anything else");
    uint64_t before = stage->core->stats.repairs;
    cast_run(stage, 60000);
    cr_assert_leq(stage->core->stats.repairs - before, 8);
}

/* Nodes drop a dead home node's peers at different times, so their logs stay different. Repairs
 * must stop, because nobody can prove which log is right. */
Test(repair, home_that_died_ends_it)
{
    int64_t now_ms = (int64_t)stage->core->now.mono_ms;
    member_set_state(stage->core, cast_member(stage, 0), MEMBER_DEAD, now_ms - 400000);
    effects_run(stage->core);
    cast_run(stage, 60000);
    cr_assert(stage_log(stage, 0)->home_state.has_dropped);
    cr_assert_neq(stage_log(stage, 0)->state, LOG_DIVERGED);
    cr_assert_eq(stage->core->puller->pull_count, 0U);
}

/* A diverged log is pulled again, every other time from a node that is not its home node. In a
 * cluster of two there is no other node, so the home must be asked each time. */
Test(repair, of_two_the_home_is_asked_again)
{
    for (size_t i = 1; i < STAGE_ACTORS; i++)
        cast_set_state(stage, i, MEMBER_LEFT);
    for (int i = 0; i < 3; i++) {
        cast_forget(stage);
        cast_run(stage, 100000);
        cr_assert_gt(resets(), 0U, "%d", i);
    }
}

Test(repair, gives_way_to_a_gap_but_not_for_ever)
{
    struct log *log = stage_log(stage, 0);
    pull_gap(stage->core, log, cast_member(stage, 2), 9);
    cast_drain(stage);
    cr_assert_not(cast_message(stage, 2, WIRE_PULL, 0).pull.is_reset);
    cr_assert_eq(stage->core->puller->pull_count, 1U);
    pull_reset_from(stage->core, log->pull, log->pull->from);
    log->repair.count = 10;
    cast_forget(stage);
    pull_gap(stage->core, log, cast_member(stage, 3), 10);
    cr_assert_eq(cast_count(stage, WIRE_PULL), 0U);
}

/* Makes actor 1's log diverge while the repair of actor 0's log has the only slot. */
static struct log *queued_repair(void)
{
    stage->core->config.pulls_max = 1;
    stage_fill(stage, 1, 0, 1);
    cast_give(stage, stage_head(stage, 1, 1, &(struct hash){{1}}));
    cr_assert_null(stage_log(stage, 1)->pull);
    return stage_log(stage, 1);
}

Test(repair, failed_repair_passes_its_slot_on)
{
    const struct log *queued = queued_repair();
    show_from(3);
    cr_assert_not_null(queued->pull);
}

Test(repair, frozen_log_passes_its_slot_on)
{
    const struct log *queued = queued_repair();
    cast_give(stage, stage_head(stage, 0, 8, &(struct hash){{1}}));
    cr_assert_not_null(queued->pull);
}

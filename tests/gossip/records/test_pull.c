// SPDX-License-Identifier: Apache-2.0
/* test_pull.c - pulling missing operations: when, from which node, how often, and when to give
 * up */
#include <criterion/criterion.h>
#include <stdio.h>

#include "tests/gossip/stage.h"

static struct cast *stage;

static void begin(void)
{
    stage = stage_new(true);
}

TestSuite(pull, .init = begin, .fini = cast_end);
TestSuite(serve, .init = begin, .fini = cast_end);

/* Makes actor `who` spread a batch for the versions v0 + 1 to v1 of actor `home`'s log. It contains
 * only the record of v1, as if newer ones had replaced the others. */
static void spread(size_t who, size_t home, uint64_t v0, uint64_t v1)
{
    struct stage_list list;
    stage_list_records(stage, &list, home, v1 - 1, v1);
    struct wire_message message = {
        .type = WIRE_SPREAD_BATCH,
        .spread = {.token = 1,
                   .arc_low = stage->core->tag,
                   .arc_high = stage->core->tag + 1,
                   .batch = stage_batch(stage, home, v0, v1, v1, &list)}};
    cast_say(stage, who, &message);
}

/* Answers a pull as actor `who`, with the versions v0 + 1 to v1 of actor `home`'s log. */
static void send_range(size_t who, uint64_t request, size_t home, uint64_t v0, uint64_t v1,
                       uint64_t applied, bool is_last)
{
    struct stage_list list;
    stage_list_records(stage, &list, home, v0, v1);
    struct wire_batch batch = stage_batch(stage, home, v0, v1, applied, &list);
    stage_range(stage, who, request, false, is_last, &batch);
}

/* Sends one page, (v0, v1], of a full copy of actor 0's log (a reset) from actor 1, with a record
 * "p<version>" for each listed version. The list ends with a 0. */
static void send_page(uint64_t request, uint64_t v0, uint64_t v1, uint64_t applied, bool is_last,
                      const uint64_t *versions)
{
    struct stage_list list;
    stage_list_begin(&list);
    for (; *versions != 0; versions++) {
        char peer_id[16];
        snprintf(peer_id, sizeof peer_id, "p%u", (unsigned)*versions);
        stage_list_add(&list, stage_record(stage, 0, peer_id, *versions));
    }
    struct wire_batch page = stage_batch(stage, 0, v0, v1, applied, &list);
    page.floor = applied - 1;
    stage_range(stage, 1, request, true, is_last, &page);
}

/* Lets actor 1 announce nine versions of actor 0's log, of which the core has three. Returns the
 * request number in the PULL that actor 1 receives. */
static uint64_t be_behind(void)
{
    stage_fill(stage, 0, 0, 3);
    stage_announce(stage, 1, 0, 9);
    cast_run(stage, GAP_ANNOUNCED_MS + 1);
    return cast_message(stage, 1, WIRE_PULL, 0).pull.request;
}

static void say_pull(size_t who, uint64_t request, uint64_t after, uint64_t window_bytes,
                     bool is_reset)
{
    struct wire_message message = {.type = WIRE_PULL,
                                   .pull = {.request = request,
                                            .home = stage->actors[0].tag,
                                            .epoch = STAGE_EPOCH,
                                            .after = after,
                                            .window_bytes = window_bytes,
                                            .is_reset = is_reset}};
    cast_say(stage, who, &message);
}

/* --- Gaps --- */

Test(pull, gap_is_pulled_at_once)
{
    struct wire_message message;
    spread(1, 0, 1, 2);
    cast_run(stage, GAP_DELAY_MS);
    cr_assert(cast_heard(stage, 1, WIRE_PULL, 0, &message), "no timeout is waited for");
    cr_assert_eq(message.pull.after, 0);
    cr_assert_not(cast_sees(stage, "p2"), "not before what it follows");
    send_range(1, message.pull.request, 0, 0, 1, 1, true);
    cr_assert(cast_sees(stage, "p1"));
    cr_assert(cast_sees(stage, "p2"), "what waited came after it");
    cr_assert_eq(stage->core->puller->pull_count, 0U);
}

Test(pull, batch_that_was_only_overtaken_is_not_pulled)
{
    spread(1, 0, 1, 2);
    cast_run(stage, GAP_DELAY_MS - 1);
    spread(2, 0, 0, 1);
    cr_assert(cast_sees(stage, "p2"));
    cast_run(stage, 100);
    cr_assert_eq(cast_count(stage, WIRE_PULL), 0U);
    cr_assert_eq(stage->core->puller->pull_count, 0U);
}

Test(pull, same_log_is_never_pulled_twice_at_once)
{
    spread(1, 0, 1, 2);
    spread(2, 0, 3, 4);
    stage_announce(stage, 3, 0, 9);
    cast_run(stage, GAP_DELAY_MS);
    cr_assert_eq(cast_count(stage, WIRE_PULL), 1U);
    cr_assert_eq(stage->core->puller->pull_count, 1U);
}

Test(pull, lost_range_is_asked_again_of_the_same_first)
{
    spread(1, 0, 1, 2);
    cast_run(stage, GAP_DELAY_MS);
    cast_forget(stage);
    cast_run(stage, HOP_TIMEOUT_MAX_MS);
    struct wire_message message = cast_message(stage, 1, WIRE_PULL, 0);
    send_range(1, message.pull.request, 0, 0, 1, 1, true);
    cr_assert(cast_sees(stage, "p2"));
    cast_forget(stage);
    cast_run(stage, 10000);
    cr_assert_eq(cast_count(stage, WIRE_PULL), 0U, "and never again");
}

Test(pull, hole_in_a_window_is_asked_for_alone)
{
    stage_announce(stage, 1, 0, 6);
    cast_run(stage, GAP_ANNOUNCED_MS + 1);
    struct wire_message message = cast_message(stage, 1, WIRE_PULL, 0);
    uint64_t request = message.pull.request;
    cast_forget(stage);
    send_range(1, request, 0, 2, 4, 6, false); /* the range (0, 2] was lost */
    cr_assert(cast_heard(stage, 1, WIRE_PULL, 0, &message));
    cr_assert_eq(message.pull.after, 0);
    cr_assert_eq(message.pull.window_bytes, 1, "one packet");
    send_range(1, request, 0, 4, 6, 6, true);
    cr_assert_eq(cast_count(stage, WIRE_PULL), 1U, "once");
    send_range(1, request, 0, 0, 2, 6, false);
    cr_assert_eq(stage_log(stage, 0)->applied, 6);
    cr_assert_eq(stage->core->puller->pull_count, 0U);
}

Test(pull, question_for_a_hole_that_is_lost_is_repeated_alone)
{
    stage_announce(stage, 1, 0, 6);
    cast_run(stage, GAP_ANNOUNCED_MS + 1);
    struct wire_message message = cast_message(stage, 1, WIRE_PULL, 0);
    send_range(1, message.pull.request, 0, 2, 4, 6, false);
    cast_forget(stage);
    cast_run(stage, HOP_TIMEOUT_MAX_MS);
    message = cast_message(stage, 1, WIRE_PULL, 0);
    cr_assert_eq(message.pull.after, 0);
    cr_assert_eq(message.pull.window_bytes, 1, "one packet");
}

/* Answers the pull as the home node, with ranges after `version`, until the core requests the next
 * window. Returns how many bytes that took. */
static uint64_t fill_window(uint64_t request, uint64_t *version)
{
    uint64_t got = 0;
    cast_forget(stage);
    while (cast_count(stage, WIRE_PULL) == 0) {
        uint64_t before = stage->core->stats.pull_bytes_in;
        send_range(0, request, 0, *version, *version + 4, 1000, false);
        got += stage->core->stats.pull_bytes_in - before + RANGE_FIXED_BYTES;
        *version += 4;
        cr_assert_lt(*version, 1000);
    }
    return got;
}

Test(pull, next_window_follows_the_last_range_of_the_one_before)
{
    stage_announce(stage, 1, 0, 1000);
    cast_run(stage, GAP_ANNOUNCED_MS + 1);
    struct wire_message message = cast_message(stage, 0, WIRE_PULL, 0);
    uint64_t window_bytes = message.pull.window_bytes, version = 0;
    cr_assert_eq(window_bytes, BULK_WINDOW_BYTES);
    cr_assert_eq(stage->core->puller->bulk_count, 1U);
    cr_assert_geq(fill_window(message.pull.request, &version), window_bytes);
    cr_assert(cast_heard(stage, 0, WIRE_PULL, 0, &message));
    cr_assert_eq(message.pull.after, version);
    cr_assert_gt(message.pull.window_bytes, window_bytes, "it grows while nothing is slow");
}

Test(pull, next_window_is_smaller_where_the_link_has_become_slow)
{
    uint64_t version = 0;
    link_of(stage->core, cast_member(stage, 0))->rtt_us = 10000;
    stage_announce(stage, 1, 0, 1000);
    cast_run(stage, GAP_ANNOUNCED_MS + 1);
    struct wire_message message = cast_message(stage, 0, WIRE_PULL, 0);
    cast_member(stage, 0)->link->rtt_us = 20001;
    fill_window(message.pull.request, &version);
    cr_assert(cast_heard(stage, 0, WIRE_PULL, 0, &message));
    cr_assert_eq(message.pull.window_bytes, BULK_WINDOW_BYTES / 2);
}

Test(pull, member_that_has_nothing_is_left_for_another)
{
    struct stage_list none;
    spread(1, 0, 1, 2);
    cast_run(stage, GAP_DELAY_MS);
    struct wire_message message = cast_message(stage, 1, WIRE_PULL, 0);
    stage_list_begin(&none);
    struct wire_batch nothing = stage_batch(stage, 0, 0, 0, 0, &none);
    cast_forget(stage);
    stage_range(stage, 1, message.pull.request, false, true, &nothing);
    cast_run(stage, 50);
    cr_assert_not(cast_heard(stage, 1, WIRE_PULL, 0, &message));
    cr_assert(cast_heard(stage, 0, WIRE_PULL, 0, &message), "the home surely has it");
}

Test(pull, version_that_nobody_has_is_given_up)
{
    stage_fill(stage, 0, 0, 1);
    stage_announce(stage, 1, 0, 1000000);
    cast_run(stage, 60000);
    cr_assert_eq(stage->core->puller->pull_count, 0U);
    cr_assert_eq(stage_log(stage, 0)->behind_since_ms, 0, "a lie does not keep us behind for ever");
    cr_assert_leq(cast_count(stage, WIRE_PULL), 16U, "nor does it make us ask for ever");
}

Test(pull, answer_that_nobody_asked_for_is_dropped)
{
    send_range(1, 77, 0, 0, 2, 2, true);
    cr_assert_not(cast_sees(stage, "p1"));
    cr_assert_eq(stage->core->stats.drops[DROP_UNSOLICITED], 1);
}

Test(pull, bulk_is_held_while_the_host_is_full_and_gaps_are_not)
{
    gossip_hold_pulls(stage->core, true);
    stage_announce(stage, 1, 0, 1000);
    stage_announce(stage, 1, 2, 2);
    cast_run(stage, 2000);
    struct wire_message message = cast_message(stage, 1, WIRE_PULL, 0);
    cr_assert_eq(message.pull.home, stage->actors[2].tag);
    for (size_t i = 0; cast_heard_at(stage, NULL, WIRE_PULL, i, &message); i++)
        cr_assert_neq(message.pull.home, stage->actors[0].tag);
    gossip_hold_pulls(stage->core, false);
    stage_announce(stage, 1, 0, 1001);
    cast_run(stage, GAP_ANNOUNCED_MS + 1);
    cr_assert(cast_heard(stage, 1, WIRE_PULL, 0, &message));
}

Test(pull, bulk_is_asked_of_its_home)
{
    stage_announce(stage, 1, 0, 1000);
    cast_run(stage, GAP_ANNOUNCED_MS + 1);
    cr_assert(cast_heard(stage, 0, WIRE_PULL, 0, NULL));
    cr_assert_eq(cast_count(stage, WIRE_PULL), 1U);
}

Test(pull, bulk_of_a_home_that_restarted_is_asked_of_whoever_showed_it)
{
    stage_fill(stage, 0, 0, 1);
    stage_restart(stage, 0);
    stage_announce(stage, 1, 0, 1000);
    cast_run(stage, GAP_ANNOUNCED_MS + 1);
    struct wire_message message = cast_message(stage, 1, WIRE_PULL, 0);
    cr_assert_eq(message.pull.epoch, STAGE_EPOCH);
}

Test(pull, bulk_beyond_the_limit_waits_for_its_turn)
{
    struct wire_message message;
    for (size_t home = 0; home <= PULLS_IN_MAX; home++)
        stage_announce(stage, 5, home, 1000 + home);
    cast_run(stage, GAP_ANNOUNCED_MS + 1);
    cr_assert_eq(stage->core->puller->bulk_count, PULLS_IN_MAX);
    cr_assert_eq(cast_count(stage, WIRE_PULL), PULLS_IN_MAX);
    size_t home = 0;
    while (!cast_heard(stage, home, WIRE_PULL, 0, &message))
        home++;
    struct stage_list none;
    stage_list_begin(&none);
    struct wire_batch nothing = stage_batch(stage, home, 0, 0, 0, &none);
    cast_forget(stage);
    /* One home node answers with empty ranges. This ends its pull, so that the next one can
     * begin. */
    for (int i = 0; i < 12; i++) {
        stage_range(stage, home, message.pull.request, false, true, &nothing);
        cast_run(stage, 1);
    }
    size_t waited = 0;
    while (waited <= PULLS_IN_MAX && !cast_heard(stage, waited, WIRE_PULL, 0, &message))
        waited++;
    cr_assert_leq(waited, (size_t)PULLS_IN_MAX);
    cr_assert_neq(waited, home);
}

/* The core is waiting to pull a log when the missing operations arrive by broadcast. They do not
 * match the home node's signed HEAD, so the core repairs the log at once, and stops waiting. */
Test(pull, log_that_waits_for_its_turn_and_is_repaired_meanwhile_waits_no_more)
{
    struct hash root = {{1}};
    stage_fill(stage, 0, 0, 3);
    for (size_t home = 1; home <= PULLS_IN_MAX; home++)
        stage_announce(stage, 5, home, 1000);
    cast_run(stage, GAP_ANNOUNCED_MS + 1);
    stage_announce(stage, 5, 0, 1000);
    cast_run(stage, GAP_ANNOUNCED_MS + 1);
    struct log *log = stage_log(stage, 0);
    cr_assert(log->wanted.is_waiting);
    cast_give(stage, stage_head(stage, 0, 1000, &root));
    spread(1, 0, 3, 1000);
    cr_assert_eq(log->state, LOG_DIVERGED);
    cr_assert_not_null(log->pull);
    /* More attempts than YIELDING_MAX (repair.c), so no other pull may interrupt this repair. */
    log->repair.count = 10;
    stage_announce(stage, 5, 0, 1001);
    cast_run(stage, GAP_ANNOUNCED_MS + 1);
    cr_assert(log->pull != NULL && !log->wanted.is_waiting);
}

Test(pull, pulled_gap_is_announced_to_others)
{
    spread(1, 0, 1, 2);
    cast_run(stage, GAP_DELAY_MS);
    struct wire_message message = cast_message(stage, 1, WIRE_PULL, 0);
    send_range(1, message.pull.request, 0, 0, 1, 2, false);
    cast_run(stage, ANNOUNCE_DELAY_MS + 1);
    cr_assert_gt(cast_count(stage, WIRE_ANNOUNCE), 0U);
}

/* --- Announced versions --- */

Test(pull, announced_and_missing_is_pulled_after_a_few_milliseconds)
{
    stage_announce(stage, 2, 0, 1);
    cast_run(stage, GAP_ANNOUNCED_MS - 1);
    cr_assert_eq(cast_count(stage, WIRE_PULL), 0U);
    cast_run(stage, 2);
    cr_assert(cast_heard(stage, 2, WIRE_PULL, 0, NULL));
    cr_assert_eq(stage->core->stats.missing_pulled, 1);
}

Test(pull, announced_and_arrived_is_not_pulled)
{
    stage_announce(stage, 2, 0, 1);
    stage_announce(stage, 3, 0, 1);
    cast_run(stage, GAP_ANNOUNCED_MS / 2);
    spread(1, 0, 0, 1);
    cast_run(stage, 100);
    cr_assert_eq(cast_count(stage, WIRE_PULL), 0U);
    cr_assert_eq(stage->core->stats.missing_pulled, 0);
    cr_assert_eq(stage->core->puller->gap_count, 0U);
}

Test(pull, later_announcement_waits_its_own_time)
{
    stage_announce(stage, 2, 0, 1);
    cast_run(stage, GAP_ANNOUNCED_MS / 2);
    spread(1, 0, 0, 1);
    stage_announce(stage, 3, 0, 2);
    cast_run(stage, GAP_ANNOUNCED_MS / 2 + 1);
    cr_assert_eq(cast_count(stage, WIRE_PULL), 0U, "version 2 may still come by itself");
    cast_run(stage, GAP_ANNOUNCED_MS);
    cr_assert(cast_heard(stage, 3, WIRE_PULL, 0, NULL));
}

/* --- Resets --- */

Test(pull, puller_below_floor_starts_from_zero_and_sweeps)
{
    uint64_t request = be_behind();
    /* The server has forgotten the delete of p2, so it sends only p1, p3 and p9. */
    send_page(request, 0, 3, 9, false, (uint64_t[]){1, 3, 0});
    cr_assert_eq(stage_log(stage, 0)->applied, 3, "a page moves nothing");
    cr_assert(cast_sees(stage, "p2"));
    send_page(request, 3, 9, 9, true, (uint64_t[]){9, 0});
    cr_assert_eq(stage_log(stage, 0)->applied, 9);
    cr_assert_not(cast_sees(stage, "p2"), "no page showed it");
    cr_assert(cast_sees(stage, "p1") && cast_sees(stage, "p3") && cast_sees(stage, "p9"));
    cr_assert_eq(stage->core->stats.sweeps, 1);
    cr_assert_eq(stage->core->puller->pull_count, 0U);
}

Test(pull, lost_page_of_a_reset_is_asked_for_from_there)
{
    uint64_t request = be_behind();
    send_page(request, 0, 1, 9, false, (uint64_t[]){1, 0});
    cast_forget(stage);
    /* The page (1, 5] is lost. If the last page ended the pull now, p3 would be removed by
     * mistake. */
    send_page(request, 5, 9, 9, true, (uint64_t[]){9, 0});
    cr_assert(cast_sees(stage, "p3"));
    cr_assert_eq(stage_log(stage, 0)->applied, 3);
    struct wire_message message = cast_message(stage, 1, WIRE_PULL, 0);
    cr_assert_eq(message.pull.after, 1);
    cr_assert(message.pull.is_reset);
}

Test(pull, reset_by_one_who_knows_less_drops_nothing)
{
    send_page(be_behind(), 0, 2, 2, true, (uint64_t[]){1, 0});
    cr_assert(cast_sees(stage, "p2") && cast_sees(stage, "p3"));
    cr_assert_eq(stage_log(stage, 0)->applied, 3);
    cast_forget(stage);
    cast_run(stage, 20);
    cr_assert_eq(cast_heard_count(stage, 1, WIRE_PULL), 0U, "nor is it asked on");
    cr_assert_gt(cast_count(stage, WIRE_PULL), 0U);
}

/* We pull a full copy of a log from a member whose own copy is empty. Its empty last page must not
 * end the pull. */
Test(pull, reset_by_one_who_has_nothing_ends_nothing)
{
    send_page(be_behind(), 0, 5, 9, false, (uint64_t[]){5, 0});
    struct log *log = stage_log(stage, 0);
    log->applied = 0;
    pull_reset_from(stage->core, log->pull, log->pull->from);
    struct stage_list list;
    stage_list_begin(&list);
    struct wire_batch nothing = stage_batch(stage, 0, 0, 0, 0, &list);
    stage_range(stage, 1, log->pull->request, true, true, &nothing);
    cr_assert_eq(log->pull->kind, PULL_RESET);
}

/* The last operations of this log were deletes, which all nodes have forgotten. Its home node died
 * before it signed the final root hash (HEAD). So a full copy must end at the last signed
 * operation. */
Test(pull, reset_whose_end_nobody_signed_ends_at_what_is_signed)
{
    uint64_t request = be_behind();
    struct wire_message message;
    for (int i = 0; i < 20 && stage_log(stage, 0)->applied == 3; i++) {
        cast_forget(stage);
        send_page(request, 0, 9, 9, true, (uint64_t[]){3, 5, 0});
        cr_assert(i > 0 || cast_heard(stage, 1, WIRE_HEAD_PULL, 0, &message));
        cr_assert(i > 0 || cast_sees(stage, "p1"), "not swept before the end is known");
        for (int ms = 0; ms < 2000 && !cast_heard(stage, 1, WIRE_PULL, 0, &message); ms++)
            cast_run(stage, 1);
    }
    cr_assert_eq(stage_log(stage, 0)->applied, 5);
    cr_assert_not(cast_sees(stage, "p1"));
    cr_assert(cast_sees(stage, "p3") && cast_sees(stage, "p5"));
    cr_assert_eq(stage->core->puller->pull_count, 0U);
}

/* No signed statement proves where this reset (a full copy of a log) ends. So the core requests the
 * HEAD and the last page again and again, with pauses. */
Test(pull, pauses_of_a_reset_without_a_signed_end_never_become_shorter)
{
    uint64_t request = be_behind();
    int before_ms = 0;
    for (int attempt = 1; attempt <= 8; attempt++) {
        int waited_ms = 0;
        cast_forget(stage);
        send_page(request, 0, 9, 9, true, (uint64_t[]){3, 5, 0});
        for (; cast_count(stage, WIRE_PULL) == 0; waited_ms++)
            cast_run(stage, 1);
        cr_assert_geq(waited_ms, before_ms, "attempt %d", attempt);
        before_ms = waited_ms;
    }
}

Test(pull, reset_that_never_ends_leaves_nothing_but_deletes)
{
    struct stage_list list;
    uint64_t request = be_behind();
    stage_list_begin(&list);
    stage_list_add(&list, stage_record(stage, 0, "p4", 4));
    stage_list_add(&list, stage_deletion(stage, 0, "p2", 5));
    struct wire_batch page = stage_batch(stage, 0, 0, 5, 9, &list);
    page.floor = 8;
    stage_range(stage, 1, request, true, false, &page);
    cr_assert(cast_sees(stage, "p4"));
    cast_run(stage, 60000);
    cr_assert_eq(stage->core->puller->pull_count, 0U);
    cr_assert_not(cast_sees(stage, "p4"), "it is in no log that was applied");
    cr_assert_not(cast_sees(stage, "p2"), "it has ended, whatever else is missing");
    cr_assert(cast_sees(stage, "p1") && cast_sees(stage, "p3"));
}

/* --- Serving pulls --- */

Test(serve, window_is_answered_in_ranges_that_follow_one_another)
{
    struct wire_message message;
    stage_fill(stage, 0, 0, 40);
    cast_forget(stage);
    say_pull(1, 5, 10, 2000, false);
    uint64_t after = 10, bytes = 0;
    size_t n = 0;
    while (cast_heard(stage, 1, WIRE_RANGE, n, &message)) {
        cr_assert_eq(message.range.request, 5);
        cr_assert_eq(message.range.batch.v0, after);
        cr_assert_eq(message.range.batch.applied, 40);
        after = message.range.batch.v1;
        bytes += message.range.batch.statements.rest.len + 64;
        n++;
    }
    cr_assert_geq(bytes, 2000);
    cr_assert_leq(bytes, 2000 + PACKET_MAX_BYTES);
    cr_assert_lt(after, 40, "the puller asks for more when it has that");
    cast_forget(stage);
    say_pull(1, 5, after, 64000, false);
    for (n = 0; cast_heard(stage, 1, WIRE_RANGE, n, &message); n++)
        cr_assert_eq(message.range.is_last, message.range.batch.v1 == 40);
    cr_assert_gt(n, 0U);
}

Test(serve, puller_below_the_floor_is_told_to_start_from_zero)
{
    stage_fill(stage, 0, 0, 5);
    stage_log(stage, 0)->floor = 4;
    cast_forget(stage);
    say_pull(1, 5, 3, 1200, false);
    struct wire_message message = cast_message(stage, 1, WIRE_RANGE, 0);
    cr_assert(message.range.is_reset);
    cr_assert_eq(message.range.batch.v0, 0);
    cast_forget(stage);
    say_pull(1, 6, 4, 1200, false);
    cr_assert(cast_heard(stage, 1, WIRE_RANGE, 0, &message));
    cr_assert_not(message.range.is_reset, "at the floor nothing is missing");
    cast_forget(stage);
    say_pull(1, 7, 3, 1200, true);
    cr_assert(cast_heard(stage, 1, WIRE_RANGE, 0, &message));
    cr_assert(message.range.is_reset, "a reset goes on where it was");
    cr_assert_eq(message.range.batch.v0, 3);
}

Test(serve, what_is_not_here_is_answered_with_nothing)
{
    stage_fill(stage, 0, 0, 2);
    cast_forget(stage);
    say_pull(1, 5, 2, 1200, false);
    struct wire_message message = cast_message(stage, 1, WIRE_RANGE, 0);
    cr_assert(message.range.is_last);
    cr_assert_eq(message.range.batch.v1, message.range.batch.v0);
    cr_assert_eq(message.range.batch.statements.count, 0);
}

Test(serve, bulk_pullers_beyond_the_limit_are_sent_away_until_one_is_done)
{
    stage_fill(stage, 0, 0, 200);
    for (uint64_t request = 0; request < PULLS_OUT_MAX; request++)
        say_pull(1, 100 + request, 0, 17000, false);
    cast_forget(stage);
    say_pull(2, 5, 0, 17000, false);
    struct wire_message message = cast_message(stage, 2, WIRE_RANGE, 0);
    cr_assert_eq(message.range.batch.statements.count, 0, "ask elsewhere");
    cast_forget(stage);
    say_pull(2, 6, 190, 1200, false);
    cr_assert(cast_heard(stage, 2, WIRE_RANGE, 0, &message));
    cr_assert_gt(message.range.batch.statements.count, 0, "a gap is always served");
    /* Actor 1 finishes one of its bulk pulls, which frees a slot for actor 2's. */
    say_pull(1, 100, 150, 17000, false);
    cast_forget(stage);
    say_pull(2, 7, 0, 17000, false);
    cr_assert(cast_heard(stage, 2, WIRE_RANGE, 0, &message));
    cr_assert_gt(message.range.batch.statements.count, 0);
}

Test(serve, log_that_we_know_to_be_wrong_is_not_shown)
{
    struct hash root = {{1}};
    stage_fill(stage, 0, 0, 2);
    cast_give(stage, stage_head(stage, 0, 2, &root));
    cr_assert_eq(stage_log(stage, 0)->state, LOG_DIVERGED);
    cast_forget(stage);
    say_pull(1, 5, 0, 1200, false);
    struct wire_message message = cast_message(stage, 1, WIRE_RANGE, 0);
    cr_assert_eq(message.range.batch.statements.count, 0);
}

Test(serve, heads_that_are_longer_than_the_path_is_wide_go_alone)
{
    struct hash root = {{1}};
    uint8_t bytes[24];
    struct wire_writer list = {bytes, 0, sizeof bytes, false};
    wire_put_array(&list, 2);
    wire_put_uint(&list, stage->actors[0].tag);
    wire_put_uint(&list, STAGE_EPOCH);
    struct wire_message pull = {.type = WIRE_HEAD_PULL, .announce.entries = wire_list_of(&list, 1)};
    link_of(stage->core, cast_member(stage, 1))->mtu.narrow_until_ms = UINT64_MAX;
    struct blob *head = cast_longer(stage, 0, stage_head(stage, 0, 3, &root), 1000);
    cr_assert_eq(cast_give(stage, head), NEWS_NEW);
    cast_forget(stage);
    cast_say(stage, 1, &pull);
    cr_assert_eq(cast_heard_count(stage, 1, WIRE_NEWS), 1U);
}

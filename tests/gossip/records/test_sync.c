// SPDX-License-Identifier: Apache-2.0
/* test_sync.c - anti-entropy between record stores: digests, comparing, lists, and the first
 * sync */
#include <criterion/criterion.h>

#include "gossip/records/logs.h"
#include "gossip/records/serve.h"
#include "gossip/records/sync_first.h"
#include "gossip/records/sync_list.h"
#include "tests/gossip/stage.h"

static struct cast *stage;

static void begin(void)
{
    stage = stage_new(true);
}

TestSuite(sync, .init = begin, .fini = cast_end);

/* Writes one log's entry in a LOGS_LIST: [home, epoch, applied, head_version, head_root,
 * gone_ms]. */
static void put_log(struct stage_list *list, size_t home, uint64_t applied, uint64_t head,
                    uint64_t gone_ms)
{
    wire_put_array(&list->writer, 6);
    wire_put_uint(&list->writer, stage->actors[home].tag);
    wire_put_uint(&list->writer, STAGE_EPOCH);
    wire_put_uint(&list->writer, applied);
    wire_put_uint(&list->writer, head);
    wire_put_uint(&list->writer, head == 0 ? 0 : 77);
    wire_put_uint(&list->writer, gone_ms);
    list->count++;
}

static void say_list(size_t who, uint64_t flags, uint64_t buckets, const struct stage_list *list)
{
    struct wire_message message = {.type = WIRE_LOGS_LIST,
                                   .list = {.flags = flags,
                                            .buckets = buckets,
                                            .entries = wire_list_of(&list->writer, list->count)}};
    cast_say(stage, who, &message);
}

static void say_none(size_t who, uint64_t flags, uint64_t buckets)
{
    struct stage_list none;
    stage_list_begin(&none);
    say_list(who, flags, buckets, &none);
}

/* Makes actor `who` compare its logs with the core's. It claims to have version `applied` of actor
 * `home`'s log. */
static void say_log(size_t who, size_t home, uint64_t applied, uint64_t head, uint64_t gone_ms)
{
    struct stage_list list;
    stage_list_begin(&list);
    put_log(&list, home, applied, head, gone_ms);
    say_list(who, 0, UINT32_MAX, &list);
}

#define LAST_PAGE (SYNC_PAGE | SYNC_ANSWER | SYNC_END)

/* Sends the last page of actor 0's list of logs, which contains only actor 1's log. */
static void say_last_page(uint64_t after, uint64_t applied)
{
    struct stage_list list;
    stage_list_begin(&list);
    put_log(&list, 1, applied, 0, 0);
    say_list(0, LAST_PAGE, after, &list);
}

static void say_hashes(size_t who, const uint64_t *hashes, uint32_t count)
{
    uint8_t bytes[COMPARE_BUCKETS * 9];
    struct wire_writer list = {bytes, 0, sizeof bytes, false};
    for (uint32_t i = 0; i < count; i++)
        wire_put_uint(&list, hashes[i]);
    struct wire_message message = {.type = WIRE_LOGS_HASHES,
                                   .hashes.hashes = wire_list_of(&list, count)};
    cast_say(stage, who, &message);
}

static bool entry_of(const struct wire_message *list, uint64_t home, uint64_t *applied)
{
    struct wire_list entries = list->list.entries, entry;
    uint64_t tag, epoch;
    while (wire_list_list(&entries, &entry))
        if (wire_list_uint(&entry, &tag) && wire_list_uint(&entry, &epoch) &&
            wire_list_uint(&entry, applied) && tag == home)
            return true;
    return false;
}

/* --- Digests --- */

Test(sync, equal_digests_cost_nothing)
{
    cast_run(stage, 2 * COMPARE_AFTER_CHANGE_MS);
    cast_forget(stage);
    for (int i = 0; i < 10; i++) {
        sync_list_on_digest(stage->core, cast_member(stage, 0), stage->core->records_digest);
        cast_run(stage, 500);
    }
    cr_assert_eq(stage->packet_count, 0U);
    cr_assert_not(timer_is_set(&stage->core->sync->timer));
}

Test(sync, digest_that_differs_is_compared_with_who_sent_it_and_then_there_is_rest)
{
    uint64_t total;
    cast_run(stage, 2 * COMPARE_AFTER_CHANGE_MS);
    cast_forget(stage);
    sync_list_on_digest(stage->core, cast_member(stage, 2), 12345);
    cast_run(stage, COMPARE_INTERVAL_MS);
    struct wire_message message = cast_message(stage, 2, WIRE_LOGS_HASHES, 0);
    cr_assert_eq(message.hashes.hashes.count, 1, "one number first");
    cr_assert(wire_list_uint(&message.hashes.hashes, &total));
    cr_assert_eq(total, stage->core->records_digest);
    cast_run(stage, 5000);
    cr_assert_eq(cast_count(stage, WIRE_LOGS_HASHES), 1U);
}

Test(sync, operation_is_followed_by_some_seconds_of_comparing)
{
    cast_run(stage, 2 * COMPARE_AFTER_CHANGE_MS);
    cast_forget(stage);
    stage_fill(stage, 0, 0, 1);
    cast_run(stage, 3 * COMPARE_AFTER_CHANGE_MS);
    size_t compares = cast_count(stage, WIRE_LOGS_HASHES);
    cr_assert_geq(compares, 8U);
    cr_assert_leq(compares, 13U, "%zu", compares);
    cr_assert_not(timer_is_set(&stage->core->sync->timer));
}

Test(sync, digest_depends_on_what_is_held_not_on_what_came_first)
{
    struct cast *a = stage_new(true), *b = stage_new(true);
    uint64_t empty = a->core->records_digest;
    stage_fill(a, 0, 0, 2);
    stage_fill(a, 1, 0, 1);
    cr_assert_neq(a->core->records_digest, empty);
    cr_assert_neq(a->core->records_digest, b->core->records_digest);
    stage_fill(b, 1, 0, 1);
    stage_fill(b, 0, 0, 2);
    cr_assert_eq(a->core->records_digest, b->core->records_digest);
}

Test(sync, logs_of_the_dead_count_while_they_have_records)
{
    uint64_t empty = stage->core->records_digest;
    stage_fill(stage, 0, 0, 2);
    cr_assert_neq(stage->core->records_digest, empty);
    cast_set_state(stage, 0, MEMBER_DEAD);
    cast_run(stage, ORPHAN_GRACE_MS + 1);
    cr_assert_neq(stage->core->records_digest, empty);
    cast_run(stage, TTL_DEFAULT_S * 1000ull);
    cr_assert_eq(stage->core->records_digest, empty);
}

Test(sync, diverged_log_is_served_once_its_home_is_dead)
{
    stage_fill(stage, 0, 0, 2);
    stage_log(stage, 0)->state = LOG_DIVERGED;
    cr_assert_not(serve_allows(stage_log(stage, 0)));
    cast_set_state(stage, 0, MEMBER_DEAD);
    cr_assert(serve_allows(stage_log(stage, 0)));
}

Test(sync, ended_life_counts_while_it_has_records)
{
    uint64_t empty = stage->core->records_digest;
    stage_fill(stage, 0, 0, 2);
    uint64_t filled = stage->core->records_digest;
    stage_restart(stage, 0);
    cr_assert(cast_sees(stage, "p1"), "an orphan");
    cr_assert_eq(stage->core->records_digest, filled);
    cast_run(stage, ORPHAN_GRACE_MS + 1);
    cr_assert_not(cast_sees(stage, "p1"));
    cr_assert_eq(stage->core->records_digest, filled);
    cast_run(stage, TTL_DEFAULT_S * 1000ull);
    cr_assert_eq(stage->core->records_digest, empty);
}

Test(sync, ended_life_of_deletes_alone_counts_until_they_run_out)
{
    struct stage_list list;
    uint64_t empty = stage->core->records_digest;
    stage_list_begin(&list);
    stage_list_add(&list, stage_deletion(stage, 0, "p1", 1));
    struct wire_batch batch = stage_batch(stage, 0, 0, 1, 1, &list);
    cr_assert_eq(log_on_batch(stage->core, stage_log(stage, 0), &batch, NULL), BATCH_APPLIED);
    uint64_t filled = stage->core->records_digest;
    stage_restart(stage, 0);
    cr_assert_neq(filled, empty);
    cr_assert_eq(stage->core->records_digest, filled);
    cast_run(stage, ORPHAN_GRACE_MS + 1);
    sync_list_on_digest(stage->core, cast_member(stage, 1), empty);
    cr_assert_eq(stage->core->records_digest, filled);
    cast_run(stage, DELETE_KEEP_MIN_MS - ORPHAN_GRACE_MS);
    cast_forget(stage);
    /* Actor 1 has already dropped the log of actor 0's previous epoch, so its digest does not cover
     * that log. The core must then leave the log out of its own digest, and find no difference. */
    sync_list_on_digest(stage->core, cast_member(stage, 1), empty);
    cr_assert_eq(stage->core->records_digest, empty);
    cast_run(stage, 1000);
    cr_assert_eq(cast_count(stage, WIRE_LOGS_HASHES), 0U);
}

Test(sync, last_delete_of_an_ended_life_is_pulled)
{
    struct stage_list list;
    stage_fill(stage, 0, 0, 2);
    cast_run(stage, GAP_ANNOUNCED_MS);
    stage_restart(stage, 0);
    cast_forget(stage);
    say_log(3, 0, 3, 0, 10);
    struct wire_message message = cast_message(stage, 3, WIRE_PULL, 0);
    cr_assert_eq(message.pull.epoch, STAGE_EPOCH);
    stage_list_begin(&list);
    stage_list_add(&list, stage_deletion(stage, 0, "p1", 3));
    struct wire_batch batch = stage_batch(stage, 0, 2, 3, 3, &list);
    stage_range(stage, 3, message.pull.request, false, true, &batch);
    cr_assert_not(cast_sees(stage, "p1"));
}

Test(sync, delete_that_left_nothing_of_an_ended_life_is_still_told)
{
    struct stage_list list;
    uint64_t applied;
    stage_fill(stage, 0, 0, 1);
    stage_list_begin(&list);
    stage_list_add(&list, stage_deletion(stage, 0, "p1", 2));
    struct wire_batch batch = stage_batch(stage, 0, 1, 2, 2, &list);
    cr_assert_eq(log_on_batch(stage->core, stage_log(stage, 0), &batch, NULL), BATCH_APPLIED);
    stage_restart(stage, 0);
    cast_forget(stage);
    say_log(3, 0, 1, 0, 10);
    struct wire_message message = cast_message(stage, 3, WIRE_LOGS_LIST, 0);
    cr_assert(entry_of(&message, stage->actors[0].tag, &applied));
    cr_assert_eq(applied, 2);
}

Test(sync, orphans_of_an_ended_life_are_hidden_by_the_oldest_clock)
{
    stage_fill(stage, 0, 0, 2);
    stage_restart(stage, 0);
    cast_run(stage, 5000);
    say_log(3, 0, 2, 0, 60000);
    cast_run(stage, ORPHAN_GRACE_MS - 60000 - 500);
    cr_assert(cast_sees(stage, "p1"));
    cast_run(stage, 1000);
    cr_assert_not(cast_sees(stage, "p1"));
    cast_forget(stage);
    /* Actor 4 still lists these peers, so the core must tell it how long ago the log ended. */
    say_log(4, 0, 2, 0, 1000);
    struct wire_message message = cast_message(stage, 4, WIRE_LOGS_LIST, 0);
    cr_assert_eq(message.list.entries.count, 1);
}

/* Digests do not contain how long ago an epoch ended. So each comparison also sends a list of the
 * logs whose epoch has ended. */
Test(sync, comparing_tells_how_long_ended_lives_have_been_over)
{
    size_t lists = 0;
    stage_fill(stage, 0, 0, 2);
    stage_restart(stage, 0);
    cast_forget(stage);
    cast_run(stage, COMPARE_AFTER_CHANGE_MS);
    for (size_t who = 0; who < STAGE_ACTORS; who++) {
        struct wire_message message;
        uint64_t applied;
        for (size_t n = 0; cast_heard(stage, who, WIRE_LOGS_LIST, n, &message); n++, lists++) {
            cr_assert_eq(message.list.flags, SYNC_PARTIAL);
            cr_assert(entry_of(&message, stage->actors[0].tag, &applied));
        }
    }
    cr_assert_eq(lists, cast_count(stage, WIRE_LOGS_HASHES));
    cr_assert_gt(lists, 0U);
}

/* --- Comparing --- */

Test(sync, total_that_is_equal_is_not_answered)
{
    stage_fill(stage, 0, 0, 2);
    cast_forget(stage);
    say_hashes(1, &stage->core->records_digest, 1);
    cr_assert_eq(stage->packet_count, 0U);
}

Test(sync, total_that_differs_is_answered_with_a_list_where_logs_are_few)
{
    uint64_t other = 1, applied;
    stage_fill(stage, 0, 0, 2);
    cast_forget(stage);
    say_hashes(1, &other, 1);
    struct wire_message message = cast_message(stage, 1, WIRE_LOGS_LIST, 0);
    cr_assert_eq(message.list.buckets, UINT32_MAX);
    cr_assert_eq(message.list.flags, 0);
    cr_assert(entry_of(&message, stage->actors[0].tag, &applied));
    cr_assert_eq(applied, 2);
}

Test(sync, bucket_sums_are_answered_with_the_buckets_that_differ)
{
    uint64_t sums[COMPARE_BUCKETS] = {0}, applied;
    stage_fill(stage, 0, 0, 2);
    stage_fill(stage, 1, 0, 1);
    /* The other node has the same logs as this one, except for actor 0's. */
    for (size_t i = 0; i < stage->core->registry->log_count; i++) {
        const struct log *log = stage->core->registry->logs[i];
        sums[sync_bucket_of(log->home)] += log->digest;
    }
    unsigned differing = sync_bucket_of(stage->actors[0].tag);
    cr_assert_neq(differing, sync_bucket_of(stage->actors[1].tag), "other seeds for the actors");
    sums[differing] = 0;
    cast_forget(stage);
    say_hashes(1, sums, COMPARE_BUCKETS);
    struct wire_message message = cast_message(stage, 1, WIRE_LOGS_LIST, 0);
    cr_assert_eq(message.list.buckets, 1ull << differing);
    cr_assert(entry_of(&message, stage->actors[0].tag, &applied));
    cr_assert_not(entry_of(&message, stage->actors[1].tag, &applied));
}

Test(sync, list_is_answered_with_what_we_have_more_of)
{
    struct stage_list list;
    uint64_t applied;
    stage_fill(stage, 0, 0, 3); /* actor 3 has only version 1 */
    stage_fill(stage, 1, 0, 1); /* actor 3 has the same version */
    stage_fill(stage, 2, 0, 1); /* actor 3 does not have this log */
    stage_list_begin(&list);
    size_t first = stage->actors[0].tag < stage->actors[1].tag ? 0 : 1;
    put_log(&list, first, 1, 0, 0);
    put_log(&list, 1 - first, 1, 0, 0);
    cast_forget(stage);
    say_list(3, 0, UINT32_MAX, &list);
    struct wire_message message = cast_message(stage, 3, WIRE_LOGS_LIST, 0);
    cr_assert_eq(message.list.flags & SYNC_ANSWER, SYNC_ANSWER);
    cr_assert(entry_of(&message, stage->actors[0].tag, &applied));
    cr_assert_eq(applied, 3);
    cr_assert(entry_of(&message, stage->actors[2].tag, &applied));
    cr_assert_not(entry_of(&message, stage->actors[1].tag, &applied));
}

Test(sync, nothing_follows_from_what_a_partial_list_leaves_out)
{
    stage_fill(stage, 0, 0, 3);
    cast_forget(stage);
    say_none(3, SYNC_PARTIAL, UINT32_MAX);
    cr_assert_eq(cast_count(stage, WIRE_LOGS_LIST), 0U);
}

Test(sync, answer_is_not_answered)
{
    stage_fill(stage, 0, 0, 3);
    cast_forget(stage);
    say_none(3, SYNC_ANSWER, UINT32_MAX);
    cr_assert_eq(stage->packet_count, 0U);
}

Test(sync, what_they_have_more_of_is_pulled_from_them)
{
    stage_fill(stage, 0, 0, 3);
    cast_run(stage, GAP_ANNOUNCED_MS);
    cast_forget(stage);
    say_log(3, 0, 9, 0, 0);
    struct wire_message message = cast_message(stage, 3, WIRE_PULL, 0);
    cr_assert_eq(message.pull.home, stage->actors[0].tag);
    cr_assert_eq(message.pull.after, 3);
    cr_assert_eq(stage_log(stage, 0)->state, LOG_BEHIND);
}

Test(sync, newer_head_is_asked_for)
{
    stage_fill(stage, 0, 0, 3);
    cast_forget(stage);
    say_log(3, 0, 3, 3, 0);
    struct wire_message message = cast_message(stage, 3, WIRE_HEAD_PULL, 0);
    cr_assert_eq(message.announce.entries.count, 1);
    cr_assert_eq(cast_count(stage, WIRE_PULL), 0U);
}

/* --- The first sync --- */

Test(sync, nobody_to_sync_with_is_done_at_once)
{
    stage = stage_new(false);
    cr_assert_not(stage->core->sync->is_first_done);
    cr_assert_not(sync_is_converged(stage->core));
    sync_first_begin(stage->core, NULL);
    cr_assert(stage->core->sync->is_first_done);
    cr_assert(sync_is_converged(stage->core));
}

Test(sync, first_sync_waits_for_its_pulls)
{
    stage = stage_new(false);
    struct stage_list list;
    sync_first_begin(stage->core, cast_member(stage, 0));
    cast_drain(stage);
    struct wire_message message = cast_message(stage, 0, WIRE_LOGS_LIST, 0);
    cr_assert_eq(message.list.flags, SYNC_ASK | SYNC_ORPHANS);
    say_last_page(0, 1);
    cr_assert(cast_heard(stage, 0, WIRE_PULL, 0, &message));
    cr_assert_not(stage->core->sync->is_first_done);
    stage_list_begin(&list);
    stage_list_add(&list, stage_record(stage, 1, "p1", 1));
    struct wire_batch batch = stage_batch(stage, 1, 0, 1, 1, &list);
    stage_range(stage, 0, message.pull.request, false, true, &batch);
    cr_assert(cast_sees(stage, "p1"));
    cr_assert(stage->core->sync->is_first_done);
}

Test(sync, empty_list_of_logs_ends_the_first_sync)
{
    stage = stage_new(false);
    sync_first_begin(stage->core, cast_member(stage, 0));
    say_none(0, LAST_PAGE, 0);
    cr_assert(stage->core->sync->is_first_done);
}

static void begin_in_mass_start(size_t seed)
{
    stage = stage_new(false);
    policy_on_offer(&stage->core->policy, stage->count, stage->now.mono_ms);
    stage->core->join->seed = stage->actors[seed].tag;
    sync_first_begin(stage->core, cast_member(stage, 0));
}

Test(sync, pages_are_partial_until_the_first_sync_is_done)
{
    stage = stage_new(false);
    say_none(1, SYNC_ASK | SYNC_ORPHANS, 0);
    cast_drain(stage);
    cr_assert(cast_message(stage, 1, WIRE_LOGS_LIST, 0).list.flags & SYNC_PARTIAL);
    sync_first_begin(stage->core, NULL);
    cast_forget(stage);
    say_none(1, SYNC_ASK | SYNC_ORPHANS, 0);
    cast_drain(stage);
    cr_assert_not(cast_message(stage, 1, WIRE_LOGS_LIST, 0).list.flags & SYNC_PARTIAL);
}

Test(sync, in_a_mass_start_a_partial_list_is_accepted_only_from_the_seed)
{
    begin_in_mass_start(1);
    say_none(0, LAST_PAGE | SYNC_PARTIAL, 0);
    cr_assert_not(stage->core->sync->is_first_done);
    for (int i = 0; i < 200 && stage->core->sync->first_partner != stage->actors[1].tag; i++)
        cast_run(stage, 100);
    cr_assert_not(stage->core->sync->is_first_done);
    say_none(1, LAST_PAGE | SYNC_PARTIAL, 0);
    cr_assert(stage->core->sync->is_first_done);
}

Test(sync, in_a_mass_start_a_complete_list_is_accepted_from_any_member)
{
    begin_in_mass_start(1);
    say_none(0, LAST_PAGE, 0);
    cr_assert(stage->core->sync->is_first_done);
}

Test(sync, in_a_mass_start_the_first_sync_does_not_give_up_on_silent_members)
{
    begin_in_mass_start(1);
    cast_run(stage, 15000);
    cr_assert_gt(stage->core->sync->first_partners, 5U);
    cr_assert_not(stage->core->sync->is_first_done);
}

Test(sync, page_out_of_turn_is_asked_for_again)
{
    stage = stage_new(false);
    sync_first_begin(stage->core, cast_member(stage, 0));
    cast_forget(stage);
    say_last_page(5, 1);
    cr_assert_not(stage->core->sync->is_first_listed, "the page before it was lost");
    cast_run(stage, 400);
    struct wire_message message = cast_message(stage, 0, WIRE_LOGS_LIST, 0);
    cr_assert_eq(message.list.buckets, 0);
}

Test(sync, silent_partner_is_replaced_within_two_seconds)
{
    stage = stage_new(false);
    sync_first_begin(stage->core, cast_member(stage, 0));
    cast_run(stage, 2000);
    cr_assert_neq(stage->core->sync->first_partner, stage->actors[0].tag);
    cr_assert_not(stage->core->sync->is_first_done);
    cast_run(stage, 10000);
    cr_assert_not(stage->core->sync->is_first_done, "the seed may still answer");
    stage->core->config.join_alone_ms = 1;
    cast_run(stage, 2000);
    cr_assert(stage->core->sync->is_first_done, "the trouble is ours: go on with what we have");
}

Test(sync, log_that_nobody_has_does_not_hold_up_the_first_sync_for_ever)
{
    stage = stage_new(false);
    sync_first_begin(stage->core, cast_member(stage, 0));
    say_last_page(0, 7);
    cr_assert_not(stage->core->sync->is_first_done);
    cast_run(stage, 30000);
    cr_assert(stage->core->sync->is_first_done);
}

Test(sync, joiner_takes_orphans_with_their_age)
{
    stage = stage_new(false);
    struct stage_list list;
    struct wire_message message;
    cast_run(stage, 1);
    /* According to the member list, actor 1 died a minute ago. */
    member_set_state(stage->core, cast_member(stage, 1), MEMBER_DEAD,
                     (int64_t)stage->now.mono_ms - 60000);
    effects_run(stage->core);
    sync_first_begin(stage->core, cast_member(stage, 0));
    say_last_page(0, 1);
    cr_assert(cast_heard(stage, 0, WIRE_PULL, 0, &message), "orphans are pulled, too");
    stage_list_begin(&list);
    stage_list_add(&list, stage_record(stage, 1, "orphan", 1));
    struct wire_batch batch = stage_batch(stage, 1, 0, 1, 1, &list);
    stage_range(stage, 0, message.pull.request, false, true, &batch);
    cr_assert(cast_sees(stage, "orphan"));
    cast_run(stage, ORPHAN_GRACE_MS - 60000 - 500);
    cr_assert(cast_sees(stage, "orphan"));
    cast_run(stage, 1000);
    cr_assert_not(cast_sees(stage, "orphan"), "the grace does not begin anew");
}

Test(sync, page_lists_an_ended_log_only_as_far_as_it_can_be_pulled)
{
    uint64_t applied;
    stage_fill(stage, 0, 0, 2);
    struct log *log = stage_log(stage, 0);
    stage_restart(stage, 0);
    registry_entry_drop(stage->core, slot_entry(log, 1), PEER_DOWN_SWEPT);
    cast_forget(stage);
    say_none(2, SYNC_ASK | SYNC_ORPHANS, 0);
    struct wire_message message = cast_message(stage, 2, WIRE_LOGS_LIST, 0);
    cr_assert(entry_of(&message, stage->actors[0].tag, &applied));
    cr_assert_eq(applied, 1);
}

Test(sync, pages_show_orphans_and_end)
{
    uint64_t applied;
    stage_fill(stage, 0, 0, 2);
    stage_fill(stage, 1, 0, 1);
    cast_set_state(stage, 1, MEMBER_DEAD);
    cast_forget(stage);
    say_none(2, SYNC_ASK | SYNC_ORPHANS, 0);
    struct wire_message message = cast_message(stage, 2, WIRE_LOGS_LIST, 0);
    cr_assert_eq(message.list.flags, SYNC_PAGE | SYNC_ANSWER | SYNC_ORPHANS | SYNC_END);
    cr_assert(entry_of(&message, stage->actors[0].tag, &applied));
    cr_assert(entry_of(&message, stage->actors[1].tag, &applied));
    uint64_t highest =
        stage->actors[0].tag > stage->actors[1].tag ? stage->actors[0].tag : stage->actors[1].tag;
    cast_forget(stage);
    say_none(2, SYNC_ASK | SYNC_ORPHANS, highest);
    cr_assert(cast_heard(stage, 2, WIRE_LOGS_LIST, 0, &message));
    cr_assert_eq(message.list.entries.count, 0);
    cr_assert_eq(message.list.flags & SYNC_END, SYNC_END);
}

/* Adds a member with a nonempty log. Its ALIVE is not signed, which saves time. */
static struct log *add_home(void)
{
    struct gossip *g = stage->core;
    struct alive alive;
    cr_assert(statement_read_alive(blob_span(cast_member(stage, 5)->life->statement), &alive));
    uint64_t random = prng_next(&g->prng);
    memcpy(alive.id.bytes, &random, sizeof random);
    struct member *home = members_insert(g, life_read(statement_of_alive(&alive, NULL, &g->scope)));
    struct log *log = logs_make(g, home->life->tag, alive.epoch);
    log->applied = 1;
    sync_log_changed(g, log);
    cast_drain(stage);
    cast_forget(stage);
    return log;
}

Test(sync, comparisons_reach_the_last_log_and_dismissed_members_of_a_large_cluster)
{
    uint64_t sums[COMPARE_BUCKETS] = {0}, last = 0, applied;
    bool is_listed = false, is_offered = false;
    struct wire_message list;
    stage_fill(stage, 1, 0, 1);
    cast_give_left(stage, 1, STAGE_EPOCH, 1);
    cr_assert(gossip_forget(stage->core, stage->now, stage->actors[1].tag, STAGE_EPOCH));
    for (int i = 0; i < 3000; i++) {
        uint64_t home = add_home()->home;
        last = home > last ? home : last;
    }
    for (int round = 0; round < 30; round++) {
        cast_forget(stage);
        say_hashes(0, sums, COMPARE_BUCKETS);
        cast_run(stage, 50);
        for (size_t n = 0; cast_heard(stage, 0, WIRE_LOGS_LIST, n, &list); n++)
            is_listed |= entry_of(&list, last, &applied);
        is_offered |= cast_heard_count(stage, 0, WIRE_MEMBERS) > 0;
    }
    cr_expect(is_listed);
    cr_expect(is_offered);
}

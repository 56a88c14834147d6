// SPDX-License-Identifier: Apache-2.0
/* test_head.c - the HEAD, a home node's signed hash of its log: proof, divergence, and
 * equivocation */
#include <criterion/criterion.h>

#include "tests/gossip/lone.h"
#include "tests/gossip/stage.h"

static struct cast *stage;

static void begin(void)
{
    stage = stage_new(true);
}

TestSuite(head, .init = begin, .fini = cast_end);

static const struct hash some_root = {{1, 2, 3}};
static const struct hash other_root = {{9, 9, 9}};

/* Gives the core a HEAD from actor 1, and releases it. */
static enum news_verdict hear(struct blob *head)
{
    enum news_verdict verdict =
        head_on_statement(stage->core, blob_span(head), cast_member(stage, 1));
    cast_drain(stage);
    blob_release(head);
    return verdict;
}

static struct blob *true_head_of_two(void)
{
    const char *ids[] = {"p1", "p2"};
    uint64_t versions[] = {1, 2};
    return stage_true_head(stage, 0, 2, 2, ids, versions);
}

Test(head, root_that_equals_ours_proves_the_log)
{
    stage_fill(stage, 0, 0, 2);
    cr_assert_eq(stage_log(stage, 0)->state, LOG_BEHIND, "nothing proves it yet");
    cr_assert_eq(hear(true_head_of_two()), NEWS_NEW);
    cr_assert_eq(stage_log(stage, 0)->state, LOG_PROVED);
    cr_assert_eq(stage_log(stage, 0)->behind_since_ms, 0);
}

Test(head, root_that_differs_is_a_divergence_and_repair_begins_at_home)
{
    stage_fill(stage, 0, 0, 2);
    cr_assert_eq(hear(stage_head(stage, 0, 2, &some_root)), NEWS_NEW);
    cr_assert_eq(stage_log(stage, 0)->state, LOG_DIVERGED);
    cr_assert(cast_message(stage, 0, WIRE_PULL, 0).pull.is_reset);
    cr_assert_not(sync_is_converged(stage->core));
}

Test(head, root_not_compared_while_behind)
{
    struct log *log = stage_log(stage, 0);
    stage_fill(stage, 0, 0, 1);
    cr_assert_eq(hear(stage_head(stage, 0, 2, &some_root)), NEWS_NEW);
    cr_assert_eq(log->state, LOG_BEHIND, "a root of version 2 says nothing about version 1");
    cr_assert_neq(log->behind_since_ms, 0);
    stage_fill(stage, 0, 1, 2);
    cr_assert_eq(log->state, LOG_DIVERGED, "now it does");
}

Test(head, head_above_what_we_hold_is_pulled_from_whoever_showed_it)
{
    stage_fill(stage, 0, 0, 1);
    /* The core waits before it pulls, because the missing version may still arrive through the
     * broadcast tree. */
    cast_run(stage, GAP_ANNOUNCED_MS);
    cast_forget(stage);
    hear(stage_head(stage, 0, 4, &some_root));
    struct wire_message message = cast_message(stage, 1, WIRE_PULL, 0);
    cr_assert_eq(message.pull.after, 1);
}

Test(head, operations_after_a_proof_do_not_undo_it)
{
    stage_fill(stage, 0, 0, 2);
    hear(true_head_of_two());
    stage_fill(stage, 0, 2, 3);
    cr_assert_eq(stage_log(stage, 0)->state, LOG_PROVED);
}

/* A member that has already dropped a dead home node's records may send us its copy of the log. If
 * that removed records that our signed HEAD proves, nobody would repair the log. */
Test(head, what_is_proved_is_not_swept)
{
    struct log *log = stage_log(stage, 0);
    struct stage_list list;
    stage_fill(stage, 0, 0, 2);
    hear(true_head_of_two());
    stage_list_records(stage, &list, 0, 0, 1);
    struct wire_batch lacking = stage_batch(stage, 0, 0, 2, 2, &list);
    cr_assert_eq(log_on_reset(stage->core, log, &lacking, NULL, true, true), BATCH_KNOWN);
    cr_assert(cast_sees(stage, "p2"));
    stage_fill(stage, 0, 2, 3);
    lacking = stage_batch(stage, 0, 0, 3, 3, &list);
    log_on_reset(stage->core, log, &lacking, NULL, true, true);
    cr_assert_not(cast_sees(stage, "p2"), "above the HEAD nothing is known");
}

Test(head, two_heads_of_one_version_are_evidence)
{
    struct log *log = stage_log(stage, 0);
    stage_fill(stage, 0, 0, 2);
    hear(true_head_of_two());
    cr_assert_eq(hear(stage_head(stage, 0, 2, &other_root)), NEWS_NEW, "passed on");
    cr_assert_eq(log->state, LOG_EQUIVOCATING);
    cr_assert_not_null(log->evidence);
    /* The log is frozen: neither operations nor HEADs change it. */
    struct stage_list list;
    stage_list_begin(&list);
    stage_list_add(&list, stage_record(stage, 0, "p3", 3));
    struct wire_batch batch = stage_batch(stage, 0, 2, 3, 3, &list);
    cr_assert_eq(log_on_batch(stage->core, log, &batch, NULL), BATCH_KNOWN);
    cr_assert_eq(hear(stage_head(stage, 0, 9, &some_root)), NEWS_STALE);
    cr_assert_eq(log->head.version, 2);
    cr_assert_not(sync_is_converged(stage->core));
}

Test(head, evidence_is_shown_to_whoever_asks_for_heads)
{
    struct wire_message message;
    uint8_t bytes[32];
    struct wire_writer list = {bytes, 0, sizeof bytes, false};
    hear(stage_head(stage, 0, 2, &some_root));
    hear(stage_head(stage, 0, 2, &other_root));
    wire_put_array(&list, 2);
    wire_put_uint(&list, stage->actors[0].tag);
    wire_put_uint(&list, STAGE_EPOCH);
    message =
        (struct wire_message){.type = WIRE_HEAD_PULL, .announce.entries = wire_list_of(&list, 1)};
    cast_forget(stage);
    cast_say(stage, 2, &message);
    cr_assert(cast_heard(stage, 2, WIRE_NEWS, 0, &message));
    cr_assert_eq(message.news.statements.count, 2);
}

Test(head, same_content_at_another_time_is_no_evidence)
{
    struct log *log = stage_log(stage, 0);
    hear(stage_head(stage, 0, 2, &some_root));
    struct head again = {.home = log->home,
                         .epoch = STAGE_EPOCH,
                         .version = 2,
                         .live_count = 2,
                         .root = some_root,
                         .wall_ms = 5};
    cr_assert_eq(hear(statement_of_head(&again, &stage->actors[0].pair, &stage->scope)),
                 NEWS_STALE);
    cr_assert_neq(log->state, LOG_EQUIVOCATING);
}

Test(head, old_head_has_no_effect)
{
    struct log *log = stage_log(stage, 0);
    hear(stage_head(stage, 0, 5, &some_root));
    uint64_t verified = stage->core->stats.signatures_verified;
    cr_assert_eq(hear(stage_head(stage, 0, 4, &other_root)), NEWS_STALE);
    cr_assert_eq(log->head.version, 5);
    cr_assert_neq(log->state, LOG_EQUIVOCATING);
    cr_assert_eq(stage->core->stats.signatures_verified, verified, "nor does it cost anything");
}

/* Two different HEADs for the same version prove that the home node equivocates. Even a node that
 * is already past this version must accept the proof. Otherwise only the other nodes would freeze
 * the log. */
Test(head, two_heads_of_an_old_version_are_evidence)
{
    struct log *log = stage_log(stage, 0);
    hear(stage_head(stage, 0, 5, &some_root));
    cr_assert_eq(hear(stage_head(stage, 0, 4, &some_root)), NEWS_STALE);
    cr_assert_eq(hear(stage_head(stage, 0, 3, &other_root)), NEWS_STALE, "another version");
    cr_assert_eq(hear(stage_head(stage, 1, 3, &some_root)), NEWS_NEW, "another log");
    struct blob *forged = stage_head(stage, 0, 3, &some_root);
    forged->bytes[3] ^= 1;
    cr_assert_eq(hear(forged), NEWS_STALE, "not signed");
    cr_assert_neq(log->state, LOG_EQUIVOCATING);
    cr_assert_eq(hear(stage_head(stage, 0, 3, &other_root)), NEWS_STALE);
    cr_assert_eq(hear(stage_head(stage, 0, 3, &some_root)), NEWS_NEW, "passed on");
    cr_assert_eq(log->state, LOG_EQUIVOCATING);
    cr_assert_eq(log->head.version, 3);
    cr_assert_not_null(log->evidence);
}

Test(head, known_bytes_are_compared_not_verified)
{
    hear(stage_head(stage, 0, 5, &some_root));
    uint64_t verified = stage->core->stats.signatures_verified;
    cr_assert_eq(hear(stage_head(stage, 0, 5, &some_root)), NEWS_KNOWN);
    cr_assert_eq(stage->core->stats.signatures_verified, verified);
}

Test(head, forged_head_changes_nothing)
{
    struct log *log = stage_log(stage, 0);
    struct blob *head = stage_head(stage, 0, 5, &some_root);
    head->bytes[3] ^= 1;
    cr_assert_eq(hear(head), NEWS_BAD);
    cr_assert_null(log->head_blob);
    cr_assert_eq(log->seen, 0);
}

static void register_peer(const char *peer_id)
{
    struct gossip_registration registration = lone_registration(peer_id, 300);
    gossip_register(stage->core, stage->now, 1, &registration);
    cast_drain(stage);
}

Test(head, own_log_is_signed_a_delay_after_the_first_change)
{
    struct log *own = stage->core->registry->own;
    struct head head;
    register_peer("mine-1");
    cast_run(stage, HEAD_DELAY_MS / 2);
    register_peer("mine-2");
    cr_assert_null(own->head_blob);
    cast_run(stage, HEAD_DELAY_MS / 2);
    cr_assert_not_null(own->head_blob, "a later change does not put it off");
    cr_assert(statement_read_head(blob_span(own->head_blob), &head));
    cr_assert_eq(head.version, 2);
    cr_assert_eq(head.live_count, 2);
    cr_assert_eq(own->state, LOG_PROVED);
    cr_assert_gt(cast_count(stage, WIRE_SPREAD_NEWS), 0U);
    uint64_t made = stage->core->stats.signatures_made;
    cast_run(stage, 2 * HEAD_DELAY_MS);
    cr_assert_eq(stage->core->stats.signatures_made, made, "and nothing is signed without one");
}

static enum news_verdict hear_own(uint64_t version, const struct hash *root)
{
    struct head head = {.home = stage->core->tag,
                        .epoch = stage->core->epoch,
                        .version = version,
                        .live_count = 1,
                        .root = *root,
                        .wall_ms = 5};
    return hear(statement_of_head(&head, &stage->core->config.identity, &stage->scope));
}

/* The core receives a HEAD of its own log, signed with its own key, with a version that it has not
 * reached. It must have signed this HEAD before a restart and forgotten it, so it begins a new
 * epoch. */
Test(head, own_head_above_what_we_hold_ends_the_epoch)
{
    uint64_t epoch = stage->core->epoch;
    register_peer("mine-1");
    cast_run(stage, HEAD_DELAY_MS);
    register_peer("mine-2");
    hear_own(2, &some_root);
    cr_assert_eq(stage->core->epoch, epoch, "it may be what we have just said");
    hear_own(3, &some_root);
    cr_assert_gt(stage->core->epoch, epoch);
    cr_assert_leq(stage->core->epoch, epoch + EPOCH_SKIP_MAX);
}

Test(head, versions_are_reported_once_a_second_and_states_at_once)
{
    stage_fill(stage, 0, 0, 2);
    hear(true_head_of_two());
    cr_assert_eq(cast_event(stage, GOSSIP_EVENT_LOG)->log.state, LOG_PROVED);
    cr_assert_eq(cast_event(stage, GOSSIP_EVENT_LOG)->log.tag, stage->actors[0].tag);
    cast_run(stage, 3000);
    cast_forget(stage);
    for (uint64_t version = 2; version < 42; version++) {
        stage_fill(stage, 0, version, version + 1);
        cast_run(stage, 50);
    }
    cr_assert_geq(cast_event_count(stage, GOSSIP_EVENT_LOG), 1U);
    cr_assert_leq(cast_event_count(stage, GOSSIP_EVENT_LOG), 3U, "%zu reports in two seconds",
                  cast_event_count(stage, GOSSIP_EVENT_LOG));
    cast_run(stage, 1500);
    cr_assert_eq(cast_event(stage, GOSSIP_EVENT_LOG)->log.applied, 42,
                 "the last version is told all the same");
    hear(stage_head(stage, 0, 42, &other_root));
    cr_assert_eq(cast_event(stage, GOSSIP_EVENT_LOG)->log.state, LOG_DIVERGED);
}

/* --- HEADs that are attached to batches --- */

/* Broadcasts the versions (v0, v1] of actor 0, but only the records after `omitted`. Releases the
 * HEAD. Returns the number of signatures that the core verified. */
static uint64_t hear_attached(uint64_t v0, uint64_t omitted, uint64_t v1, struct blob *head)
{
    struct stage_list list;
    uint64_t before = stage->core->stats.signatures_verified;
    stage_list_records(stage, &list, 0, omitted, v1);
    struct wire_message message = {
        .type = WIRE_SPREAD_BATCH,
        .spread = {.batch = stage_batch(stage, 0, v0, v1, v1, &list), .head = blob_span(head)}};
    cast_say(stage, 1, &message);
    blob_release(head);
    return stage->core->stats.signatures_verified - before;
}

static size_t forwarded_head_bytes(void)
{
    struct wire_message message;
    size_t actor = 0;
    while (!cast_heard(stage, actor, WIRE_SPREAD_BATCH, 0, &message))
        cr_assert_lt(++actor, STAGE_ACTORS);
    return message.spread.head.len;
}

static bool serves_head(void)
{
    struct stage_list list;
    stage_list_begin(&list);
    wire_put_array(&list.writer, 2);
    wire_put_uint(&list.writer, stage->actors[0].tag);
    wire_put_uint(&list.writer, STAGE_EPOCH);
    cast_say(stage, 2,
             &(struct wire_message){.type = WIRE_HEAD_PULL,
                                    .announce.entries = wire_list_of(&list.writer, 1)});
    return cast_heard_count(stage, 2, WIRE_NEWS) > 0;
}

Test(head, attached_head_of_a_complete_log_costs_no_verification)
{
    cr_assert_eq(hear_attached(0, 0, 2, true_head_of_two()), 2, "only the two records");
    cr_assert(log_is_proved(stage_log(stage, 0)));
    cr_assert_gt(forwarded_head_bytes(), 0);
    cr_assert(serves_head());
    cr_assert_eq(hear(stage_head(stage, 0, 2, &other_root)), NEWS_NEW);
    cr_assert_eq(stage_log(stage, 0)->state, LOG_EQUIVOCATING);
}

Test(head, forged_attached_head_cannot_hide_a_withheld_record)
{
    const char *ids[] = {"p2", "p3"};
    uint64_t versions[] = {2, 3};
    hear_attached(0, 1, 2, cast_forged(stage_true_head(stage, 0, 2, 1, ids, versions)));
    cr_assert_eq(forwarded_head_bytes(), 0);
    hear_attached(2, 2, 3, cast_forged(stage_true_head(stage, 0, 3, 2, ids, versions)));
    cr_assert_null(stage_log(stage, 0)->head_blob);
    cr_assert_eq(stage_log(stage, 0)->state, LOG_BEHIND);
}

Test(head, attached_head_with_another_root_is_verified_and_starts_a_repair)
{
    cr_assert_eq(hear_attached(0, 0, 2, stage_head(stage, 0, 2, &some_root)), 3);
    cr_assert_eq(stage_log(stage, 0)->state, LOG_DIVERGED);
}

Test(head, forged_attached_head_is_never_served)
{
    hear_attached(0, 0, 2, cast_forged(true_head_of_two()));
    cr_assert_not(serves_head());
    cr_assert_eq(hear(true_head_of_two()), NEWS_NEW);
    cr_assert(log_is_proved(stage_log(stage, 0)));
}

Test(head, forged_attached_head_is_no_evidence)
{
    hear_attached(0, 0, 2, cast_forged(true_head_of_two()));
    hear(stage_head(stage, 0, 2, &other_root));
    cr_assert_eq(stage_log(stage, 0)->state, LOG_DIVERGED);
}

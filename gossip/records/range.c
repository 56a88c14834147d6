// SPDX-License-Identifier: Apache-2.0
/* range.c - handles the ranges (parts of a log) that arrive during a pull: applies them, and
 * requests lost ranges and further operations */
#include "gossip/records/range.h"

#include <assert.h>

#include "gossip/core/core.h"
#include "gossip/membership/link.h"
#include "gossip/membership/members.h"
#include "gossip/membership/outbox.h"
#include "gossip/records/announce.h"
#include "gossip/records/check.h"
#include "gossip/records/operation.h"
#include "gossip/records/pull.h"

/* On a lossy link, a pull must not request more at a time than the log can buffer while a lost
 * range is missing. */
#define WINDOW_LOSSY_MAX_BYTES (64u << 10)
static_assert(WINDOW_LOSSY_MAX_BYTES <= REORDER_BATCHES_MAX * PACKET_MAX_BYTES,
              "a window behind a hole fits the buffer");
/* How many times a reset (copy of the whole log) requests the signed HEAD that confirms its last
 * page. After that, it continues without one. */
#define HEAD_ATTEMPTS_MAX 8
/* A pull gives up if the log is still behind after this many complete resets (copies of the whole
 * log). */
#define RESETS_MAX 3
/* How many verified ranges to apply at a time. This takes about 2 ms, and then the host program can
 * read from its sockets again. */
#define APPLY_STEP 64
/* Pause after applying APPLY_STEP ranges. With 0 ms, the host program could not read any packets in
 * between. */
#define APPLY_PAUSE_MS 1
/* Round-trip times up to this are no sign of congestion, because a busy node adds as much. */
#define RTT_NOISE_US 10000

/* Requests the next window of operations, which is usually twice as large. If the round-trip time
 * has doubled since the pull began, the pull is congesting the network, so the window is halved. */
static void next_window(struct gossip *g, struct pull *pull)
{
    const struct member *from = members_find(g, pull->from);
    uint32_t rtt_us = from != NULL && from->link != NULL ? from->link->rtt_us : 0;
    uint32_t most_bytes = pull->is_lossy ? WINDOW_LOSSY_MAX_BYTES : WINDOW_MAX_BYTES;
    bool is_slow = pull->rtt_us != 0 && rtt_us > 2 * pull->rtt_us && rtt_us > RTT_NOISE_US;
    if (is_slow && pull->window_bytes > BULK_WINDOW_MIN_BYTES)
        pull->window_bytes /= 2;
    else if (pull->window_bytes < most_bytes)
        pull->window_bytes *= 2;
    if (pull->rtt_us == 0)
        pull->rtt_us = rtt_us;
    pull_ask(g, pull);
}

/* Asks a member for the log's latest HEAD (signed summary). Only a signed statement can prove how
 * long the log is. If the log ends with deletes that the server has forgotten, the HEAD is the only
 * such statement. */
static void ask_for_head(struct gossip *g, struct member *from, const struct log *log)
{
    uint8_t bytes[24];
    struct wire_writer list = {bytes, 0, sizeof bytes, false};
    wire_put_array(&list, 2);
    wire_put_uint(&list, log->home);
    wire_put_uint(&list, log->epoch);
    struct wire_message message = {.type = WIRE_HEAD_PULL,
                                   .announce.entries = wire_list_of(&list, 1)};
    outbox_send(g, from, PRIORITY_SET, &message);
}

/* Called when the server has sent everything it has. Ends the pull if our log is complete.
 * Otherwise, continues with the same or another server. */
static void at_end(struct gossip *g, struct pull *pull, bool has_advanced)
{
    struct log *log = pull->log;
    if (log->applied >= log_target(log)) {
        pull_end(g, pull);
    } else if (has_advanced && pull->checking > 0) {
        pull_rearm(g, pull);
    } else if (has_advanced) {
        /* The log has grown since the pull began. Get the rest from the member that announced the
         * latest version. */
        pull->from = log->wanted.from != 0 ? log->wanted.from : pull->from;
        if (pull->kind != PULL_GAP)
            pull_ask(g, pull);
        else
            pull_pause(g, pull);
    } else {
        pull_try_another(g, pull);
    }
}

static void window_end(struct gossip *g, struct pull *pull)
{
    if (pull->window_got < pull->window_bytes || pull->phase != PULL_ASKED)
        pull_rearm(g, pull);
    else if (pull->kind != PULL_GAP)
        next_window(g, pull);
    else
        /* The gap is closed. Pause before requesting more, because the rest may arrive through the
         * broadcast tree. */
        pull_pause(g, pull);
}

/* Handles a range of a normal pull. (A reset, which copies the whole log, works differently.) */
static void on_plain(struct gossip *g, struct pull *pull, struct member *from,
                     const struct wire_message *message, struct verified *verified)
{
    const struct wire_batch *batch = &message->range.batch;
    struct log *log = pull->log;
    uint64_t before = log->applied;
    enum batch_verdict verdict = BATCH_KNOWN;
    if (batch->v1 > batch->v0) {
        verdict = log_on_batch(g, log, batch, verified);
        g->stats.spread_payloads_in++;
        g->stats.spread_payloads_duplicate += verdict == BATCH_KNOWN;
    }
    if (log->pull != pull)
        return; /* the pull ended when the range was applied */
    if (batch->v1 > pull->window_v1)
        pull->window_v1 = batch->v1;
    if (log->applied > before) {
        pull->attempts = 0;
        if (log->applied > pull->hole)
            pull->hole = PULL_NO_HOLE;
        if (pull->kind == PULL_GAP)
            announce_later(g, log->home, log->epoch, log->applied);
    }
    bool waits = verdict == BATCH_OUT_OF_ORDER || verdict == BATCH_FULL;
    if (!waits && log->applied < batch->v1)
        pull->reach = 0; /* the range was incomplete, so request the rest again */
    if (verdict == BATCH_BAD) {
        pull_try_another(g, pull);
    } else if (waits || (log->reorder_count > 0 && log->applied < pull->window_v1)) {
        pull_ask_for_hole(g, pull, from, log->applied);
        pull_rearm(g, pull);
    } else if (log->applied >= batch->applied || log->applied >= log_target(log)) {
        at_end(g, pull, log->applied > before);
    } else if (message->range.is_last && batch->v1 > log->applied) {
        /* The range claims that the log extends further than any signed statement proves. So ask
         * for the log's HEAD (signed summary). */
        ask_for_head(g, from, log);
        pull_try_another(g, pull);
    } else {
        window_end(g, pull);
    }
}

/* Applies a range of a short log without verifying its saved statements yet. In a large cluster,
 * most deletions are in such logs. */
static void on_plain_saved(struct gossip *g, struct pull *pull, struct member *from,
                           const struct wire_message *message, uint64_t saved)
{
    struct log_signer signer = operation_signer(g, pull->log);
    struct verified verified;
    operation_verify_all(&signer, &message->range.batch, pull->log->applied, saved, &verified);
    manifest_note(pull->log, &message->range.batch);
    on_plain(g, pull, from, message, &verified);
    for (uint32_t i = 0; i < verified.count; i++)
        blob_release(verified.statements[i]);
}

/* Returns true if a signed statement proves that the log extends to the end of this range. */
static bool is_end_signed(const struct log *log, const struct wire_batch *batch)
{
    struct wire_list list = batch->statements;
    struct span statement;
    struct operation_key last = {0};
    if (log->head_blob != NULL && log->head.version >= batch->v1)
        return true;
    while (wire_list_bin(&list, &statement))
        if (list.count == 0 && !operation_read(statement, &last))
            return false;
    return last.version == batch->v1;
}

/* Called after the last page of a reset (copy of the whole log) was applied. If our log is still
 * shorter than the server claimed, its home node has probably died before signing a HEAD. Another
 * reset would have the same result, so this gives up. */
static void reset_ended(struct gossip *g, struct pull *pull, uint64_t v1)
{
    struct log *log = pull->log;
    pull->kind = PULL_BULK;
    if (log->applied < v1) {
        pull_give_up(g, pull);
        return;
    }
    if (log->applied >= log_target(log))
        pull_end(g, pull);
    else if (++pull->resets >= RESETS_MAX)
        pull_give_up(g, pull);
    else
        pull_try_another(g, pull);
}

/* After losing a page of a reset (copy of the whole log), requests it again along with all later
 * ones, because pages must be applied in order. */
static void ask_for_page(struct gossip *g, struct pull *pull, uint64_t after)
{
    if (pull->hole == after)
        return;
    pull_ask(g, pull);
    pull->hole = after;
}

static void on_reset(struct gossip *g, struct pull *pull, struct member *from,
                     const struct wire_message *message, struct verified *verified)
{
    const struct wire_batch *batch = &message->range.batch;
    struct log *log = pull->log;
    bool is_last = message->range.is_last;
    if (batch->applied < log->applied || batch->applied == 0) {
        /* The server's log is empty or behind ours. Replacing ours with it would lose records, so
         * ask another server. */
        pull_try_another(g, pull);
        return;
    }
    if (batch->v0 != pull->reset_after) {
        if (batch->v0 > pull->reset_after && verified == NULL)
            ask_for_page(g, pull, pull->reset_after);
        return;
    }
    if (is_last && !is_end_signed(log, batch) && pull->attempts < HEAD_ATTEMPTS_MAX) {
        /* After the last page, records that were on none of the pages are deleted. This is only
         * safe up to a signed version. So get the signed HEAD first, and then request this page
         * again. */
        ask_for_head(g, from, log);
        pull->attempts++;
        pull_pause(g, pull);
        return;
    }
    g->stats.spread_payloads_in++;
    if (log_on_reset(g, log, batch, verified, batch->v0 == 0, is_last) == BATCH_BAD) {
        pull_try_another(g, pull);
        return;
    }
    if (log->pull != pull)
        return;
    pull->reset_after = batch->v1;
    pull->attempts = 0;
    if (pull->reset_after > pull->hole)
        pull->hole = PULL_NO_HOLE;
    if (is_last)
        reset_ended(g, pull, batch->v1);
    else
        window_end(g, pull);
}

/* --- Verification by the host's threads --- */

/* Returns true if the range should be verified by the host program's threads. Two cases are faster
 * without them: missing operations of a small gap, which are urgent, and resets of a log that we
 * mostly have, for which there is little to verify. */
static bool is_to_be_checked(const struct pull *pull, const struct wire_batch *batch)
{
    return pull->kind != PULL_GAP && batch->statements.count > 0 && batch->v1 > batch->v0 &&
           batch->v1 > pull->log->applied && !(pull->kind == PULL_RESET && pull->is_known);
}

/* Queues a range for verification by the host program's threads. Already counts it as received, so
 * that the next window can be requested in the meantime. */
static void check_later(struct gossip *g, struct pull *pull, struct member *from,
                        const struct wire_message *message, uint64_t saved)
{
    const struct wire_batch *batch = &message->range.batch;
    uint64_t here = pull_here(pull);
    if (pull->kind == PULL_RESET && batch->v0 > here) {
        ask_for_page(g, pull, here);
        return;
    }
    if (batch->v1 <= here || (pull->kind == PULL_RESET && batch->v0 < here))
        return; /* we already have this range */
    bool is_covered = saved == STATEMENT_MASK_ALL || manifest_covers(pull, batch);
    if (!check_add(g, pull->log, from, message, is_covered ? STATEMENT_MASK_ALL : saved)) {
        drop_count(g, DROP_LIMIT);
        return;
    }
    pull->checking++;
    if (batch->v0 > here) {
        pull_ask_for_hole(g, pull, from, here);
        pull_rearm(g, pull);
        return;
    }
    pull->reach = batch->v1;
    pull->is_end_checking |= message->range.is_last;
    if (message->range.is_last || pull->hole != PULL_NO_HOLE)
        pull_rearm(g, pull);
    else
        window_end(g, pull);
}

/* Returns true if the pull can still use this range. While the range was being verified, the pull
 * may have become a reset (copy of the whole log) or switched to another server. */
static bool is_wanted_still(const struct pull *pull, const struct wire_message *message,
                            uint64_t from)
{
    const struct wire_batch *batch = &message->range.batch;
    if (message->range.is_reset != (pull->kind == PULL_RESET))
        return false;
    return pull->kind != PULL_RESET || (from == pull->from && batch->v0 == pull->reset_after);
}

/* Applies a range that has been verified, unless its pull has ended. */
static void range_on_checked(struct gossip *g, struct gossip_check *check)
{
    const struct wire_message *message = &check->message;
    struct pull *pull = pull_find(g, message->range.request);
    struct member *from = members_find(g, check->from);
    if (pull == NULL)
        return;
    struct log *log = pull->log;
    assert(pull->checking > 0 && message->range.batch.home == log->home);
    pull->checking--;
    if (check->covered != 0)
        manifest_note(log, &message->range.batch);
    if (from == NULL || !is_wanted_still(pull, message, check->from))
        return;
    if (pull->kind != PULL_RESET) {
        on_plain(g, pull, from, message, &check->verified);
        return;
    }
    on_reset(g, pull, from, message, &check->verified);
    if (log->pull == pull && pull->reset_after < message->range.batch.v1)
        pull->reach = 0; /* the page was rejected, so it does not count as received */
}

void range_on_verdicts(struct gossip *g)
{
    struct check_queue *checks = g->checks;
    struct gossip_check *check;
    for (int i = 0; i < APPLY_STEP && (check = check_take(checks)) != NULL; i++) {
        g->stats.signatures_verified += check->signatures;
        if (!g->is_stopped)
            range_on_checked(g, check);
        check_release(check);
    }
    if (check_is_ready(checks) && !timer_is_set(&checks->timer))
        timer_set(&g->timers, &checks->timer, TIMER_CHECKS, g->now.mono_ms + APPLY_PAUSE_MS);
}

void range_on_message(struct gossip *g, struct member *from, const struct wire_message *message,
                      uint64_t saved)
{
    const struct wire_batch *batch = &message->range.batch;
    struct pull *pull = pull_find(g, message->range.request);
    if (pull == NULL || pull->phase == PULL_REPAIR_WAITING || batch->home != pull->log->home ||
        batch->epoch != pull->log->epoch) {
        drop_count(g, DROP_UNSOLICITED);
        return;
    }
    uint64_t bytes = batch->statements.rest.len;
    g->stats.pull_bytes_in += bytes;
    pull->window_got += bytes + RANGE_FIXED_BYTES;
    /* In a normal pull, accept ranges from earlier windows and from other servers, because their
     * contents are signed. Pages of a reset (copy of the whole log) must all come from the same
     * server. */
    if (!message->range.is_reset) {
        if (pull->kind != PULL_RESET && is_to_be_checked(pull, batch))
            check_later(g, pull, from, message, saved);
        else if (pull->kind == PULL_GAP && saved != 0 && batch->statements.count > 0)
            on_plain_saved(g, pull, from, message, saved);
        else if (pull->kind != PULL_RESET)
            on_plain(g, pull, from, message, NULL);
        else if (batch->v1 == batch->v0 && from->life->tag == pull->from)
            pull_try_another(g, pull);
        return;
    }
    if (from->life->tag != pull->from)
        return;
    if (pull->kind != PULL_RESET) {
        pull_reset_from(g, pull, from->life->tag);
        if (pull->log->head.version < batch->applied)
            ask_for_head(g, from, pull->log);
    }
    if (is_to_be_checked(pull, batch) && batch->applied >= pull->log->applied)
        check_later(g, pull, from, message, saved);
    else
        on_reset(g, pull, from, message, NULL);
}

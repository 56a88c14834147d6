// SPDX-License-Identifier: Apache-2.0
/* log.c - applies batches (new operations) and resets (copies of a whole log) to logs, and appends
 * operations to our own log */
#include "gossip/records/log.h"

#include <assert.h>

#include "base/mem.h"
#include "gossip/core/core.h"
#include "gossip/membership/link.h"
#include "gossip/membership/members.h"
#include "gossip/records/deletes.h"
#include "gossip/records/entries.h"
#include "gossip/records/manifest.h"
#include "gossip/records/operation.h"
#include "gossip/records/registry.h"
#include "gossip/records/reorder.h"
#include "gossip/records/repair.h"
#include "gossip/records/root.h"
#include "gossip/records/sync.h"

static struct entry *entry_known(const struct gossip *g, const struct log *log, struct span peer_id)
{
    const struct peer *peer = registry_peer(g, peer_id);
    return peer == NULL ? NULL : log_entry_of(g, log, peer);
}

bool log_holds(const struct log *log, uint64_t version, struct span statement)
{
    size_t at = entries_after(log, version - 1);
    const struct entry *entry = at < log->slot_count ? slot_entry(log, at) : NULL;
    if (entry != NULL && span_equal(blob_span(entry->blob), statement))
        return true;
    for (const struct buffered_batch *buffered = log->reorder_buffer; buffered != NULL;
         buffered = buffered->next)
        for (uint32_t i = 0; i < buffered->count; i++)
            if (span_equal(blob_span(buffered->statements[i]), statement))
                return true;
    return false;
}

/* --- Applying --- */

/* Adds an operation to the log, unless the log already has a later one for the same peer, for
 * example from a reset (a new copy of the whole log). */
static void log_take(struct gossip *g, struct log *log, struct blob *statement, uint64_t version)
{
    struct span peer_id = statement_peer_id_of(blob_span(statement));
    const struct entry *known =
        version > entries_highest(log) ? NULL : entry_known(g, log, peer_id);
    if (known != NULL && entry_version(known) >= version)
        blob_release(statement);
    else
        registry_entry_set(g, log, statement, 0);
}

static void log_apply(struct gossip *g, struct log *log, struct blob *const *statements,
                      uint32_t count)
{
    for (uint32_t i = 0; i < count; i++) {
        uint64_t version = statement_version_of(blob_span(statements[i]));
        if (version <= log->applied) {
            blob_release(statements[i]);
            continue;
        }
        log_take(g, log, statements[i], version);
        log->applied = version;
        log_see(log, version);
    }
}

/* Marks the log as complete up to v1, the version where the batch ends. v1 is not signed, so the
 * log is never marked as complete beyond its signed HEAD. Otherwise, a malicious sender could make
 * us skip future operations. */
static void close_range(struct log *log, uint64_t v1)
{
    uint64_t reach = v1 < log->head.version ? v1 : log->head.version;
    if (reach > log->applied)
        log->applied = reach;
}

static void apply_early(struct gossip *g, struct log *log)
{
    struct buffered_batch *buffered;
    while ((buffered = reorder_take(g->registry, log)) != NULL) {
        log_apply(g, log, buffered->statements, buffered->count);
        close_range(log, buffered->v1);
        mem_free(buffered);
    }
}

bool log_is_moving(const struct gossip *g, const struct log *log)
{
    return log->moved_ms != 0 &&
           g->now.mono_ms - log->moved_ms < link_typical_ms(g, GAP_ANNOUNCED_MS);
}

static void log_advanced(struct gossip *g, struct log *log)
{
    log->moved_ms = g->now.mono_ms;
    assert(log->floor <= log->applied);
    sync_log_changed(g, log);
    repair_check(g, log);
    sync_operation_seen(g);
    manifest_log_advanced(g, log);
}

static void floor_raise(struct log *log, uint64_t floor)
{
    if (floor > log->applied)
        floor = log->applied;
    if (floor > log->floor)
        log->floor = floor;
}

static enum batch_verdict apply_batch(struct gossip *g, struct log *log,
                                      const struct wire_batch *batch, struct verified *verified)
{
    struct blob *statements[WIRE_LIST_MAX];
    uint32_t count;
    uint64_t before = log->applied;
    bool is_whole = operation_take_all(g, log, batch, verified, statements, &count);
    log_apply(g, log, statements, count);
    if (is_whole)
        close_range(log, batch->v1);
    if (batch->floor > before)
        floor_raise(log, batch->floor);
    apply_early(g, log);
    assert(log->applied >= before);
    g->stats.batches_new += log->applied > before;
    if (log->applied > before)
        log_advanced(g, log);
    if (!is_whole)
        return BATCH_BAD;
    return log->applied > before ? BATCH_APPLIED : BATCH_KNOWN;
}

/* Returns true if this log does not accept operations from others, because it is our own or its
 * home node has equivocated. */
static bool is_closed(const struct gossip *g, const struct log *log)
{
    return log == g->registry->own || log->state == LOG_EQUIVOCATING;
}

enum batch_verdict log_on_batch(struct gossip *g, struct log *log, const struct wire_batch *batch,
                                struct verified *verified)
{
    assert(batch->home == log->home && batch->epoch == log->epoch && batch->v0 <= batch->v1);
    if (is_closed(g, log) || batch->v1 <= log->applied)
        return BATCH_KNOWN;
    if (batch->statements.count < batch->v1 - batch->v0 && batch->applied > log->holes_until)
        log->holes_until = batch->applied;
    /* The sender has forgotten deletes that we never received, so some of our records may have been
     * deleted. To find out which, we need a reset, which is a new copy of the whole log. */
    if (batch->v0 <= log->applied && batch->floor > log->applied && log->held_count > 0)
        return BATCH_OUT_OF_ORDER;
    if (batch->v0 <= log->applied)
        return apply_batch(g, log, batch, verified);
    if (batch->floor > batch->v0)
        /* The sender has forgotten deletes that we never received, so we need a reset. Buffering
         * this batch would not help. */
        return BATCH_OUT_OF_ORDER;
    return reorder_add(g, log, batch, verified);
}

struct peer *log_append(struct gossip *g, struct log *log, struct blob *statement, uint64_t runs_ms)
{
    uint64_t version = statement_version_of(blob_span(statement));
    assert(log == g->registry->own && version == log->applied + 1);
    struct peer *peer = registry_entry_set(g, log, statement, runs_ms);
    log->applied = version;
    log_see(log, version);
    repair_check(g, log);
    return peer;
}

/* --- Resets --- */

/* Returns true if the log already has this operation or a later one for the same peer. Marks our
 * operation as part of the current reset (copy of the whole log), so that sweep() does not drop
 * it. */
static bool is_here(struct gossip *g, struct log *log, struct span statement,
                    const struct operation_key *step)
{
    struct entry *known = entry_known(g, log, step->peer_id);
    if (known == NULL || entry_version(known) < step->version)
        return false;
    if (entry_version(known) > step->version)
        return true;
    known->is_in_reset = true;
    /* We have an operation with the same version, but its content may differ. If our log does not
     * match its signed HEAD, return false for different content, so that the sender's operation
     * replaces ours. */
    return log->state != LOG_DIVERGED || span_equal(blob_span(known->blob), statement);
}

static void take_shown(struct gossip *g, struct log *log, struct blob *statement)
{
    log_see(log, statement_version_of(blob_span(statement)));
    struct entry *entry = log_entry_of(g, log, registry_entry_set(g, log, statement, 0));
    if (entry != NULL) /* NULL if a later epoch has already replaced the record */
        entry->is_in_reset = true;
}

static void reset_begin(struct log *log)
{
    for (size_t i = 0; i < log->slot_count; i++)
        if (slot_entry(log, i) != NULL)
            slot_entry(log, i)->is_in_reset = false;
}

/* Drops records that were missing from a reset, which is a new copy of the whole log. Deletes are
 * kept, because the sender may have forgotten them although they still apply. But they must leave
 * a current log, whose deletes count as known to all nodes. */
static void sweep(struct gossip *g, struct log *log, uint64_t reached, uint64_t floor)
{
    for (size_t i = 0; i < log->slot_count && slot_version(log, i) <= reached; i++) {
        struct entry *entry = slot_entry(log, i);
        if (entry == NULL || entry->is_in_reset)
            continue;
        if (!entry->is_delete)
            deletes_drop_record(g, entry, PEER_DOWN_SWEPT);
        else if (entry_version(entry) <= floor && !log_is_ended(log))
            deletes_move_to_kept(g, entry);
    }
    g->stats.sweeps++;
}

static void reset_end(struct gossip *g, struct log *log, const struct wire_batch *batch)
{
    uint64_t highest = entries_highest(log);
    uint64_t signed_to = highest > log->head.version ? highest : log->head.version;
    uint64_t reached = batch->v1 < signed_to ? batch->v1 : signed_to;
    sweep(g, log, reached, batch->floor);
    if (reached > log->applied)
        log->applied = reached;
    floor_raise(log, batch->floor);
    apply_early(g, log);
    log_advanced(g, log);
}

/* Applies a page of a reset (copy of the whole log) whose signatures have not been verified yet.
 * Verifies only statements that are new to us. */
static enum gossip_drop show_unverified(struct gossip *g, struct log *log,
                                        const struct wire_batch *batch, bool *is_any_new)
{
    struct log_signer signer = operation_signer(g, log);
    struct wire_list list = batch->statements;
    uint64_t after = batch->v0;
    while (list.count > 0) {
        struct span statement;
        struct operation_key step;
        if (!operation_next(batch, &list, after, &statement, &step))
            return DROP_MALFORMED;
        after = step.version;
        if (is_here(g, log, statement, &step))
            continue;
        struct blob *blob = operation_verify(&signer, statement, step.kind, false);
        if (blob == NULL)
            return DROP_BAD_SIGNATURE;
        take_shown(g, log, blob);
        *is_any_new = true;
    }
    return DROP_NONE;
}

static enum gossip_drop show_verified(struct gossip *g, struct log *log, struct verified *verified,
                                      bool *is_any_new)
{
    for (uint32_t i = 0; i < verified->count; i++) {
        struct span statement = blob_span(verified->statements[i]);
        struct operation_key step = operation_key_of(statement);
        if (is_here(g, log, statement, &step))
            continue;
        take_shown(g, log, verified->statements[i]);
        verified->statements[i] = NULL;
        *is_any_new = true;
    }
    return verified->drop;
}

enum batch_verdict log_on_reset(struct gossip *g, struct log *log, const struct wire_batch *batch,
                                struct verified *verified, bool is_first, bool is_last)
{
    assert(batch->home == log->home && batch->epoch == log->epoch);
    if (is_first)
        reset_begin(log);
    /* If the sender's log is behind ours, ignore it, because it may still contain records that were
     * deleted later. If our log matches its HEAD, also ignore a sender with the same version: it
     * has nothing new, and may lack peers of a dead home node. */
    if (is_closed(g, log) || batch->applied < log->applied ||
        (batch->applied == log->applied && log_is_proved(log)))
        return BATCH_KNOWN;
    uint64_t before = log->applied;
    bool is_any_new = false;
    enum gossip_drop drop = verified != NULL ? show_verified(g, log, verified, &is_any_new)
                                             : show_unverified(g, log, batch, &is_any_new);
    if (drop != DROP_NONE) {
        drop_count(g, drop);
        return BATCH_BAD;
    }
    if (is_last)
        reset_end(g, log, batch);
    return is_any_new || log->applied > before ? BATCH_APPLIED : BATCH_KNOWN;
}

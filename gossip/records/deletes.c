// SPDX-License-Identifier: Apache-2.0
/* deletes.c - forgets deletes (tombstones) when they are old enough, and stores the highest
 * forgotten version as the log's floor
 *
 * Only a few thousand slots are checked at a time, because checking a million at once would delay
 * probes. Keeping a delete for longer than necessary does no harm. */
#include "gossip/records/deletes.h"

#include <assert.h>

#include "gossip/core/core.h"
#include "gossip/records/entries.h"
#include "gossip/records/operation.h"
#include "gossip/records/registry.h"

#define STEP_SLOTS 4096
#define STEP_MS    100

/* Returns true if this delete hides a record of the same peer. `is_vouched_for` selects which
 * records to check: those whose home node is present, or those whose home node is not. */
static bool hides(const struct gossip *g, const struct entry *delete, bool is_vouched_for)
{
    const struct entry *entry;
    PEER_FOREACH(entry, g, entry_peer(g, delete))
        if (!entry->is_delete &&
            (entry_log(g, entry)->home_state.is == HOME_PRESENT) == is_vouched_for &&
            entry_wins(g, delete, entry))
            return true;
    return false;
}

/* Returns true if other nodes show the peer again, even though this delete still hides it here.
 *
 * This can happen if a home node dies right after deleting a record. Nodes that did not receive the
 * delete drop the record when its TTL ends, and then show the record from the peer's new home. To
 * agree with them, the caller suspends the delete (is_hidden). If the dead home returns, the delete
 * becomes effective again. */
static bool is_over_elsewhere(const struct gossip *g, const struct entry *delete)
{
    return home_state_is_final(entry_log(g, delete)) &&
           home_state_age_ms(g, entry_log(g, delete)) >=
               entry_order(delete).ttl_s * UINT64_C(1000) &&
           hides(g, delete, true) && !hides(g, delete, false);
}

/* Returns true if the delete is old enough and no record could wrongly reappear without it.
 *
 * A delete with a version above `applied` must be kept, because earlier operations are still
 * missing. This does not apply if the log's home node is gone, as they may never arrive.
 *
 * When a delete is forgotten, the records that it has hidden become visible. This is correct only
 * if their home is present, because it would have deleted any outdated record itself. */
static bool may_forget(const struct gossip *g, const struct log *log, const struct entry *entry)
{
    if (entry_version(entry) > log->applied && !home_state_is_final(log))
        return false;
    uint64_t keep_ms = entry_order(entry).ttl_s * 1000ull;
    if (keep_ms < g->config.delete_keep_min_ms)
        keep_ms = g->config.delete_keep_min_ms;
    return g->now.mono_ms - entry->applied_ms >= keep_ms && !hides(g, entry, false);
}

/* Forgets old deletes in up to *budget slots of the log, starting where the previous call stopped.
 * Returns true if it has reached the end of the log. */
static bool step_log(struct gossip *g, struct log *log, size_t *budget)
{
    if (log->held_count == log->live_count) {
        log->forget_next = 0;
        --*budget;
        return true;
    }
    for (; *budget > 0 && log->forget_next < log->slot_count; --*budget) {
        struct entry *entry = slot_entry(log, log->forget_next++);
        if (entry == NULL || !entry->is_delete)
            continue;
        if (!entry->is_hidden && is_over_elsewhere(g, entry))
            registry_entry_hide(g, entry, true);
        if (!may_forget(g, log, entry))
            continue;
        if (entry_version(entry) > log->floor && entry_version(entry) <= log->applied)
            log->floor = entry_version(entry);
        registry_entry_drop(g, entry, PEER_DOWN_SWEPT);
    }
    assert(log->floor <= log->applied);
    if (log->forget_next < log->slot_count)
        return false;
    log->forget_next = 0;
    entries_trim(log);
    home_state_log_settle(g, log);
    return true;
}

void deletes_on_floor_timer(struct gossip *g)
{
    struct registry *registry = g->registry;
    size_t budget = STEP_SLOTS;
    while (budget > 0 && registry->forget_log < registry->log_count)
        if (step_log(g, registry->logs[registry->forget_log], &budget))
            registry->forget_log++;
    if (registry->forget_log < registry->log_count) {
        timer_set(&g->timers, &registry->floor_timer, TIMER_FLOOR, g->now.mono_ms + STEP_MS);
        return;
    }
    registry->forget_log = 0;
    if (registry->statements.slot_count > registry_held(registry))
        blob_pool_trim(&registry->statements);
    if (registry->deletes_held > 0)
        registry_forget_later(g);
}

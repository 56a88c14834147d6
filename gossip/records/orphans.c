// SPDX-License-Identifier: Apache-2.0
/* orphans.c - hides and later drops the peers of a home node that is gone
 *
 * These peers are called orphans. They stay visible for a grace period, so that their clients have
 * time to connect to another node. After that, they are hidden but kept until their TTL ends, so
 * that a client that comes back late can still be adopted. Both periods start when the home
 * disappears. A joining node learns this time from other members.
 *
 * The host program saves when each orphan will be hidden, so that a restart does not postpone it.
 *
 * If the home has restarted, an orphan from its previous epoch is also dropped as soon as the new
 * epoch contains an operation on the same peer (registry.c). */
#include "gossip/records/orphans.h"

#include <assert.h>

#include "gossip/core/core.h"
#include "gossip/membership/health.h"
#include "gossip/membership/members.h"
#include "gossip/records/deletes.h"
#include "gossip/records/entries.h"
#include "gossip/records/log_state.h"
#include "gossip/records/logs.h"
#include "gossip/records/operation.h"
#include "gossip/records/registry.h"
#include "gossip/records/repair.h"
#include "gossip/records/sync.h"
#include "gossip/wire/health_data.h"
#include "gossip/wire/peer_health.h"

/* The peers of a large home node are processed a few at a time, with pauses of 1 ms. Otherwise, the
 * death of such a home would delay our probes. */
#define STEP_ENTRIES 256
#define STEP_MS      1
#define HOLD_MS      1000 /* how often to look at an orphan whose end is postponed */
#define CATCH_UP_MS  5000 /* how long a node that was cut off may need to learn what has changed */
/* An isolated node holds all checked peers, so it adds 1 ms to HOLD_MS for this many peers. */
#define HOLD_PEERS_A_MS 5

static bool is_uninformed(const struct gossip *g, const struct log *log)
{
    uint64_t rejoined_ms = g->health->silence_ended_ms;
    return g->health->is_cut_off ? !log_is_over(log)
                                 : rejoined_ms != 0 && g->now.mono_ms < rejoined_ms + CATCH_UP_MS;
}

/* A returning home node keeps its peers if the cluster still has its log (lease/restore_rule.h). A
 * log that an isolated node holds must therefore keep the records that have lost, hidden, because
 * their deregistrations last as long as they do (deletes.c). */
static bool loser_is_held(const struct gossip *g, const struct log *log, const struct entry *entry)
{
    struct record record;
    return g->config.takes_over_checks && is_uninformed(g, log) &&
           entry != peer_winner(g, entry_peer(g, entry)) &&
           statement_read_record(blob_span(entry->blob), &record) &&
           health_data_any_node_renews(&record);
}

/* Returns true if the orphan has a check that this node has yet to try, or that its home node may
 * well be running, because it is this node that is or has just been cut off. */
static bool orphan_is_held(const struct gossip *g, const struct log *log, const struct entry *entry)
{
    struct record record;
    if (!entry->is_shown || g->config.check_places == 0)
        return false;
    statement_record_of(entry->blob, &record);
    /* Another member may date the death so far back that the very first pass would drop it. */
    bool is_first_pass = log->home_state.looked > log->home_state.saved;
    return entry->awaits_trial ||
           ((is_uninformed(g, log) || is_first_pass) && health_is_node_managed(&record));
}

/* Hides or drops an orphan (a peer whose home node is gone) if it is time to do so. Returns the
 * time at which to check it again, or INT64_MAX if it was dropped. */
static int64_t entry_step(struct gossip *g, struct log *log, struct entry *entry, uint32_t ttl_s)
{
    int64_t delay_ms = home_state_delay_ms(log, entry);
    int64_t gone = home_state_ttl_end(log, ttl_s) + delay_ms;
    int64_t hidden = home_state_grace_end(g, log, ttl_s) + delay_ms;
    int64_t now = (int64_t)g->now.mono_ms;
    bool is_held_loser = now >= gone && loser_is_held(g, log, entry);
    if (is_held_loser && !entry->is_hidden)
        registry_entry_hide(g, entry, true);
    if (is_held_loser || (now >= hidden && orphan_is_held(g, log, entry)))
        return now + HOLD_MS +
               (g->health->is_cut_off ? (int64_t)g->registry->visible_count / HOLD_PEERS_A_MS : 0);
    if (now >= gone) {
        deletes_drop_record(g, entry, PEER_DOWN_ORPHAN_GRACE);
        log->home_state.has_dropped = true;
        return INT64_MAX;
    }
    if (!entry->is_hidden && now < hidden)
        return hidden;
    if (!entry->is_hidden)
        registry_entry_hide(g, entry, true);
    return gone;
}

static void orphan_save(struct gossip *g, struct entry *entry, uint64_t keep_ms)
{
    if (entry->is_shown)
        event_push(g, (struct gossip_event){.kind = GOSSIP_EVENT_ORPHAN,
                                            .kept = {blob_retain(entry->blob), keep_ms}});
}

/* Checks the next few entries of the log, and hides or drops orphans (peers whose home node is
 * gone) if it is time to do so. Returns true at the end of the log. The position is stored as a
 * version, because indexes may change before the next call. */
static bool pass_step(struct gossip *g, struct log *log)
{
    struct home_state *state = &log->home_state;
    size_t at = entries_after(log, state->looked);
    bool must_save = !log_is_ended(log); /* a restarted home node is about to replace them */
    if (state->looked == 0) {
        state->due = INT64_MAX;
        state->seen_min_s = UINT32_MAX;
    }
    for (size_t end = at + STEP_ENTRIES; at < log->slot_count && at < end; at++) {
        struct entry *entry = slot_entry(log, at);
        state->looked = slot_version(log, at);
        if (entry == NULL || entry->is_delete)
            continue;
        uint32_t ttl_s = entry_order(entry).ttl_s;
        int64_t due = entry_step(g, log, entry, ttl_s);
        if (state->looked > state->saved && due != INT64_MAX && !entry->is_hidden) {
            if (must_save)
                orphan_save(g, entry, (uint64_t)due - g->now.mono_ms);
            if (entry->is_shown)
                registry_notice_peer(g, entry, false);
            state->saved = state->looked;
        }
        if (due < state->due)
            state->due = due;
        if (due != INT64_MAX && ttl_s < state->seen_min_s)
            state->seen_min_s = ttl_s;
    }
    return at >= log->slot_count;
}

/* Call this after all entries of the log have been checked. Sets the timer for the next check, or
 * drops the log if it is empty. */
static void pass_ended(struct gossip *g, struct log *log)
{
    int64_t now = (int64_t)g->now.mono_ms;
    log->home_state.looked = 0;
    log->home_state.ttl_min_s = log->home_state.seen_min_s;
    entries_trim(log);
    int64_t end = home_state_log_end(g, log);
    if (log->home_state.due != INT64_MAX)
        home_state_timer_at(g, log, log->home_state.due);
    else if (end == INT64_MAX)
        return;
    else if (now < end)
        home_state_timer_at(g, log, end);
    /* The log can't be dropped while it is being pulled, so check again after another grace period.
     * The + 1 avoids a busy loop if the grace period is 0. */
    else if (log->pull != NULL)
        home_state_timer_at(g, log, now + (int64_t)g->config.orphan_grace_ms + 1);
    else
        logs_drop(g, log);
}

/* Has the next few records of a home node that has returned saved without an expiry time. Events
 * for all of them at once would take half as much memory as the records. */
static void return_step(struct gossip *g, struct log *log)
{
    size_t at = entries_after(log, log->home_state.looked);
    for (size_t end = at + STEP_ENTRIES; at < log->slot_count && at < end; at++) {
        log->home_state.looked = slot_version(log, at);
        if (slot_entry(log, at) != NULL)
            orphan_save(g, slot_entry(log, at), 0);
    }
    if (at < log->slot_count)
        home_state_timer_at(g, log, (int64_t)g->now.mono_ms + STEP_MS);
    else
        log->home_state.looked = 0;
}

void orphans_on_timer(struct gossip *g, struct log *log)
{
    assert(log != g->registry->own);
    if (log->home_state.is != HOME_GONE) {
        return_step(g, log);
        return;
    }
    bool is_done = pass_step(g, log);
    sync_log_changed(g, log); /* the log may have to be excluded from the digest of all logs */
    log_state_report_soon(g, log);
    if (is_done)
        pass_ended(g, log);
    else
        home_state_timer_at(g, log, (int64_t)g->now.mono_ms + STEP_MS);
}

/* --- Return of a home --- */

/* Called when a home node has returned without starting a new epoch. Makes its hidden peers visible
 * again. Those that were dropped are restored by a repair. */
static void log_returned(struct gossip *g, struct log *log)
{
    timer_cancel(&g->timers, &log->home_state.timer);
    log->home_state.looked = 0;
    if (log->live_count > log->hidden_count)
        return_step(g, log);
    for (size_t i = 0; i < log->slot_count; i++)
        if (slot_entry(log, i) != NULL && slot_entry(log, i)->is_hidden)
            registry_entry_hide(g, slot_entry(log, i), false);
    assert(log->hidden_count == 0);
    for (size_t i = 0; g->registry->deletes_held > 0 && i < log->slot_count; i++)
        if (slot_entry(log, i) != NULL && !slot_entry(log, i)->is_shown)
            registry_check_deletion(g, entry_peer(g, slot_entry(log, i)));
    if (log->home_state.has_dropped)
        log->proved_version = 0;
    /* A copy that is behind may come from another node that has dropped them. */
    log->repair.is_restoring |= log->home_state.has_dropped || log->state == LOG_BEHIND;
    log->home_state.has_dropped = false;
    repair_check(g, log); /* the log can be compared with its HEAD again */
}

static void log_update(struct gossip *g, struct log *log)
{
    const struct timer *timer = &log->home_state.timer;
    if (home_state_update(g, log))
        log_returned(g, log);
    /* The change may end a hold, which must not wait for the long pause of an isolated node. */
    if (timer_is_set(timer) && log->live_count > log->hidden_count &&
        timer->at_ms > g->now.mono_ms + HOLD_MS)
        home_state_timer_at(g, log, (int64_t)g->now.mono_ms + HOLD_MS);
    sync_log_changed(g, log);
}

void orphans_on_home(struct gossip *g, struct member *member)
{
    home_state_follow_life(g, member);
    if (member == g->members->self)
        logs_own_follow(g);
    for (struct log *log = member_logs(member); log != NULL; log = log->older)
        log_update(g, log);
}

void orphans_on_cut_off(struct gossip *g)
{
    for (size_t i = 0; i < g->registry->log_count; i++)
        log_update(g, g->registry->logs[i]);
}

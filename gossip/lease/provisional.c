// SPDX-License-Identifier: Apache-2.0
/* provisional.c - withdraws restored peers that yield to a member which turns up later */
#include "gossip/lease/provisional.h"

#include <sys/queue.h>

#include "base/mem.h"
#include "gossip/lease/lease.h"
#include "gossip/membership/members.h"
#include "gossip/records/conflict.h"
#include "gossip/records/sync.h"
#include "gossip/wire/health_data.h"
#include "gossip/wire/peer_health.h"

#define PROVISIONAL_MS      3600000
#define COMPARING_REVIEW_MS 100
#define REVIEW_MS           1000
/* The time that a member gets to show its records: a running one, and one that is restoring too. */
#define RUNNING_WAIT_MS   3000
#define RESTORING_WAIT_MS 30000

struct provisional_peer {
    LIST_ENTRY(provisional_peer) next;
    struct blob *record; /* as restored; owned */
    int64_t saved_ms;
    bool was_own; /* this node had the lease before its restart */
};

struct provisional {
    struct timer timer; /* TIMER_PROVISIONAL */
    LIST_HEAD(, provisional_peer) all;
    struct table by_id;
    uint64_t until_ms; /* 0 while this node is alone */
    enum { COMPARE_AWAITED, COMPARE_RUNNING, COMPARE_DONE } compare; /* with a running cluster */
    uint64_t compare_began_ms;
    bool is_shared; /* other restarted nodes had our log by then */
};

static uint64_t provisional_hash(const struct gossip *g, struct span peer_id)
{
    return hash_short(peer_id.data, peer_id.len, g->registry->hash_key);
}

static struct span provisional_id(const struct provisional_peer *it)
{
    return statement_peer_id_of(blob_span(it->record));
}

void provisional_add(struct gossip *g, const struct peer *peer, bool was_own, int64_t saved_ms)
{
    const struct restore_rule *rule = &g->leases->rule;

    if (was_own && (rule->has_earlier_log || g->members->own_stopped_wall_ms == 0))
        return;
    if (g->leases->provisional == NULL) {
        g->leases->provisional = mem_alloc(sizeof *g->leases->provisional);
        g->leases->provisional->compare =
            rule->evidence.may_have_running ? COMPARE_DONE : COMPARE_AWAITED;
    }
    struct provisional *set = g->leases->provisional;
    struct provisional_peer *it = mem_alloc(sizeof *it);
    *it = (struct provisional_peer){.record = blob_retain(lease_record(g, peer_lease(g, peer))),
                                    .saved_ms = saved_ms,
                                    .was_own = was_own};
    provisional_confirm(g, provisional_id(it)); /* a peer can have several copies */
    LIST_INSERT_HEAD(&set->all, it, next);
    table_add(&set->by_id, provisional_hash(g, provisional_id(it)), it);
    if (!timer_is_set(&set->timer))
        timer_set(&g->timers, &set->timer, TIMER_PROVISIONAL, g->now.mono_ms + REVIEW_MS);
}

static void provisional_remove(struct gossip *g, struct provisional_peer *it)
{
    table_remove(&g->leases->provisional->by_id, provisional_hash(g, provisional_id(it)), it);
    LIST_REMOVE(it, next);
    blob_release(it->record);
    mem_free(it);
}

void provisional_confirm(struct gossip *g, struct span peer_id)
{
    struct provisional_peer *it;

    if (g->leases->provisional == NULL)
        return;
    TABLE_FOREACH(it, &g->leases->provisional->by_id, provisional_hash(g, peer_id))
        if (span_equal(provisional_id(it), peer_id))
            break;
    if (it != NULL)
        provisional_remove(g, it);
}

void provisional_free(struct gossip *g)
{
    struct provisional *set = g->leases->provisional;

    if (set == NULL)
        return;
    for (struct provisional_peer *it = LIST_FIRST(&set->all), *next; it != NULL; it = next) {
        next = LIST_NEXT(it, next);
        provisional_remove(g, it);
    }
    timer_cancel(&g->timers, &set->timer);
    table_free(&set->by_id);
    mem_free(set);
    g->leases->provisional = NULL;
}

/* --- Reviewing --- */

/* Even an informed member's expiry shows that it knows of no deregistration. Another member's
 * record counts only if `trusts_others`, and not while it may be a mere copy. */
static bool is_confirmed(const struct gossip *g, const struct peer *peer, bool trusts_others)
{
    const struct entry *entry;
    struct record record;
    struct health health;

    if (g->leases->rule.evidence.last_informed_ms < 0)
        return false;
    PEER_FOREACH(entry, g, peer) {
        const struct log *log = entry_log(g, entry);
        bool is_checked = trusts_others && statement_read_record(blob_span(entry->blob), &record) &&
                          health_read(&record, &health) && !health_is_paused(&health);
        if (log != g->registry->own && log != &g->registry->kept &&
            restore_rule_confirms(g, log->home, is_checked))
            return true;
    }
    return false;
}

static bool lacks_informed_logs(const struct gossip *g)
{
    for (size_t i = 0; i < g->registry->log_count; i++) {
        const struct log *log = g->registry->logs[i];
        if (log->pull != NULL && log->home != g->tag && restore_rule_confirms(g, log->home, false))
            return true;
    }
    return false;
}

static bool has_waited(const struct gossip *g, uint64_t since_ms, bool is_running)
{
    return g->now.mono_ms >=
           since_ms + (is_running && !lacks_informed_logs(g) ? RUNNING_WAIT_MS : RESTORING_WAIT_MS);
}

/* Ends our lease, and that of a node which has taken the peer over from us. The node at which the
 * peer registered decides for itself. */
static void peer_withdraw(struct gossip *g, struct peer *peer, const struct record *restored)
{
    struct record winner;

    if (peer->is_leased)
        lease_end(g, peer_lease(g, peer), DELETE_EXPIRED);
    if (!statement_read_record(blob_span(peer_winner(g, peer)->blob), &winner) ||
        restored->peer.placement.origin == placement_origin(winner.home) ||
        is_confirmed(g, peer, true))
        return;
    struct deletion deletion = conflict_lease_end(g, peer_winner(g, peer), DELETE_EXPIRED);
    deletion.seq = conflict_adoption_seq(winner.seq);
    lease_delete(g, peer, &deletion);
}

/* Returns false if the peer does not depend on the other members after all. A copy can turn out to
 * be our own peer, which another node had taken over just before we stopped. */
static bool peer_classify(const struct gossip *g, const struct provisional_peer *it,
                          const struct peer *peer, const struct record *restored,
                          enum restore_kind *kind)
{
    struct record current;
    struct health health, before;

    if (!statement_read_record(blob_span(peer_winner(g, peer)->blob), &current) ||
        current.registered_at_ms != restored->registered_at_ms)
        return false;
    (void)health_read(&current, &health);
    (void)health_read(restored, &before);
    bool is_own = current.home == g->tag && health.check == CHECK_OWN;
    *kind = is_own || !health_is_paused(&before) ? RESTORE_OWN
            : health_is_paused(&health)          ? RESTORE_COPY
                                                 : RESTORE_CHECKED_COPY;
    if (health_data_never_expires(restored) || (is_own && health.is_static))
        return false;
    return !((it->was_own || is_own) && g->leases->rule.has_earlier_log);
}

/* Returns true if the peer yields, but has not been withdrawn yet. */
static bool peer_review(struct gossip *g, struct provisional_peer *it, bool is_due)
{
    const struct provisional *set = g->leases->provisional;
    struct peer *peer = registry_peer(g, provisional_id(it));
    struct record restored;
    enum restore_kind kind;

    statement_record_of(it->record, &restored);
    /* The usual delay would show the record to nodes that have already forgotten the deletion. */
    if (conflict_is_deregistered(g, peer) && peer->is_leased)
        lease_end(g, peer_lease(g, peer), DELETE_MOVED);
    if (peer == NULL || !peer_classify(g, it, peer, &restored, &kind) ||
        is_confirmed(g, peer, kind == RESTORE_OWN)) {
        provisional_remove(g, it);
        return false;
    }
    if (restore_rule_judge(g, kind, &restored, it->saved_ms) != RESTORE_YIELD)
        return false;
    if (is_due) {
        peer_withdraw(g, peer, &restored);
        provisional_remove(g, it);
        return false;
    }
    /* A copy must go before that member can pull it, and take over its check. */
    bool is_exposed = set->compare != COMPARE_RUNNING || set->is_shared;
    if (peer->is_leased && kind != RESTORE_OWN && is_exposed)
        lease_end(g, peer_lease(g, peer), DELETE_EXPIRED);
    return true;
}

static bool peers_review(struct gossip *g)
{
    const struct restore_evidence *known = &g->leases->rule.evidence;
    struct provisional_peer *it = LIST_FIRST(&g->leases->provisional->all), *next;
    bool is_due = known->last_informed_ms >= 0 && sync_is_converged(g) &&
                  has_waited(g, (uint64_t)known->last_informed_ms, known->has_running);
    bool is_waiting = false;

    for (; it != NULL; it = next) {
        next = LIST_NEXT(it, next);
        is_waiting |= peer_review(g, it, is_due);
    }
    return is_waiting;
}

bool provisional_withholds_logs(const struct gossip *g)
{
    return g->leases->provisional != NULL && g->leases->provisional->compare == COMPARE_RUNNING &&
           !g->is_leaving;
}

void provisional_review(struct gossip *g)
{
    struct provisional *set = g->leases->provisional;
    const struct restore_evidence *known = &g->leases->rule.evidence;

    if (set == NULL || !known->has_member || g->is_leaving)
        return;
    restore_rule_update(g);
    if (set->compare == COMPARE_AWAITED && known->may_have_running) {
        set->compare = COMPARE_RUNNING;
        set->compare_began_ms = g->now.mono_ms;
        set->is_shared = set->until_ms != 0;
    }
    bool was_comparing = set->compare == COMPARE_RUNNING;
    if (was_comparing && has_waited(g, set->compare_began_ms, true))
        set->compare = COMPARE_DONE;
    if ((was_comparing || known->last_informed_ms >= 0) && !peers_review(g) && known->has_running)
        set->compare = COMPARE_DONE;
    if (set->until_ms == 0)
        set->until_ms = g->now.mono_ms + PROVISIONAL_MS;
    timer_set(&g->timers, &set->timer, TIMER_PROVISIONAL,
              g->now.mono_ms + (set->compare == COMPARE_RUNNING ? COMPARING_REVIEW_MS : REVIEW_MS));
    if (set->by_id.count == 0 || g->now.mono_ms >= set->until_ms)
        provisional_free(g);
}

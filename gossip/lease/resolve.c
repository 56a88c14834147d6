// SPDX-License-Identifier: Apache-2.0
/* resolve.c - writes the operations that the conflict rules (conflict.h) require of this node */
#include "gossip/lease/resolve.h"

#include "base/mem.h"
#include "gossip/core/core.h"
#include "gossip/lease/conn_set.h"
#include "gossip/lease/lease.h"
#include "gossip/lease/machine.h"
#include "gossip/lease/reissue.h"
#include "gossip/membership/members.h"
#include "gossip/records/conflict.h"
#include "gossip/records/sync.h"
#include "gossip/wire/health_data.h"

/* All nodes may find the same deletion due. Each waits for a random time of up to this per member,
 * so that about one of them writes it. */
#define DELETION_DELAY_MS 25
/* Each operation costs a signature, so write only a few between two packets. */
#define DELETIONS_A_TICK      32
#define MACHINE_LEASES_A_TICK 32

/* --- Leases --- */

static bool is_winning(const struct gossip *g, const struct lease *lease)
{
    return entry_log(g, peer_winner(g, lease->peer)) == g->registry->own;
}

static bool rewrite_lease(struct gossip *g, struct lease *lease, const struct record *record)
{
    int64_t left_ms = (int64_t)peer_expires_in_ms(g, lease->peer) +
                      ((int64_t)record->peer.ttl_s - (int64_t)lease->ttl_s) * 1000;
    if (left_ms <= 0 || lease_issue(g, record, (uint64_t)left_ms, lease->heartbeat_ms) == NULL)
        return false;
    lease_operation_made(g);
    if (!is_winning(g, lease)) /* or a restart would bring back the outdated content */
        lease_report_standby(g, lease);
    return true;
}

/* Reports the end in advance, so that a restart before then does not restore the lease. */
static void announce_end(struct gossip *g, const struct lease *lease)
{
    event_push(g, (struct gossip_event){.kind = GOSSIP_EVENT_LEASE_END,
                                        .heartbeat = {.record = blob_retain(lease_record(g, lease)),
                                                      .expires_in_ms = MOVED_DELAY_MS}});
}

/* Signs the lease's record again if another operation has a newer report (rule 5). Does nothing if
 * the stamps do not fit, because the record would still look older. */
static void take_newer_reports(struct gossip *g, struct lease *lease)
{
    uint8_t tail[STATEMENT_MAX_BYTES];
    struct record record;
    statement_record_of(lease_record(g, lease), &record);
    struct reports reports = reports_of_record(&record);
    if (!g->is_leaving && conflict_merge_reports(g, lease->peer, &reports) &&
        health_data_put_reports(&record, &reports, g->now.wall_ms, RECORD_SLACK_BYTES, tail))
        (void)lease_update(g, lease, &record);
}

/* An outdated lease ends only when the timer fires. By then, the winner has reached the other
 * nodes, so our deletion does not make the peer disappear there for a moment. */
static void lease_resolve(struct gossip *g, struct lease *lease, bool may_end)
{
    const struct entry *own = log_entry_of(g, g->registry->own, lease->peer);
    if (own == NULL) /* the epoch was raised, and the lease has yet to be signed again */
        return;
    if (conflict_standby_has_ended(g, own)) {
        lease_close(g, lease, conflict_exit(g, lease->peer));
        return;
    }
    if (is_winning(g, lease)) {
        timer_cancel(&g->timers, &lease->moved);
        take_newer_reports(g, lease);
        return;
    }
    struct losing_lease losing = {.renewed_wall_ms = lease_wall_ms(g, lease->heartbeat_ms)};
    statement_record_of(lease_record(g, lease), &losing.record);
    enum conflict_verdict verdict = conflict_judge(g, lease->peer, &losing);
    if (verdict == CONFLICT_REWRITE && rewrite_lease(g, lease, &losing.record))
        return; /* the new record causes another notice */
    if (verdict != CONFLICT_STANDBY && may_end) {
        lease_end(g, lease, DELETE_MOVED);
        return;
    }
    /* No client holds the lease of a takeover or a ticket, so it must not outlast the winner's. */
    bool is_for_ticket = losing.record.peer.uses_ticket &&
                         losing.record.peer.placement.origin != placement_origin(g->tag);
    if (may_end && (is_for_ticket || health_data_is_taken_over(&losing.record)) &&
        entry_log(g, peer_winner(g, lease->peer))->home_state.is == HOME_PRESENT) {
        lease_end(g, lease, DELETE_EXPIRED);
        return;
    }
    if (verdict == CONFLICT_STANDBY)
        take_newer_reports(g, lease); /* invalidates `own` */
    if (verdict == CONFLICT_STANDBY && losing.may_reclaim) {
        lease_report_standby(g, lease);
        registry_notice_peer(g, log_entry_of(g, g->registry->own, lease->peer), false);
    }
    if (verdict == CONFLICT_END)
        announce_end(g, lease);
    conn_sets_free(lease); /* their farewells go to the winner's home node */
    if (!timer_is_set(&lease->moved))
        timer_set(&g->timers, &lease->moved, TIMER_MOVED, g->now.mono_ms + MOVED_DELAY_MS);
}

void resolve_on_lease_timer(struct gossip *g, struct lease *lease)
{
    lease_resolve(g, lease, true);
}

/* --- Machines in maintenance --- */

void resolve_on_machine(struct gossip *g)
{
    g->leases->machine_next = g->leases->count;
    timer_set(&g->timers, &g->leases->machine_timer, TIMER_MACHINE, g->now.mono_ms);
}

/* The pass runs backwards, because the last lease takes the place of one that ends. */
void resolve_on_machine_timer(struct gossip *g)
{
    struct leases *leases = g->leases;
    uint8_t tail[STATEMENT_MAX_BYTES];
    struct record record;
    for (int i = 0; i < MACHINE_LEASES_A_TICK && leases->machine_next > 0; i++) {
        if (--leases->machine_next >= leases->count || g->is_leaving)
            continue;
        struct lease *lease = leases->all[leases->machine_next];
        statement_record_of(lease_record(g, lease), &record);
        if (machine_apply(g, &record, g->now.wall_ms, tail))
            (void)lease_update(g, lease, &record);
    }
    if (leases->machine_next > 0)
        timer_set(&g->timers, &leases->machine_timer, TIMER_MACHINE, g->now.mono_ms + 1);
}

/* --- Deletions --- */

static void deletions_wait(struct gossip *g, uint64_t ms)
{
    if (!timer_is_set(&g->leases->due_timer))
        timer_set(&g->timers, &g->leases->due_timer, TIMER_DELETIONS, g->now.mono_ms + ms);
}

static uint64_t deletion_delay_ms(struct gossip *g)
{
    return 1 + prng_below(&g->prng, DELETION_DELAY_MS * (uint32_t)members_n(g->members));
}

static void deletion_queue(struct gossip *g, struct blob *operation)
{
    struct leases *leases = g->leases;
    if (leases->due_count == leases->due_capacity) {
        leases->due_capacity = 2 * leases->due_capacity + 8;
        leases->due = mem_resize(leases->due, leases->due_capacity * sizeof(struct blob *));
    }
    leases->due[leases->due_count++] = blob_retain(operation);
    deletions_wait(g, deletion_delay_ms(g));
}

static struct peer *subject_peer(const struct gossip *g, const struct blob *operation)
{
    return registry_peer(g, statement_peer_id_of(blob_span(operation)));
}

void resolve_on_deletions_timer(struct gossip *g)
{
    struct leases *leases = g->leases;
    bool may_write = g->sync->is_first_done;
    for (int i = 0; may_write && i < DELETIONS_A_TICK && leases->due_count > 0; i++) {
        struct blob *operation = leases->due[--leases->due_count];
        struct peer *peer = subject_peer(g, operation);
        struct deletion deletion;
        if (peer != NULL && conflict_deletion_is_due(g, peer, &deletion))
            lease_delete(g, peer, &deletion);
        blob_release(operation);
    }
    if (leases->due_count > 0)
        deletions_wait(g, may_write ? 1 : deletion_delay_ms(g));
}

void resolve_on_conflict(struct gossip *g, struct blob *operation)
{
    struct peer *peer = subject_peer(g, operation);
    struct deletion deletion;
    if (peer == NULL)
        return;
    reissue_recover(g, peer);
    if (peer->is_leased)
        lease_resolve(g, peer_lease(g, peer), false);
    if (conflict_deletion_is_due(g, peer, &deletion))
        deletion_queue(g, operation);
}

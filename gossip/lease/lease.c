// SPDX-License-Identifier: Apache-2.0
/* lease.c - starts, renews and ends the leases of peers that are registered on this node */
#include "gossip/lease/lease.h"

#include <assert.h>

#include "base/mem.h"
#include "gossip/core/core.h"
#include "gossip/core/signing.h"
#include "gossip/lease/batch.h"
#include "gossip/lease/conn_set.h"
#include "gossip/lease/handover.h"
#include "gossip/lease/holder.h"
#include "gossip/lease/machine.h"
#include "gossip/membership/health.h"
#include "gossip/membership/members.h"
#include "gossip/records/conflict.h"
#include "gossip/records/entries.h"
#include "gossip/records/head.h"
#include "gossip/records/sync.h"
#include "gossip/wire/health_data.h"

#define LEASES_FIRST_CAPACITY 16
/* How often to check whether a postponed expiry is due. */
#define POSTPONE_MS 500
/* For this long after losing contact with a member, expiries are postponed by up to the second. */
#define LOST_RECENT_MS   20000
#define LOST_POSTPONE_MS 10000
/* After a freeze, the host program reads the requests that have waited within this time. */
#define BACKLOG_MS 3000

void lease_init(struct gossip *g)
{
    assert(g->registry->own != NULL);
    g->leases->batch_from = g->registry->own->applied;
}

void lease_free(struct gossip *g)
{
    for (size_t i = 0; i < g->leases->count; i++) {
        struct lease *lease = g->leases->all[i];
        timer_cancel(&g->timers, &lease->timer);
        timer_cancel(&g->timers, &lease->moved);
        peer_set_lease_timer(g, lease->peer, NULL);
        holder_drop(g, lease);
        conn_sets_free(lease);
        mem_free(lease->successor);
        mem_free(lease);
    }
    table_free(&g->leases->holders);
    for (size_t i = g->leases->waiting_first; i < g->leases->waiting_count; i++)
        blob_release(g->leases->waiting[i].reply.record);
    timer_cancel(&g->timers, &g->leases->batch_timer);
    timer_cancel(&g->timers, &g->leases->due_timer);
    timer_cancel(&g->timers, &g->leases->machine_timer);
    for (size_t i = 0; i < g->leases->due_count; i++)
        blob_release(g->leases->due[i]);
    mem_free(g->leases->due);
    mem_free(g->leases->waiting);
    mem_free(g->leases->all);
    *g->leases = (struct leases){0};
}

static struct lease *lease_make(struct gossip *g, struct peer *peer)
{
    struct leases *leases = g->leases;
    if (leases->count == leases->capacity) {
        leases->capacity = leases->capacity == 0 ? LEASES_FIRST_CAPACITY : 2 * leases->capacity;
        leases->all = mem_resize(leases->all, leases->capacity * sizeof *leases->all);
    }
    struct lease *lease = mem_alloc(sizeof *lease);
    lease->peer = peer;
    lease->index = (uint32_t)leases->count;
    leases->all[leases->count++] = lease;
    peer_set_lease_timer(g, peer, &lease->timer);
    return lease;
}

static void lease_drop(struct gossip *g, struct lease *lease)
{
    struct leases *leases = g->leases;
    assert(leases->count > 0 && leases->all[lease->index] == lease);
    struct lease *last = leases->all[--leases->count];
    leases->all[lease->index] = last;
    last->index = lease->index;
    timer_cancel(&g->timers, &lease->timer);
    timer_cancel(&g->timers, &lease->moved);
    peer_set_lease_timer(g, lease->peer, NULL);
    holder_drop(g, lease);
    conn_sets_free(lease);
    mem_free(lease->successor);
    mem_free(lease);
}

static void lease_renew(struct gossip *g, struct lease *lease, uint64_t runs_ms,
                        int64_t heartbeat_ms)
{
    lease->heartbeat_ms = heartbeat_ms;
    timer_set(&g->timers, &lease->timer, TIMER_LEASE, g->now.mono_ms + runs_ms);
}

/* Appends a signed statement to our log, and adds its size to the next batch. */
static struct peer *lease_append(struct gossip *g, struct blob *statement, uint64_t runs_ms)
{
    batch_grow(g, statement->len);
    return log_append(g, g->registry->own, statement, runs_ms);
}

void lease_sign(struct gossip *g, struct issue *const *issues, size_t count)
{
    struct statement_draft drafts[SIGNED_TOGETHER_MAX];
    struct issue *fitting[SIGNED_TOGETHER_MAX];
    struct blob *statements[SIGNED_TOGETHER_MAX];
    size_t fitting_count = 0;
    assert(count <= SIGNED_TOGETHER_MAX);
    for (size_t i = 0; i < count; i++) {
        struct record *record = &issues[i]->record;
        record->home = g->tag;
        record->epoch = g->registry->own->epoch;
        record->version = g->registry->own->applied + 1 + fitting_count;
        if (statement_draft_record(&drafts[fitting_count], record, issues[i]->slack_bytes))
            fitting[fitting_count++] = issues[i];
    }
    statement_sign_records(drafts, fitting_count, &g->config.identity, &g->scope, statements);
    for (size_t i = 0; i < fitting_count; i++) {
        signing_made(g, statements[i]);
        fitting[i]->statement = statements[i];
    }
}

struct peer *lease_begin(struct gossip *g, struct issue *issue)
{
    assert(issue->runs_ms > 0);
    if (issue->statement == NULL)
        return NULL;
    struct peer *peer = lease_append(g, issue->statement, issue->runs_ms);
    struct lease *lease = peer->is_leased ? peer_lease(g, peer) : lease_make(g, peer);
    lease->ttl_s = issue->record.peer.ttl_s & INT32_MAX;
    lease->has_token = issue->record.has_token;
    holder_take(g, lease, issue->client);
    lease_renew(g, lease, issue->runs_ms, issue->heartbeat_ms);
    return peer;
}

void lease_save_expiry(struct gossip *g, const struct lease *lease, uint64_t expires_in_ms)
{
    event_push(g, (struct gossip_event){.kind = GOSSIP_EVENT_STANDBY,
                                        .heartbeat = {.record = blob_retain(lease_record(g, lease)),
                                                      .expires_in_ms = expires_in_ms}});
}

/* Returns the rest of the grace period of the orphan that the record adopts, or at most 0. */
static int64_t adopted_grace_ms(const struct gossip *g, const struct peer *peer,
                                const struct record *record)
{
    if (peer == NULL || !peer_is_visible(g, peer))
        return 0;
    const struct entry *winner = peer_winner(g, peer);
    const struct log *log = entry_log(g, winner);
    if (log->home == g->tag || log->home_state.is != HOME_GONE ||
        record->seq <= entry_order(winner).seq)
        return 0;
    return home_state_grace_end(g, log, record->peer.ttl_s) - (int64_t)g->now.mono_ms;
}

struct peer *lease_issue(struct gossip *g, const struct record *record, uint64_t runs_ms,
                         int64_t heartbeat_ms)
{
    struct issue issue = {.record = *record, .runs_ms = runs_ms, .heartbeat_ms = heartbeat_ms};
    uint8_t adopted[STATEMENT_MAX_BYTES], merged[STATEMENT_MAX_BYTES], marked[STATEMENT_MAX_BYTES];
    struct reports reports = reports_of_record(record);
    struct peer *peer = registry_peer(g, record->peer.peer_id);
    int64_t grace_ms = adopted_grace_ms(g, peer, record);
    if (record->home != g->tag)
        health_data_adopt(&issue.record, g->tag, NULL, adopted);
    struct record unmerged = issue.record;
    (void)conflict_merge_reports(g, peer, &reports);
    (void)health_data_put_reports(&issue.record, &reports, g->now.wall_ms, 0, merged);
    (void)machine_apply(g, &issue.record, g->now.wall_ms, marked);
    lease_sign(g, &(struct issue *){&issue}, 1);
    if (issue.statement == NULL) { /* losing a report is better than losing the peer */
        issue.record = unmerged;
        lease_sign(g, &(struct issue *){&issue}, 1);
    }
    peer = lease_begin(g, &issue);
    /* If this lease ends first, the orphan is listed again. But nodes save only the record that
     * they show, so after a restart, the lease has to stand in for it. */
    if (peer != NULL && grace_ms > (int64_t)runs_ms)
        lease_save_expiry(g, peer_lease(g, peer), (uint64_t)grace_ms);
    return peer;
}

bool lease_update(struct gossip *g, struct lease *lease, const struct record *record)
{
    uint64_t runs_ms = peer_expires_in_ms(g, lease->peer);
    if (lease_issue(g, record, runs_ms > 0 ? runs_ms : 1, lease->heartbeat_ms) == NULL)
        return false;
    lease_operation_made(g);
    batch_hurry(g); /* a client of another node may be waiting for the new record */
    if (entry_log(g, peer_winner(g, lease->peer)) != g->registry->own)
        lease_report_standby(g, lease);
    return true;
}

/* A request gets its stamp when it is read. If it has waited through a freeze, it would therefore
 * undo what its client has done at other nodes since it gave up. At other times, a client that has
 * closed its side of the connection may well be waiting for the response. */
enum gossip_result lease_admit(const struct gossip *g, const struct gossip_command *command)
{
    if (g->is_leaving || g->is_stopped)
        return RESULT_LEAVING;
    if (!g->sync->is_first_done)
        return RESULT_NOT_READY;
    bool is_stale = command->is_abandoned && g->now.mono_ms < g->leases->backlog_until_ms;
    return is_stale ? RESULT_ABANDONED : RESULT_OK;
}

void lease_operation_made(struct gossip *g)
{
    batch_operation_added(g);
    head_touch(g);
    sync_operation_seen(g);
}

void lease_report_standby(struct gossip *g, const struct lease *lease)
{
    lease_save_expiry(g, lease, peer_expires_in_ms(g, lease->peer));
}

const struct lease *lease_at(const struct gossip *g, size_t index)
{
    return index < g->leases->count ? g->leases->all[index] : NULL;
}

struct blob *lease_record(const struct gossip *g, const struct lease *lease)
{
    struct entry *entry = log_entry_of(g, g->registry->own, lease->peer);
    assert(entry != NULL && !entry->is_delete);
    return entry->blob;
}

enum gossip_result lease_token_check(const struct record *record, const uint8_t *token_hash,
                                     bool is_needed)
{
    if (!record->has_token)
        return RESULT_OK;
    if (token_hash == NULL)
        return is_needed ? RESULT_TOKEN_NEEDED : RESULT_OK;
    return record_accepts_token(record, token_hash) ? RESULT_OK : RESULT_WRONG_TOKEN;
}

/* Checks the command's token against our record of the peer. */
static enum gossip_result lease_allows(const struct gossip *g, const struct lease *lease,
                                       const struct command *command, bool is_needed)
{
    struct record record;
    statement_record_of(lease_record(g, lease), &record);
    return lease_token_check(&record, command_token(command), is_needed);
}

/* A carried-over renewal ends with another node's last connection (conflict.h, rule 4), so it must
 * become an ordinary lease once it has a connection of its own. */
static void take_first_turn(struct gossip *g, struct lease *lease)
{
    uint64_t seq = statement_order_of(blob_span(lease_record(g, lease))).seq;
    struct record record;
    if (seq != conflict_standby_seq(seq))
        return;
    statement_record_of(lease_record(g, lease), &record);
    record.seq = conflict_adoption_seq(seq);
    (void)lease_update(g, lease, &record);
}

void lease_heartbeat(struct gossip *g, struct peer *peer, const struct command *command,
                     struct gossip_reply *reply)
{
    struct lease *lease = peer_lease(g, peer);
    assert(lease != NULL && reply->record == NULL);
    reply->wall_ms = g->now.wall_ms;
    reply->result = lease->has_token ? lease_allows(g, lease, command, false) : RESULT_OK;
    if (reply->result == RESULT_OK && command->conn_set != 0)
        take_first_turn(g, lease);
    bool keeps_timer = reply->result == RESULT_OK && handover_on_heartbeat(g, lease, command);
    reply->record = blob_retain(lease_record(g, lease));
    if (reply->result != RESULT_OK)
        return;
    /* After a power cut, only heartbeats within a TTL of the saved one are allowed for. */
    bool is_late = lease->heartbeat_ms + lease->ttl_s * INT64_C(1000) < (int64_t)g->now.mono_ms;
    if (!keeps_timer)
        lease_renew(g, lease, lease->ttl_s * 1000ull, (int64_t)g->now.mono_ms);
    if (is_late)
        lease_report_standby(g, lease);
    if (command->conn_set != 0)
        conn_set_add(g, lease, command->origin, command->conn_set);
    reply->expires_in_ms = keeps_timer ? lease->ttl_s * 1000ull : peer_expires_in_ms(g, peer);
    event_push(g, (struct gossip_event){
                      .kind = GOSSIP_EVENT_HEARTBEAT,
                      .heartbeat = {blob_retain(reply->record), reply->expires_in_ms},
                  });
}

void lease_delete(struct gossip *g, struct peer *peer, struct deletion *deletion)
{
    struct lease *lease = peer == NULL ? NULL : peer_lease(g, peer);
    struct blob *record = lease == NULL ? NULL : blob_retain(lease_record(g, lease));
    deletion->home = g->tag;
    deletion->epoch = g->registry->own->epoch;
    deletion->version = g->registry->own->applied + 1;
    struct blob *statement = statement_of_deletion(deletion, &g->config.identity, &g->scope);
    assert(statement != NULL);
    signing_made(g, statement);
    if (lease != NULL)
        lease_drop(g, lease);
    lease_append(g, statement, 0);
    if (record != NULL)
        event_push(
            g, (struct gossip_event){.kind = GOSSIP_EVENT_LEASE_END, .heartbeat.record = record});
    lease_operation_made(g);
}

void lease_end(struct gossip *g, struct lease *lease, enum delete_reason reason)
{
    const struct entry *entry = log_entry_of(g, g->registry->own, lease->peer);
    assert(entry != NULL && !entry->is_delete);
    struct deletion deletion = conflict_lease_end(g, entry, reason);
    lease_delete(g, lease->peer, &deletion);
}

void lease_close(struct gossip *g, struct lease *lease, struct span exit)
{
    struct deletion deletion =
        conflict_lease_end(g, log_entry_of(g, g->registry->own, lease->peer), DELETE_DEREGISTERED);
    deletion.exit = exit;
    lease_delete(g, lease->peer, &deletion);
}

void lease_deregister(struct gossip *g, struct peer *peer, const struct command *command,
                      struct gossip_reply *reply)
{
    struct record record;
    assert(entry_is_record(peer_winner(g, peer)) && reply->record == NULL);
    reply->wall_ms = g->now.wall_ms;
    reply->record = blob_retain(peer_winner(g, peer)->blob);
    statement_record_of(reply->record, &record);
    reply->result = lease_token_check(&record, command_token(command), true);
    if (reply->result != RESULT_OK)
        return;
    uint64_t seq =
        command->seq != 0 ? command->seq : conflict_write_seq(g, conflict_known_seq(g, peer));
    struct deletion deletion = conflict_deregistration(g, peer, seq, command->change.reason);
    lease_delete(g, peer, &deletion);
}

void lease_farewell(struct gossip *g, struct peer *peer, const struct command *command,
                    struct gossip_reply *reply)
{
    struct lease *lease = peer_lease(g, peer);
    assert(lease != NULL && reply->record == NULL);
    reply->wall_ms = g->now.wall_ms;
    reply->result = lease_allows(g, lease, command, true);
    reply->record = blob_retain(lease_record(g, lease));
    if (reply->result != RESULT_OK)
        return;
    if (conn_set_leave(g, lease, command->origin, command->conn_set))
        lease_close(g, lease, command->change.reason);
    else
        reply->expires_in_ms = peer_expires_in_ms(g, peer);
}

/* While this process was paused, it could not receive heartbeats, so give clients time to renew
 * their leases. After a short pause, this is not necessary: clients that send heartbeats on time
 * still have enough time left on their leases. */
void lease_on_stall(struct gossip *g, uint64_t ms)
{
    g->leases->backlog_until_ms = g->now.mono_ms + BACKLOG_MS;
    for (size_t i = 0; i < g->leases->count; i++) {
        struct lease *lease = g->leases->all[i];
        uint64_t amnesty_ms = lease->ttl_s * 1000ull / RENEW_DIVISOR;
        uint64_t until_ms = g->now.mono_ms + amnesty_ms;
        if (ms >= amnesty_ms && lease->timer.at_ms < until_ms)
            timer_set(&g->timers, &lease->timer, TIMER_LEASE, until_ms);
    }
}

/* Returns how long an expiry may be postponed, because the client's heartbeats may be reaching
 * nodes that we cannot hear. A node that is cut off treats its own peers like orphans. The other
 * nodes wait only briefly, or each failed machine would delay all expiries. */
static uint64_t postponement_ms(const struct gossip *g, const struct lease *lease)
{
    uint64_t grace_ms = home_state_grace_ms(g, lease->ttl_s);
    if (health_is_frozen(g->health, g->now.mono_ms))
        return grace_ms;
    if (g->members->lost_ms == 0 || (int64_t)g->now.mono_ms >= g->members->lost_ms + LOST_RECENT_MS)
        return 0;
    return grace_ms < LOST_POSTPONE_MS ? grace_ms : LOST_POSTPONE_MS;
}

/* While another node runs a permanent peer's check, nothing renews our standby lease. It must stay
 * all the same, or the peer would be lost if that node died while the service was down. */
void lease_on_timer(struct gossip *g, struct lease *lease, bool awaits_check)
{
    uint64_t most_ms = lease->ttl_s * 1000ull + postponement_ms(g, lease);
    struct record record;
    statement_record_of(lease_record(g, lease), &record);
    if (awaits_check ||
        (int64_t)(g->now.mono_ms + POSTPONE_MS) <= lease->heartbeat_ms + (int64_t)most_ms)
        timer_set(&g->timers, &lease->timer, TIMER_LEASE, g->now.mono_ms + POSTPONE_MS);
    else if (health_data_never_expires(&record))
        timer_set(&g->timers, &lease->timer, TIMER_LEASE, g->now.mono_ms + lease->ttl_s * 1000ull);
    else if (!handover_on_expiry(g, lease))
        lease_end(g, lease, DELETE_EXPIRED);
}

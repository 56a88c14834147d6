// SPDX-License-Identifier: Apache-2.0
/* lease.c - starts, renews and ends the leases of peers that are registered on this node */
#include "gossip/lease/lease.h"

#include <assert.h>

#include "base/mem.h"
#include "gossip/core/core.h"
#include "gossip/core/signing.h"
#include "gossip/lease/batch.h"
#include "gossip/lease/conn_set.h"
#include "gossip/lease/holder.h"
#include "gossip/membership/members.h"
#include "gossip/records/head.h"
#include "gossip/records/sync.h"

#define LEASES_FIRST_CAPACITY 16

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
        mem_free(lease);
    }
    table_free(&g->leases->holders);
    for (size_t i = g->leases->waiting_first; i < g->leases->waiting_count; i++)
        blob_release(g->leases->waiting[i].reply.record);
    timer_cancel(&g->timers, &g->leases->batch_timer);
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
    lease->index = leases->count;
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

/* If a record from another home node has replaced ours, starts a timer to delete ours. Cancels the
 * timer if our record is the current one again. */
static void lease_follow_winner(struct gossip *g, struct peer *peer)
{
    struct lease *lease = peer_lease(g, peer);
    if (lease == NULL || peer_winner(g, peer) == NULL)
        return;
    if (entry_log(g, peer_winner(g, peer)) == g->registry->own)
        timer_cancel(&g->timers, &lease->moved);
    else if (!timer_is_set(&lease->moved))
        timer_set(&g->timers, &lease->moved, TIMER_MOVED, g->now.mono_ms + MOVED_DELAY_MS);
}

struct peer *lease_begin(struct gossip *g, struct issue *issue)
{
    assert(issue->runs_ms > 0);
    if (issue->statement == NULL)
        return NULL;
    struct peer *peer = lease_append(g, issue->statement, issue->runs_ms);
    struct lease *lease = peer->is_leased ? peer_lease(g, peer) : lease_make(g, peer);
    lease->ttl_s = issue->record.peer.ttl_s;
    lease->has_token = issue->record.has_token;
    holder_take(g, lease, issue->client);
    lease_renew(g, lease, issue->runs_ms, issue->heartbeat_ms);
    lease_follow_winner(g, peer);
    return peer;
}

struct peer *lease_issue(struct gossip *g, const struct record *record, uint64_t runs_ms,
                         int64_t heartbeat_ms)
{
    struct issue issue = {.record = *record, .runs_ms = runs_ms, .heartbeat_ms = heartbeat_ms};
    lease_sign(g, &(struct issue *){&issue}, 1);
    return lease_begin(g, &issue);
}

void lease_operation_made(struct gossip *g)
{
    batch_operation_added(g);
    head_touch(g);
    sync_operation_seen(g);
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
    bool is_right = key_equal(record->token_hash, token_hash, LEASE_TOKEN_HASH_BYTES);
    return is_right ? RESULT_OK : RESULT_WRONG_TOKEN;
}

/* Checks the command's token against our record of the peer. */
static enum gossip_result lease_allows(const struct gossip *g, const struct lease *lease,
                                       const struct command *command, bool is_needed)
{
    struct record record;
    statement_record_of(lease_record(g, lease), &record);
    return lease_token_check(&record, command_token(command), is_needed);
}

void lease_heartbeat(struct gossip *g, struct peer *peer, const struct command *command,
                     struct gossip_reply *reply)
{
    struct lease *lease = peer_lease(g, peer);
    assert(lease != NULL && reply->record == NULL);
    reply->wall_ms = g->now.wall_ms;
    reply->result = lease->has_token ? lease_allows(g, lease, command, false) : RESULT_OK;
    reply->record = blob_retain(lease_record(g, lease));
    if (reply->result != RESULT_OK)
        return;
    lease_renew(g, lease, lease->ttl_s * 1000ull, (int64_t)g->now.mono_ms);
    if (command->conn_set != 0)
        conn_set_add(g, lease, command->origin, command->conn_set);
    reply->expires_in_ms = peer_expires_in_ms(g, peer);
    event_push(
        g, (struct gossip_event){
               .kind = GOSSIP_EVENT_HEARTBEAT,
               .heartbeat = {blob_retain(reply->record), reply->expires_in_ms, command->heartbeat},
           });
}

/* Adds the host program's observation, such as a health check result, to the peer's record and
 * signs it again with the same seq. With a higher seq, it would override changes that the client is
 * making on another node. */
void lease_observe(struct gossip *g, const struct gossip_observed *seen)
{
    struct peer *peer = registry_peer(g, seen->peer_id);
    uint64_t runs_ms = peer == NULL ? 0 : peer_expires_in_ms(g, peer);
    struct record record;
    uint8_t tail[STATEMENT_MAX_BYTES];
    assert(seen->text.len <= OBSERVED_MAX_BYTES);
    if (runs_ms == 0 || g->is_leaving || g->is_stopped)
        return;
    struct lease *lease = peer_lease(g, peer);
    /* Keep a reference, because our log drops this record when the new one is added. */
    struct blob *known = blob_retain(lease_record(g, lease));
    statement_record_of(known, &record);
    if (record.version == seen->version) {
        statement_observe(&record, seen->text, tail, sizeof tail);
        if (lease_issue(g, &record, runs_ms, lease->heartbeat_ms) != NULL) {
            lease_operation_made(g);
            batch_hurry(g); /* a client of another node may be waiting for the new record */
        }
    }
    blob_release(known);
}

/* Creates a deletion for one of our records. It has the same seq as the record, so it can't delete
 * a newer record from another home node. This matters when the peer has moved there
 * (DELETE_MOVED). */
static struct blob *deletion_make(struct gossip *g, const struct entry *entry,
                                  enum delete_reason reason)
{
    struct record record;
    statement_record_of(entry->blob, &record);
    struct deletion deletion = {
        .home = g->tag,
        .epoch = g->registry->own->epoch,
        .version = g->registry->own->applied + 1,
        .peer_id = record.peer.peer_id,
        .seq = record.seq,
        .ttl_s = record.peer.ttl_s,
        .reason = reason,
        .is_signed = record.peer.is_signed,
        .peer_version = record.peer.peer_version,
    };
    struct blob *statement = statement_of_deletion(&deletion, &g->config.identity, &g->scope);
    assert(statement != NULL);
    signing_made(g, statement);
    return statement;
}

static void lease_end(struct gossip *g, struct lease *lease, enum delete_reason reason)
{
    struct entry *entry = log_entry_of(g, g->registry->own, lease->peer);
    assert(entry != NULL && !entry->is_delete);
    struct blob *record = blob_retain(entry->blob);
    struct blob *statement = deletion_make(g, entry, reason);
    lease_drop(g, lease);
    lease_append(g, statement, 0);
    event_push(g,
               (struct gossip_event){.kind = GOSSIP_EVENT_LEASE_END, .heartbeat.record = record});
    lease_operation_made(g);
}

void lease_deregister(struct gossip *g, struct peer *peer, const struct command *command,
                      struct gossip_reply *reply)
{
    assert(peer->is_leased && reply->record == NULL);
    reply->wall_ms = g->now.wall_ms;
    reply->result = lease_allows(g, peer_lease(g, peer), command, true);
    reply->record = blob_retain(lease_record(g, peer_lease(g, peer)));
    if (reply->result == RESULT_OK)
        lease_end(g, peer_lease(g, peer), DELETE_DEREGISTERED);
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
        lease_end(g, lease, DELETE_DEREGISTERED);
    else
        reply->expires_in_ms = peer_expires_in_ms(g, peer);
}

/* While this process was paused, it could not receive heartbeats, so give clients time to renew
 * their leases. After a short pause, this is not necessary: clients that send heartbeats on time
 * still have enough time left on their leases. */
void lease_on_stall(struct gossip *g, uint64_t ms)
{
    for (size_t i = 0; i < g->leases->count; i++) {
        struct lease *lease = g->leases->all[i];
        uint64_t amnesty_ms = lease->ttl_s * 1000ull / RENEW_DIVISOR;
        uint64_t until_ms = g->now.mono_ms + amnesty_ms;
        if (ms >= amnesty_ms && lease->timer.at_ms < until_ms)
            timer_set(&g->timers, &lease->timer, TIMER_LEASE, until_ms);
    }
}

void lease_on_timer(struct gossip *g, struct lease *lease)
{
    lease_end(g, lease, DELETE_EXPIRED);
}

/* Returns true if the record's home node is live and has not restarted since it signed the
 * record. */
static bool record_is_vouched(const struct gossip *g, const struct entry *entry)
{
    const struct member *home = entry_log(g, entry)->member;
    return member_is_live(g, home) && home->life->epoch == entry_log(g, entry)->epoch;
}

/* Returns true if the client had already deregistered this peer before we restarted. This happens
 * if we restored the lease from an outdated snapshot and learned of the deletion only later. */
static bool is_ended_before(const struct gossip *g, const struct lease *lease)
{
    const struct statement_order held = statement_order_of(blob_span(lease_record(g, lease)));
    const struct entry *entry;
    PEER_FOREACH(entry, g, lease->peer) {
        struct statement_order order = entry_order(entry);
        struct deletion deletion;
        if (entry_log(g, entry)->home == g->tag && order.seq == held.seq &&
            order.peer_version == held.peer_version &&
            statement_read_deletion(blob_span(entry->blob), &deletion) &&
            deletion.reason == DELETE_DEREGISTERED)
            return true;
    }
    return false;
}

void lease_on_winner(struct gossip *g, const struct blob *operation)
{
    struct peer *peer = registry_peer(g, statement_peer_id_of(blob_span(operation)));
    if (peer == NULL || !peer->is_leased)
        return;
    if (is_ended_before(g, peer_lease(g, peer)))
        lease_end(g, peer_lease(g, peer), DELETE_DEREGISTERED);
    else
        lease_follow_winner(g, peer);
}

void lease_on_moved_timer(struct gossip *g, struct lease *lease)
{
    const struct entry *winner = peer_winner(g, lease->peer);
    assert(winner != NULL);
    if (entry_log(g, winner) == g->registry->own)
        return;
    /* If the peer's other record is from a home node that is gone, clients may be able to reach the
     * peer only through this node. So keep our record until a live home node adopts the peer, or
     * until the lease expires. */
    if (!winner->is_delete && !record_is_vouched(g, winner))
        timer_set(&g->timers, &lease->moved, TIMER_MOVED, g->now.mono_ms + MOVED_DELAY_MS);
    else
        lease_end(g, lease, DELETE_MOVED);
}

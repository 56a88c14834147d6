// SPDX-License-Identifier: Apache-2.0
/* reissue.c - after a restart, re-signs the restored leases for the new epoch */
#include "gossip/lease/reissue.h"

#include <assert.h>

#include "base/mem.h"
#include "base/refs.h"
#include "crypto/hash.h"
#include "gossip/core/core.h"
#include "gossip/core/signing.h"
#include "gossip/lease/batch.h"
#include "gossip/lease/copies.h"
#include "gossip/lease/holder.h"
#include "gossip/lease/provisional.h"
#include "gossip/lease/saved_peer.h"
#include "gossip/membership/members.h"
#include "gossip/membership/own.h"
#include "gossip/records/conflict.h"
#include "gossip/records/deletes.h"
#include "gossip/records/head.h"
#include "gossip/records/lapse.h"
#include "gossip/records/operation.h"
#include "gossip/records/saved_deletion.h"
#include "gossip/records/sync.h"
#include "gossip/records/sync_first.h"

/* How many leases to sign at a time. Each takes about 30 microseconds. Signing 200,000 in one go
 * would block this node for seconds, and others would suspect it. */
#define REISSUE_STEP_COUNT 64
#define REISSUE_PAUSE_MS   1
/* Longest rest after a step. A longer step was interrupted, for example by a frozen process. */
#define REST_MAX_MS 100
/* A peer that stays listed as an orphan for this long can wait. Signing 500,000 takes less. */
#define ORPHAN_SAFE_MS 30000
/* Maximum number of earlier epochs in a snapshot. There is more than one if the node restarted
 * again before all leases were signed. */
#define EPOCHS_KNOWN_MAX 8
/* No lease is restored later than two TTLs and this long after its last saved heartbeat. */
#define RESTORE_LATEST_MS 120000

struct restored_lease {
    struct blob *record; /* owned */
    int64_t heartbeat_ms;
    /* For a record that only the cluster had: when it became an orphan. The client may have sent
     * heartbeats until then. Otherwise equal to heartbeat_ms. */
    int64_t renewed_by_ms;
    uint32_t spent_ms; /* as in struct saved_peer */
};

/* An earlier epoch of this node, and whether it belonged to the current cluster. */
struct earlier_epoch {
    uint64_t epoch; /* 0 if this entry is unused */
    bool was_here;
};

struct restored {
    struct refs by_id;          /* maps a peer_id to its index in `all`, plus 1 */
    struct restored_lease *all; /* restored leases that have yet to be re-signed, unordered */
    size_t count, capacity;
    /* Records whose peers are not listed until they are re-signed, or not for long. Owned. */
    struct blob **urgent;
    size_t urgent_count;
    struct blob **deletions; /* owned; signed after the leases */
    size_t deletion_count;
    int64_t since_ms; /* when the leases were restored; they do not expire while they wait here */
    uint64_t step_ms; /* when the last step began, or 0 if a rest has followed it */
    uint64_t packets_in; /* stats.packets_in at that time */
    struct earlier_epoch lives[EPOCHS_KNOWN_MAX];
    size_t next_life; /* index in `lives` of the entry to overwrite next */
};

static uint64_t hash_of_peer(const struct gossip *g, struct span peer_id)
{
    return hash_short(peer_id.data, peer_id.len, g->registry->hash_key);
}

static struct span restored_peer_id(const struct restored_lease *lease)
{
    return statement_peer_id_of(blob_span(lease->record));
}

static struct restored_lease *restored_hashed(const struct restored *restored, uint64_t hash,
                                              struct span peer_id)
{
    size_t cursor = 0;
    uint32_t place;
    while ((place = refs_next(&restored->by_id, hash, &cursor)) != 0)
        if (span_equal(restored_peer_id(&restored->all[place - 1]), peer_id))
            return &restored->all[place - 1];
    return NULL;
}

static void restored_add(struct restored *restored, uint64_t hash, struct restored_lease lease)
{
    if (restored->count == restored->capacity) {
        restored->capacity = restored->capacity == 0 ? 16 : 2 * restored->capacity;
        restored->all = mem_resize(restored->all, restored->capacity * sizeof *restored->all);
    }
    restored->all[restored->count++] = lease;
    refs_add(&restored->by_id, hash, (uint32_t)restored->count);
}

/* Removes a lease from the array, and fills the gap with the last one. */
static void restored_remove(const struct gossip *g, struct restored_lease *lease)
{
    struct restored *restored = g->leases->restored;
    uint32_t place = (uint32_t)(lease - restored->all) + 1, last = (uint32_t)restored->count;
    assert(place <= last);
    refs_remove(&restored->by_id, hash_of_peer(g, restored_peer_id(lease)), place);
    blob_release(lease->record);
    restored->count--;
    if (place == last)
        return;
    *lease = restored->all[last - 1];
    uint64_t hash = hash_of_peer(g, restored_peer_id(lease));
    refs_remove(&restored->by_id, hash, last);
    refs_add(&restored->by_id, hash, place);
}

static struct restored *restored_of(struct gossip *g)
{
    if (g->leases->restored == NULL) {
        g->leases->restored = mem_alloc(sizeof *g->leases->restored);
        g->leases->restored->since_ms = (int64_t)g->now.mono_ms;
    }
    return g->leases->restored;
}

static struct restored_lease *restored_find(const struct gossip *g, struct span peer_id)
{
    const struct restored *restored = g->leases->restored;
    return restored == NULL ? NULL : restored_hashed(restored, hash_of_peer(g, peer_id), peer_id);
}

static bool was_on_disk(const struct gossip *g, struct span statement)
{
    struct operation_key key;
    if (!operation_read(statement, &key))
        return false;
    if (key.kind != STATEMENT_DELETION) {
        const struct restored_lease *lease = restored_find(g, key.peer_id);
        return lease != NULL && span_equal(blob_span(lease->record), statement);
    }
    const struct peer *peer = registry_peer(g, key.peer_id);
    const struct entry *kept = peer == NULL ? NULL : log_entry_of(g, &g->registry->kept, peer);
    return kept != NULL && saved_deletion_is_identical(g, kept, statement);
}

uint64_t reissue_saved_mask(const struct gossip *g, const struct wire_batch *batch)
{
    struct wire_list list = batch->statements;
    struct span statement;
    uint64_t saved = 0, unsaved = 0;
    bool is_ours = batch->home == g->tag;
    if (!is_ours && g->registry->kept.held_count == 0)
        return 0;
    for (uint32_t i = 0; list.count > 0; i++) {
        if (!wire_list_bin(&list, &statement))
            return 0;
        if ((is_ours || statement_kind_of(statement) == STATEMENT_DELETION) &&
            was_on_disk(g, statement))
            saved |= operation_mask_bit(i);
        else
            unsaved |= operation_mask_bit(i);
    }
    return unsaved == 0 ? STATEMENT_MASK_ALL : saved & ~unsaved;
}

bool reissue_lacks_peers(const struct gossip *g)
{
    return (g->leases->restored != NULL && g->leases->restored->urgent_count > 0) ||
           copies_are_pending(g);
}

void reissue_free(struct gossip *g)
{
    struct restored *restored = g->leases->restored;
    if (restored == NULL)
        return;
    for (size_t i = 0; i < restored->count; i++)
        blob_release(restored->all[i].record);
    for (size_t i = 0; i < restored->urgent_count; i++)
        blob_release(restored->urgent[i]);
    for (size_t i = 0; i < restored->deletion_count; i++)
        blob_release(restored->deletions[i]);
    mem_free(restored->deletions);
    mem_free(restored->urgent);
    refs_free(&restored->by_id);
    mem_free(restored->all);
    mem_free(restored);
    g->leases->restored = NULL;
}

size_t reissue_count(const struct gossip *g)
{
    return g->leases->restored == NULL ? 0 : g->leases->restored->count;
}

const struct blob *reissue_at(const struct gossip *g, size_t index)
{
    return index < reissue_count(g) ? g->leases->restored->all[index].record : NULL;
}

/* Returns true if this node was in the same cluster in that epoch. It may have been moved here from
 * another cluster. Verifies only one signature per epoch, because verifying all would delay a full
 * node by ten seconds and gain little: checksums detect damage, and anybody who can write the
 * snapshot can also read our key. */
static bool was_same_cluster(struct gossip *g, struct span statement, uint64_t epoch)
{
    struct restored *restored = g->leases->restored;
    for (size_t i = 0; i < EPOCHS_KNOWN_MAX; i++)
        if (restored->lives[i].epoch == epoch)
            return restored->lives[i].was_here;
    struct blob *blob = signing_verify(g, statement, STATEMENT_RECORD, &g->config.identity.public);
    restored->lives[restored->next_life] = (struct earlier_epoch){epoch, blob != NULL};
    restored->next_life = (restored->next_life + 1) % EPOCHS_KNOWN_MAX;
    blob_release(blob);
    return blob != NULL;
}

/* A record whose epoch began after its last heartbeat has been restored before, and not renewed
 * since. An epoch is the second in which it began, unless the clock has been set back. */
static uint32_t spent_ms_of(const struct gossip *g, const struct record *record,
                            int64_t heartbeat_ms)
{
    int64_t spent_ms = (int64_t)((record->epoch + 1) * 1000 - lease_wall_ms(g, heartbeat_ms));
    bool was_restored = record->registered_at_ms / 1000 < record->epoch && spent_ms > 0 &&
                        spent_ms < record->peer.ttl_s * INT64_C(2000) + RESTORE_LATEST_MS;
    return was_restored ? (uint32_t)spent_ms : 0;
}

bool reissue_restore(struct gossip *g, struct blob *statement, int64_t heartbeat_ms)
{
    struct record record;
    if (!statement_read_record(blob_span(statement), &record) || record.home != g->tag ||
        record.epoch >= g->epoch)
        return false;
    struct restored *restored = restored_of(g);
    uint64_t hash = hash_of_peer(g, record.peer.peer_id);
    struct restored_lease *known = restored_hashed(restored, hash, record.peer.peer_id);
    if (known != NULL && statement_order_of(blob_span(known->record)).seq > record.seq)
        return true;
    if (known == NULL && restored->count >= holder_places(g->config.records_per_home_max))
        return false;
    if (!was_same_cluster(g, blob_span(statement), record.epoch))
        return false;
    if (known != NULL)
        restored_remove(g, known);
    restored_add(restored, hash,
                 (struct restored_lease){blob_retain(statement), heartbeat_ms, heartbeat_ms,
                                         spent_ms_of(g, &record, heartbeat_ms)});
    if (g->members->own_whole_at == 0)
        own_say_whole(g, WHOLE_LATER);
    return true;
}

void reissue_restore_deletion(struct gossip *g, struct span deletion)
{
    struct restored *restored = restored_of(g);
    restored->deletions =
        mem_resize(restored->deletions, (restored->deletion_count + 1) * sizeof(struct blob *));
    restored->deletions[restored->deletion_count++] = blob_new(deletion);
    if (g->members->own_whole_at == 0)
        own_say_whole(g, WHOLE_LATER);
}

bool reissue_overrides(const struct gossip *g, const struct record *record)
{
    const struct restored_lease *lease = restored_find(g, record->peer.peer_id);
    return lease != NULL && statement_order_of(blob_span(lease->record)).seq > record->seq;
}

/* Has the host program remove a lease from its snapshot. Otherwise the lease would return after the
 * next restart, if by then nobody remembers what superseded it. The snapshot has one entry per
 * peer, so this must not be done if the peer has a new lease here. */
static void report_superseded(struct gossip *g, const struct restored_lease *lease)
{
    const struct peer *peer = registry_peer(g, restored_peer_id(lease));
    if (peer == NULL || !peer->is_leased)
        event_push(g, (struct gossip_event){.kind = GOSSIP_EVENT_LEASE_END,
                                            .heartbeat.record = blob_retain(lease->record)});
}

/* Remembers a lease that expired while this node was down. Other nodes may never have received its
 * record, and may still be renewing older content. The clock may be wrong, so the expiry is signed
 * only if the lease has had its allowance, which the other nodes' copies would otherwise repeat. */
static void keep_expiry(struct gossip *g, const struct restored_lease *lease,
                        const struct record *record)
{
    uint32_t ttl_s = record->peer.ttl_s;
    int64_t expired_ms = lease->heartbeat_ms + ttl_s * INT64_C(1000);
    int64_t left_ms = expired_ms + (int64_t)registry_keep_ms(g, ttl_s) - (int64_t)g->now.mono_ms;
    struct deletion expiry;
    report_superseded(g, lease);
    /* For a day, the other nodes would have told us of a deregistration that we have missed. */
    const struct peer *peer = registry_peer(g, record->peer.peer_id);
    if (!record_has_client_token(record) &&
        (int64_t)g->now.mono_ms - expired_ms < (int64_t)EXPIRED_KEEP_MS &&
        (peer == NULL || !(peer_is_visible(g, peer) || conflict_is_deregistered(g, peer))))
        expired_keep(g, lease->record);
    if (left_ms <= 0 || !conflict_expiry_of(g, lease->record, &expiry))
        return;
    if (lease->spent_ms > 0 && g->members->count > 1) {
        expiry.ttl_s = ttl_s;
        lease_delete(g, registry_peer(g, expiry.peer_id), &expiry);
        return;
    }
    expiry.home = g->registry->kept.home;
    deletes_keep(g, expiry, (uint64_t)left_ms);
    const struct entry *winner = peer_winner(g, registry_peer(g, expiry.peer_id));
    if (winner->is_delete && entry_order(winner).seq == expiry.seq)
        event_push(g,
                   (struct gossip_event){.kind = GOSSIP_EVENT_DELETION,
                                         .kept = {blob_retain(winner->blob), (uint64_t)left_ms}});
}

static void reissue_deletion(struct gossip *g, struct blob *saved)
{
    struct peer *peer = registry_peer(g, statement_peer_id_of(blob_span(saved)));
    const struct entry *kept = peer == NULL ? NULL : log_entry_of(g, &g->registry->kept, peer);
    struct deletion deletion;
    if (kept != NULL && log_entry_of(g, g->registry->own, peer) == NULL && g->members->count > 1 &&
        statement_read_deletion(blob_span(saved), &deletion)) {
        /* Nodes cannot recognize a reissued end of a lease, so it states only its remaining time.
         */
        if (lapse_deregistered_ms(g, kept) == 0 && entry_order(kept).ttl_s < deletion.ttl_s)
            deletion.ttl_s = entry_order(kept).ttl_s;
        lease_delete(g, peer, &deletion);
    }
    blob_release(saved);
}

/* Restores the lease, unless the cluster has an operation that overrides it. */
static void reissue_one(struct gossip *g, struct restored_lease *lease)
{
    struct losing_lease saved = {.renewed_wall_ms = lease_wall_ms(g, lease->heartbeat_ms)};
    struct record *record = &saved.record;
    statement_record_of(lease->record, record);
    registry_drop_outdated(g, record->peer.peer_id, record->seq);
    const struct peer *peer = registry_peer(g, record->peer.peer_id);
    copies_merge_reports(g, peer, record);
    bool is_outdated = conflict_overrides_saved(g, peer, record) &&
                       (peer->is_leased || (!copies_has_lost_reports(g, peer, record) &&
                                            conflict_judge(g, peer, &saved) == CONFLICT_END));
    if (is_outdated)
        report_superseded(g, lease);
    else if (!saved_peer_restore(
                 g, &(struct saved_peer){*record, lease->heartbeat_ms, lease->renewed_by_ms,
                                         g->leases->restored->since_ms, lease->spent_ms}))
        keep_expiry(g, lease, record);
    restored_remove(g, lease);
}

/* Call this after re-signing some leases. The new records are not broadcast: other nodes still have
 * those from the last epoch, so they can fetch the new ones later. */
static void bulk_end(struct gossip *g)
{
    batch_skip(g);
    head_touch(g);
    sync_operation_seen(g);
}

/* Announces that all leases have been re-signed, so our log is complete. Other nodes that have just
 * restarted are waiting for this. */
static void say_whole(struct gossip *g)
{
    if (g->members->own_whole_at != 0)
        own_say_whole(g, g->registry->own->applied);
    event_status_soon(g);
}

/* If packets have arrived during the last step, rests for as long as that step took, and returns
 * true. With a fixed pause, a slow CPU would leave probes and forwarded heartbeats unread. */
static bool begins_rest(struct gossip *g, struct restored *restored)
{
    uint64_t now_ms = g->now.mono_ms, took_ms = now_ms - restored->step_ms;
    bool must_rest = restored->step_ms != 0 && g->stats.packets_in != restored->packets_in;
    restored->packets_in = g->stats.packets_in;
    restored->step_ms = must_rest ? 0 : now_ms;
    if (must_rest)
        timer_set(&g->timers, &g->leases->batch_timer, TIMER_BATCH,
                  now_ms + (took_ms < REST_MAX_MS ? took_ms : REST_MAX_MS));
    return must_rest;
}

void reissue_step(struct gossip *g)
{
    struct restored *restored = g->leases->restored;
    if (restored == NULL || !g->sync->is_first_done || begins_rest(g, restored))
        return;
    batch_flush(g);
    for (int i = 0; i < REISSUE_STEP_COUNT && restored->count > 0; i++) {
        struct restored_lease *lease = &restored->all[restored->count - 1];
        if (restored->urgent_count > 0) {
            struct blob *record = restored->urgent[--restored->urgent_count];
            lease = restored_find(g, statement_peer_id_of(blob_span(record)));
            blob_release(record);
            if (restored->urgent_count == 0)
                event_status_soon(g);
        }
        if (lease != NULL)
            reissue_one(g, lease);
    }
    bulk_end(g);
    for (int i = 0; i < REISSUE_STEP_COUNT && restored->count == 0 && restored->deletion_count > 0;
         i++)
        reissue_deletion(g, restored->deletions[--restored->deletion_count]);
    if (restored->count + restored->deletion_count == 0) {
        reissue_free(g);
        say_whole(g);
    } else {
        timer_set(&g->timers, &g->leases->batch_timer, TIMER_BATCH,
                  g->now.mono_ms + REISSUE_PAUSE_MS);
    }
}

/* Returns true if clients see the right thing while this lease waits, because the other nodes had
 * its record or a newer operation. */
static bool can_wait(const struct gossip *g, const struct restored_lease *lease)
{
    struct statement_order saved = statement_order_of(blob_span(lease->record));
    const struct peer *peer = registry_peer(g, saved.peer_id);
    const struct entry *winner = peer == NULL ? NULL : peer_winner(g, peer);
    if (winner == NULL || entry_order(winner).seq < saved.seq)
        return false;
    const struct log *log = entry_log(g, winner);
    return winner->is_delete || log->home_state.is != HOME_GONE ||
           home_state_grace_end(g, log, saved.ttl_s) > (int64_t)g->now.mono_ms + ORPHAN_SAFE_MS;
}

void reissue_begin(struct gossip *g)
{
    struct restored *restored = g->leases->restored;
    restore_rule_begin(g);
    copies_step(g);
    if (restored == NULL)
        return;
    sync_first_want_old_logs(g);
    restored->urgent = mem_resize(NULL, (restored->count + 1) * sizeof(struct blob *));
    for (size_t i = 0; i < restored->count; i++)
        if (!can_wait(g, &restored->all[i]))
            restored->urgent[restored->urgent_count++] = blob_retain(restored->all[i].record);
    reissue_step(g);
}

void reissue_now(struct gossip *g, struct span peer_id)
{
    struct restored_lease *lease = restored_find(g, peer_id);
    if (lease != NULL) {
        batch_flush(g);
        reissue_one(g, lease);
        bulk_end(g);
    }
    copies_restore_now(g, peer_id);
    provisional_confirm(g, peer_id);
}

/* Compares two of our records. Reports and check results keep the seq. */
static bool is_newer_record(const struct blob *record, const struct blob *than)
{
    struct record a, b;
    statement_record_of(record, &a);
    statement_record_of(than, &b);
    if (a.seq != b.seq)
        return a.seq > b.seq;
    return a.epoch != b.epoch ? a.epoch > b.epoch : a.version > b.version;
}

void reissue_recover(struct gossip *g, struct peer *peer)
{
    const struct entry *winner = peer_winner(g, peer);
    const struct log *log = entry_log(g, winner);
    if (log->home != g->tag || log == g->registry->own || !entry_is_record(winner) || g->is_leaving)
        return;
    struct statement_order order = entry_order(winner);
    uint64_t hash = hash_of_peer(g, order.peer_id);
    struct restored *restored = g->leases->restored;
    struct restored_lease *saved =
        restored == NULL ? NULL : restored_hashed(restored, hash, order.peer_id);
    if (saved != NULL && !is_newer_record(winner->blob, saved->record))
        return;
    /* The registration is the last renewal that we can be sure of. Counting from any later time
     * would let repeated restarts keep a dead client's lease alive. */
    uint64_t age_ms =
        g->now.wall_ms > order.registered_at_ms ? g->now.wall_ms - order.registered_at_ms : 0;
    struct restored_lease lease = {winner->blob, (int64_t)(g->now.mono_ms - age_ms),
                                   log->home_state.gone_since_ms, 0};
    int64_t known_ms = saved != NULL     ? saved->heartbeat_ms
                       : peer->is_leased ? peer_lease(g, peer)->heartbeat_ms
                                         : INT64_MIN;
    if (known_ms > lease.heartbeat_ms)
        lease.heartbeat_ms = known_ms;
    if (lease.renewed_by_ms < lease.heartbeat_ms)
        lease.renewed_by_ms = lease.heartbeat_ms;
    if (saved != NULL)
        restored_remove(g, saved);
    blob_retain(lease.record);
    restored_add(restored_of(g), hash, lease);
    if (!g->sync->is_first_done)
        return;
    if (peer->is_leased) /* before our outdated record is ended */
        reissue_now(g, order.peer_id);
    timer_set(&g->timers, &g->leases->batch_timer, TIMER_BATCH, g->now.mono_ms);
}

/* Returns the peer's record from the most recent of our earlier epochs. */
static struct entry *earlier_record(const struct gossip *g, const struct peer *peer)
{
    struct entry *newest = NULL;
    struct entry *entry;
    PEER_FOREACH(entry, g, peer)
        if (entry_log(g, entry)->home == g->tag && entry_log(g, entry) != g->registry->own &&
            !entry->is_delete &&
            (newest == NULL || entry_log(g, entry)->epoch > entry_log(g, newest)->epoch))
            newest = entry;
    return newest;
}

void reissue_epoch_raised(struct gossip *g)
{
    batch_skip(g);
    for (size_t i = 0; i < g->leases->count; i++) {
        struct lease *lease = g->leases->all[i];
        struct record record;
        const struct entry *entry = earlier_record(g, lease->peer);
        uint64_t runs_ms = peer_expires_in_ms(g, lease->peer);
        if (entry == NULL)
            /* This lease has already been re-signed, which happens if the epoch was raised twice in
             * a row. */
            continue;
        /* Keep a reference, because our log drops this record when the new one is added. */
        struct blob *statement = blob_retain(entry->blob);
        statement_record_of(statement, &record);
        lease_issue(g, &record, runs_ms > 0 ? runs_ms : 1, lease->heartbeat_ms);
        blob_release(statement);
    }
    if (g->leases->count > 0)
        bulk_end(g);
    if (reissue_count(g) == 0)
        say_whole(g);
}

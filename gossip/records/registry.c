// SPDX-License-Identifier: Apache-2.0
/* registry.c - combines all logs into one view of the peers: decides which operation on each peer
 * wins and which peers are visible, and reports changes to the host program */
#include "gossip/records/registry.h"

#include <assert.h>
#include <string.h>

#include "base/mem.h"
#include "gossip/core/core.h"
#include "gossip/membership/members.h"
#include "gossip/records/entries.h"
#include "gossip/records/log_state.h"
#include "gossip/records/operation.h"
#include "gossip/records/root.h"
#include "gossip/records/view_digest.h"

/* How many times we search for old deletes during the minimum time for which they must be kept.
 * With eight searches, no delete is kept more than 1/8 longer than necessary. */
#define ROUNDS_PER_KEEP 8
#define ROUND_MIN_MS    1000

void registry_init(struct gossip *g)
{
    struct hash key;
    hash_of("registry-key", g->config.seed, sizeof g->config.seed, &key);
    static_assert(sizeof g->registry->hash_key == HASH_SHORT_KEY_BYTES, "the key of hash_short");
    memcpy(g->registry->hash_key, key.bytes, sizeof g->registry->hash_key);
    g->registry->peers.item_bytes = sizeof(struct peer);
    g->registry->entries.item_bytes = sizeof(struct entry);
}

/* --- Order of operations --- */

bool entry_wins(const struct entry *a, const struct entry *b)
{
    struct statement_order of_a = entry_order(a), of_b = entry_order(b);
    /* Either all operations on a peer are signed by the peer or none are, which operation_read
     * ensures. */
    assert(of_a.is_signed == of_b.is_signed);
    if (of_a.peer_version != of_b.peer_version)
        return of_a.peer_version > of_b.peer_version;
    if (of_a.seq != of_b.seq)
        return of_a.seq > of_b.seq;
    if (a->log->home != b->log->home)
        return a->log->home > b->log->home;
    if (a->log->epoch != b->log->epoch)
        return a->log->epoch > b->log->epoch;
    return a->version > b->version;
}

uint64_t registry_seq(const struct peer *peer)
{
    uint64_t highest = 0;
    for (const struct entry *entry = peer->winner; entry != NULL; entry = entry->next_of_peer)
        if (entry_order(entry).seq > highest)
            highest = entry_order(entry).seq;
    return highest;
}

/* --- Peers --- */

struct entry *log_entry_of(const struct log *log, const struct peer *peer)
{
    for (struct entry *entry = peer->winner; entry != NULL; entry = entry->next_of_peer)
        if (entry->log == log)
            return entry;
    return NULL;
}

static uint64_t peer_hash(const struct registry *registry, struct span peer_id)
{
    return hash_short(peer_id.data, peer_id.len, registry->hash_key);
}

/* Returns the peer's reference, which is its number in the pool registry->peers. Returns 0 if the
 * peer does not exist. */
static uint32_t peer_reference(const struct registry *registry, uint64_t hash, struct span peer_id)
{
    size_t cursor = 0;
    uint32_t reference;
    while ((reference = refs_next(&registry->by_id, hash, &cursor)) != 0) {
        const struct peer *peer = cells_at(&registry->peers, reference);
        if (span_equal(entry_peer_id(peer->winner), peer_id))
            return reference;
    }
    return 0;
}

struct peer *registry_peer(const struct gossip *g, struct span peer_id)
{
    const struct registry *registry = g->registry;
    uint32_t reference = peer_reference(registry, peer_hash(registry, peer_id), peer_id);
    return reference == 0 ? NULL : cells_at(&registry->peers, reference);
}

/* Returns the peer. Creates it if it does not exist. In that case, the caller must add an entry
 * right away, because lookups read the peer_id from there. */
static struct peer *peer_with_id(struct registry *registry, struct span peer_id)
{
    uint64_t hash = peer_hash(registry, peer_id);
    uint32_t reference = peer_reference(registry, hash, peer_id);
    if (reference != 0)
        return cells_at(&registry->peers, reference);
    struct peer *peer = cells_take(&registry->peers, &reference);
    refs_add(&registry->by_id, hash, reference);
    return peer;
}

static void peer_free(struct registry *registry, struct peer *peer, struct span peer_id)
{
    uint64_t hash = peer_hash(registry, peer_id);
    size_t cursor = 0;
    uint32_t reference;
    assert(peer->winner == NULL && peer->lease == NULL);
    do {
        reference = refs_next(&registry->by_id, hash, &cursor);
    } while (cells_at(&registry->peers, reference) != peer);
    refs_remove(&registry->by_id, hash, reference);
    cells_give(&registry->peers, reference);
}

/* Returns true if operation `a` takes precedence over `b`. A delete with is_hidden set has been
 * suspended because its home node is gone (deletes.c), and loses to every other operation. */
static bool is_above(const struct entry *a, const struct entry *b)
{
    bool is_a_back = a->is_delete && a->is_hidden, is_b_back = b->is_delete && b->is_hidden;
    return is_a_back == is_b_back ? entry_wins(a, b) : is_b_back;
}

/* Moves the winning entry, which determines what clients see, to the front of the peer's list. */
static void peer_elect(struct peer *peer)
{
    struct entry **best = &peer->winner;
    if (*best == NULL)
        return;
    for (struct entry **at = &(*best)->next_of_peer; *at != NULL; at = &(*at)->next_of_peer)
        if (is_above(*at, *best))
            best = at;
    struct entry *winner = *best;
    *best = winner->next_of_peer;
    winner->next_of_peer = peer->winner;
    peer->winner = winner;
}

/* --- Visible peers --- */

static void view_digest_of_entry(const struct entry *entry, uint64_t out[2])
{
    view_digest_of(entry->log->home, entry->log->epoch, entry->version, entry_peer_id(entry), out);
}

static void entry_report(struct gossip *g, enum gossip_event_kind kind, const struct entry *entry,
                         enum peer_down_reason reason, uint64_t runs_ms)
{
    struct gossip_event event = {.kind = kind,
                                 .peer = {.record = blob_retain(entry->blob),
                                          .home = entry->log->home,
                                          .epoch = entry->log->epoch,
                                          .version = entry->version,
                                          .reason = reason}};
    if (kind != GOSSIP_EVENT_PEER_DOWN && entry->log == g->registry->own)
        event.peer.expires_in_ms = runs_ms > 0 ? runs_ms : peer_expires_in_ms(g, entry->peer);
    memcpy(event.peer.view_digest, g->registry->view_digest, sizeof event.peer.view_digest);
    event_push(g, event);
}

static void peer_show(struct gossip *g, struct entry *winner, bool is_update, uint64_t runs_ms)
{
    uint64_t digest[2];
    winner->is_shown = true;
    g->registry->visible_count++;
    view_digest_of_entry(winner, digest);
    view_digest_add(g->registry->view_digest, digest);
    entry_report(g, is_update ? GOSSIP_EVENT_PEER_UPDATE : GOSSIP_EVENT_PEER_UP, winner,
                 (enum peer_down_reason)0, runs_ms);
}

static void peer_hide(struct registry *registry, struct peer *peer, const struct entry *before)
{
    uint64_t digest[2];
    assert(registry->visible_count > 0);
    for (struct entry *entry = peer->winner; entry != NULL; entry = entry->next_of_peer)
        entry->is_shown = false;
    registry->visible_count--;
    view_digest_of_entry(before, digest);
    view_digest_subtract(registry->view_digest, digest);
}

static void notice_winner(struct gossip *g, const struct entry *winner)
{
    notice_leave(
        g, (struct notice){.kind = NOTICE_WINNER_CHANGED, .statement = blob_retain(winner->blob)});
}

/* Determines the winner again after a change. If this makes a difference to clients, sends one
 * event to the host program. `before` is the previous winner, which the caller may have removed
 * from its log but must not have freed. */
static void peer_reelect(struct gossip *g, struct peer *peer, const struct entry *before,
                         enum peer_down_reason reason, uint64_t runs_ms)
{
    peer_elect(peer);
    struct entry *winner = peer->winner;
    bool was_shown = before != NULL && before->is_shown;
    bool is_shown = winner != NULL && entry_is_record(winner) && !winner->is_hidden;
    if (was_shown && is_shown && before->blob == winner->blob) {
        /* Clients already see this statement, so send no event. It may be in a different log entry
         * now, which must be marked as shown. */
        winner->is_shown = true;
    } else {
        if (was_shown)
            peer_hide(g->registry, peer, before);
        if (is_shown)
            peer_show(g, winner, was_shown, runs_ms);
        else if (was_shown)
            entry_report(g, GOSSIP_EVENT_PEER_DOWN, before, reason, 0);
    }
    assert(peer_is_visible(peer) == is_shown);
    if (winner != before && winner != NULL && peer->lease != NULL)
        notice_winner(g, winner);
}

uint64_t peer_expires_in_ms(const struct gossip *g, const struct peer *peer)
{
    if (peer->lease == NULL || peer->lease->at_ms <= g->now.mono_ms)
        return 0;
    return peer->lease->at_ms - g->now.mono_ms;
}

/* --- Adding and removing entries --- */

void registry_forget_later(struct gossip *g)
{
    struct timer *timer = &g->registry->floor_timer;
    uint64_t round_ms = g->config.delete_keep_min_ms / ROUNDS_PER_KEEP;
    if (!timer_is_set(timer))
        timer_set(&g->timers, timer, TIMER_FLOOR,
                  g->now.mono_ms + (round_ms < ROUND_MIN_MS ? ROUND_MIN_MS : round_ms));
}

static void entry_link(struct gossip *g, struct log *log, struct peer *peer, struct entry *entry)
{
    assert(entry->peer == NULL && !entry->is_hidden);
    entry->log = log;
    entry->peer = peer;
    entry->next_of_peer = peer->winner;
    peer->winner = entry;
    entries_add(log, entry);
    if (entry->is_delete) {
        g->registry->deletes_held++;
        registry_forget_later(g);
        return;
    }
    log->live_count++;
    g->registry->records_held++;
    log->unread_count += entry->is_newer;
    g->registry->unread_count += entry->is_newer;
    entry->key = root_key_of(entry_peer_id(entry));
    root_add(&log->root, entry);
    home_state_entry_added(g, entry);
}

static void entry_unlink(struct gossip *g, struct entry *entry)
{
    struct log *log = entry->log;
    if (entry->is_delete) {
        g->registry->deletes_held--;
    } else {
        assert(log->live_count > 0 && g->registry->records_held > 0);
        root_remove(&log->root, entry);
        log->live_count--;
        g->registry->records_held--;
        log->unread_count -= entry->is_newer;
        g->registry->unread_count -= entry->is_newer;
    }
    log->hidden_count -= entry->is_hidden ? 1 : 0;
    entries_remove(log, entry);
    struct entry **at = &entry->peer->winner;
    while (*at != entry)
        at = &(*at)->next_of_peer;
    *at = entry->next_of_peer;
    entry->peer = NULL;
}

/* Returns the reason to report if this operation makes the peer disappear. A delete states its own
 * reason. A record makes a peer disappear only if it is an orphan, or if we can't read it. */
static enum peer_down_reason entry_down_reason(const struct entry *entry)
{
    struct deletion deletion;
    if (!entry->is_delete)
        return entry->is_newer ? PEER_DOWN_SWEPT : PEER_DOWN_ORPHAN_GRACE;
    if (!statement_read_deletion(blob_span(entry->blob), &deletion) ||
        deletion.reason > DELETE_MOVED)
        return PEER_DOWN_DEREGISTERED;
    return (enum peer_down_reason)deletion.reason;
}

/* Returns true if the entry's home node has performed a newer operation on this peer in a later
 * epoch. */
static bool is_superseded(const struct entry *entry)
{
    for (const struct entry *later = entry->peer->winner; later != NULL;
         later = later->next_of_peer)
        if (later->log->home == entry->log->home && later->log->epoch > entry->log->epoch &&
            entry_wins(later, entry))
            return true;
    return false;
}

/* Drops records that their home node has replaced in a later epoch. Otherwise, we would keep
 * another copy of all its peers after each restart, until their TTL ends. Deletes are kept, because
 * they may hide a record from another home node. */
static void drop_superseded(struct gossip *g, struct peer *peer)
{
    struct entry *entry = peer->winner->next_of_peer == NULL ? NULL : peer->winner;
    while (entry != NULL) {
        struct entry *next = entry->next_of_peer;
        struct log *log = entry->log;
        if (!entry->is_delete && is_superseded(entry)) {
            registry_entry_drop(g, entry, PEER_DOWN_SWEPT);
            log_state_report_soon(g, log);
        }
        entry = next;
    }
}

void registry_entry_set(struct gossip *g, struct log *log, struct entry *entry, uint64_t runs_ms)
{
    struct peer *peer = peer_with_id(g->registry, entry_peer_id(entry));
    const struct entry *before = peer->winner;
    struct entry *old = log_entry_of(log, peer);
    enum peer_down_reason reason = entry_down_reason(entry);
    if (old != NULL)
        entry_unlink(g, old);
    entry_link(g, log, peer, entry);
    peer_reelect(g, peer, before, reason, runs_ms);
    if (old != NULL)
        entry_free(g->registry, old);
    /* A delete that does not win may still show that the client deregistered this peer before we
     * restored its lease from an outdated snapshot. Notify lease.c, which then ends the lease. */
    if (entry->is_delete && peer->winner != entry && peer->lease != NULL)
        notice_winner(g, peer->winner);
    drop_superseded(g, peer);
}

void registry_entry_drop(struct gossip *g, struct entry *entry, enum peer_down_reason reason)
{
    struct peer *peer = entry->peer;
    const struct entry *before = peer->winner;
    entry_unlink(g, entry);
    peer_reelect(g, peer, before, reason, 0);
    if (peer->winner == NULL)
        peer_free(g->registry, peer, entry_peer_id(entry));
    entry_free(g->registry, entry);
}

void registry_entry_hide(struct gossip *g, struct entry *entry, bool is_hidden)
{
    assert(entry->is_hidden != is_hidden);
    entry->is_hidden = is_hidden;
    if (is_hidden)
        entry->log->hidden_count++;
    else
        entry->log->hidden_count--;
    peer_reelect(g, entry->peer, entry->peer->winner, PEER_DOWN_ORPHAN_GRACE, 0);
}

/* --- Shutdown --- */

void registry_log_empty(struct gossip *g, struct log *log)
{
    while (log->slot_count > 0) {
        struct entry *entry = slot_entry(log->slots[log->slot_count - 1]);
        struct peer *peer = entry->peer;
        entry_unlink(g, entry);
        if (peer->winner == NULL) {
            peer->lease = NULL;
            peer_free(g->registry, peer, entry_peer_id(entry));
        }
        entry_free(g->registry, entry);
    }
}

void registry_free(struct gossip *g)
{
    struct registry *registry = g->registry;
    timer_cancel(&g->timers, &registry->floor_timer);
    assert(registry->by_id.count == 0 && registry->records_held == 0);
    refs_free(&registry->by_id);
    cells_free(&registry->peers);
    cells_free(&registry->entries);
    *registry = (struct registry){0};
}

// SPDX-License-Identifier: Apache-2.0
/* saved_peer.c - restores a peer from before a restart, whichever node was its home */
#include "gossip/lease/saved_peer.h"

#include "gossip/lease/provisional.h"
#include "gossip/membership/rejoin.h"
#include "gossip/records/conflict.h"
#include "gossip/records/sync.h"
#include "gossip/wire/health_data.h"
#include "gossip/wire/peer_health.h"

static int64_t later(int64_t a, int64_t b)
{
    return a > b ? a : b;
}

static int64_t ttl_ms_of(const struct saved_peer *saved)
{
    return saved->record.peer.ttl_s * INT64_C(1000);
}

static int64_t saved_left_ms(const struct gossip *g, const struct saved_peer *saved)
{
    return saved->heartbeat_ms + ttl_ms_of(saved) - (int64_t)g->now.mono_ms;
}

static bool has_expiry_witness(const struct gossip *g, const struct saved_peer *saved)
{
    return rejoin_has_member_kept_running(
        g, lease_wall_ms(g, saved->renewed_by_ms + ttl_ms_of(saved)));
}

/* Returns true if running nodes have dropped the peer, which they do a TTL after our stop. */
static bool has_ended_elsewhere(const struct gossip *g, const struct saved_peer *saved)
{
    const struct peer *peer = registry_peer(g, saved->record.peer.peer_id);
    return g->sync->is_complete && (peer == NULL || peer_winner(g, peer)->is_delete) &&
           has_expiry_witness(g, saved);
}

/* Returns for how much longer the cluster keeps the peer, if it lists our earlier record. */
static int64_t orphan_left_ms(const struct gossip *g, const struct record *record)
{
    const struct peer *peer = registry_peer(g, record->peer.peer_id);
    const struct log *log =
        peer != NULL && peer_is_visible(g, peer) ? entry_log(g, peer_winner(g, peer)) : NULL;
    if (log == NULL || log->home != g->tag || !log_is_ended(log))
        return 0;
    return home_state_ttl_end(log, record->peer.ttl_s) - (int64_t)g->now.mono_ms;
}

/* Returns the time that our own lease has left with its allowance, or at most 0.
 *
 * A power cut loses heartbeats. The first of them came within the TTL, and would have been synced
 * `unsynced_ms` later, as would a later sign that this node was running. A wrong clock or a full
 * disk also makes a lease look expired, so the running nodes have the last word on how long this
 * node was down. A deadline that is about as late as the stop that they saw shows no such fault. */
static int64_t lease_left_ms(const struct gossip *g, const struct saved_peer *saved)
{
    int64_t ttl_ms = ttl_ms_of(saved), renewed_ms = saved->heartbeat_ms;
    int64_t ran_on_ms = (int64_t)(g->config.running_wall_ms - lease_wall_ms(g, renewed_ms));
    if (g->config.unsynced_ms > 0 && !has_ended_elsewhere(g, saved))
        renewed_ms += (ran_on_ms < ttl_ms ? later(ran_on_ms, 0) : ttl_ms) + g->config.unsynced_ms;
    if (renewed_ms > saved->found_ms)
        renewed_ms = saved->found_ms;
    int64_t left_ms = later(renewed_ms, saved->renewed_by_ms) + ttl_ms - (int64_t)g->now.mono_ms;
    if (saved->spent_ms == 0 && renewed_ms + ttl_ms > saved->found_ms)
        return later(left_ms, ttl_ms / RENEW_DIVISOR);
    int64_t orphan_ms = orphan_left_ms(g, &saved->record), orphaned_for_ms = ttl_ms - orphan_ms;
    if (saved->spent_ms > 0 && -left_ms < orphaned_for_ms + ttl_ms)
        return left_ms;
    return orphan_ms - saved->spent_ms;
}

/* Has the host program save the allowance, so that the next restart continues it. It must not look
 * like a renewal in this epoch, which would earn another one. */
static void allowance_save(struct gossip *g, const struct lease *lease, int64_t runs_ms)
{
    int64_t most_ms = (int64_t)((g->epoch + 1 + lease->ttl_s) * 1000 - 1 - g->now.wall_ms);
    lease_save_expiry(g, lease, (uint64_t)later(runs_ms < most_ms ? runs_ms : most_ms, 1));
}

static bool can_move(const struct gossip *g, const struct record *record,
                     const struct health *health)
{
    return g->config.takes_over_checks && health_check_can_move(record, health);
}

static bool has_live_check(const struct gossip *g, const struct health *health)
{
    return g->config.check_places > 0 && health->at.family != ADDR_NONE &&
           health->sight != SEEN_REPLACED;
}

enum restore_verdict saved_peer_judge(const struct gossip *g, const struct saved_peer *saved)
{
    struct health health;
    (void)health_read(&saved->record, &health);
    if (saved_left_ms(g, saved) <= 0 &&
        !(has_live_check(g, &health) && can_move(g, &saved->record, &health)))
        return RESTORE_YIELD;
    return restore_rule_judge(g, RESTORE_COPY, &saved->record, saved->renewed_by_ms);
}

/* Returns true if the other nodes would have kept the peer alive, had it still been registered. Our
 * own permanent peers and static services do not depend on them. */
static bool depends_on_cluster(const struct gossip *g, const struct record *record)
{
    return g->config.takes_over_checks && health_data_any_node_renews(record) &&
           (record->home != g->tag || health_data_is_taken_over(record) ||
            !(health_data_never_expires(record) || health_data_is_static(record)));
}

/* Returns true if our own peer would be withdrawn at once, because a running cluster lacks it. */
static bool has_yielded(const struct gossip *g, const struct saved_peer *saved)
{
    return g->sync->is_complete && g->leases->rule.evidence.has_running &&
           registry_peer(g, saved->record.peer.peer_id) == NULL &&
           restore_rule_judge(g, RESTORE_OWN, &saved->record, saved->renewed_by_ms) ==
               RESTORE_YIELD;
}

/* Returns true if the peer's check gets to decide whether it still exists. If running nodes have
 * dropped our own peer, that is final if they could try its check, or if its client would register
 * it again, unless it is permanent. */
static bool resumes_check(const struct gossip *g, const struct saved_peer *saved,
                          const struct health *health)
{
    const struct record *record = &saved->record;
    const struct peer *peer = registry_peer(g, record->peer.peer_id);
    if (!has_live_check(g, health))
        return false;
    if (record->home != g->tag || health_is_paused(health)) {
        enum restore_verdict verdict = saved_peer_judge(g, saved);
        bool was_copy = record->seq == conflict_standby_seq(record->seq);
        return can_move(g, record, health) &&
               (verdict == RESTORE_LIST || (verdict == RESTORE_HOLD && !was_copy));
    }
    bool is_dropped = saved->heartbeat_ms + ttl_ms_of(saved) <= saved->found_ms &&
                      g->sync->is_complete && (peer == NULL || !peer_is_visible(g, peer));
    return !is_dropped || health_data_never_expires(record) ||
           !(record->peer.placement.is_connected ||
             (can_move(g, record, health) && has_expiry_witness(g, saved)));
}

/* Returns the time that a resumed check gets to pass. After more than a restart, a passed result is
 * too old to trust, and is removed from the record, which then points into `tail`. */
static int64_t check_left_ms(const struct saved_peer *saved, struct health health, int64_t left_ms,
                             struct record *record, uint8_t tail[STATEMENT_MAX_BYTES])
{
    uint8_t data[OBSERVED_MAX_BYTES];
    if (health_is_failed_check(health.sight)) /* its TTL was running out already */
        return left_ms > 0 ? left_ms : ttl_ms_of(saved) / RENEW_DIVISOR;
    bool is_old =
        health_state_of(health.sight) == HEALTH_HEALTHY &&
        saved->found_ms - saved->renewed_by_ms > health_check_interval_ms(&health) + RESTART_MAX_MS;
    health.sight = SEEN_NOTHING;
    health.since_ms = HEALTH_RESULT_LOST_MS;
    if (left_ms <= 0 || is_old)
        statement_observe(record, health_write(&health, data), tail, STATEMENT_MAX_BYTES);
    return ttl_ms_of(saved);
}

/* Makes a copy a standby lease, or extends our lease if that has the same content. */
static const struct peer *copy_issue(struct gossip *g, struct record record, int64_t runs_ms,
                                     int64_t heartbeat_ms)
{
    uint8_t tail[STATEMENT_MAX_BYTES];
    const struct peer *peer = registry_peer(g, record.peer.peer_id);
    struct record own = {0};
    if (peer != NULL && peer->is_leased)
        statement_record_of(lease_record(g, peer_lease(g, peer)), &own);
    if (own.seq > record.seq || g->leases->count >= g->config.records_per_home_max)
        return NULL;
    record.seq = conflict_standby_seq(record.seq);
    if (peer != NULL && peer->is_leased && own.seq >= record.seq) {
        health_data_adopt(&record, g->tag, &own, tail);
        record.seq = own.seq;
        heartbeat_ms = peer_lease(g, peer)->heartbeat_ms;
        runs_ms = later(runs_ms, (int64_t)peer_expires_in_ms(g, peer));
    } else {
        health_data_adopt_orphan(&record, g->tag, tail);
    }
    if ((peer = lease_issue(g, &record, (uint64_t)runs_ms, heartbeat_ms)) == NULL)
        return NULL;
    lease_operation_made(g);
    allowance_save(g, peer_lease(g, peer), runs_ms);
    return peer;
}

/* A saved peer keeps its deadline, and gets one allowance for downtime until it is renewed again:
 *
 *  - Another node's peer is an orphan for a grace period from the stop.
 *  - Our own has at least a third of its TTL left, and is credited with any lost heartbeats.
 *  - If no node has seen a supervised peer of ours end, it waits for its client as an orphan.
 *    Should that not return, the expiry is an outage.
 *
 * A peer whose check this node may run gets a whole TTL instead, however long nobody could run it.
 * The seq never rises, or the record would override what its client is writing at another node. */
bool saved_peer_restore(struct gossip *g, const struct saved_peer *saved)
{
    uint8_t tail[STATEMENT_MAX_BYTES];
    struct record record = saved->record;
    struct health health;
    (void)health_read(&record, &health);
    bool is_own = record.home == g->tag, is_checked = resumes_check(g, saved, &health);
    bool is_provisional = depends_on_cluster(g, &record);
    if (is_own && is_provisional && has_yielded(g, saved))
        return false;
    int64_t runs_ms = is_own ? lease_left_ms(g, saved) : saved_left_ms(g, saved);
    if (is_checked) {
        runs_ms = check_left_ms(saved, health, runs_ms, &record, tail);
    } else if (runs_ms <= 0 && is_own && record.peer.is_supervised && !health_is_paused(&health) &&
               !health_is_node_managed(&record) && !has_expiry_witness(g, saved)) {
        health_data_adopt_orphan(&record, g->tag, tail);
        runs_ms = ttl_ms_of(saved) / RENEW_DIVISOR;
    }
    if (runs_ms <= 0)
        return false;
    const struct peer *peer = is_own
                                  ? lease_issue(g, &record, (uint64_t)runs_ms, saved->heartbeat_ms)
                                  : copy_issue(g, record, runs_ms, saved->heartbeat_ms);
    if (peer != NULL && is_provisional)
        provisional_add(g, peer, is_own, saved->renewed_by_ms);
    if (!is_own)
        return peer != NULL;
    /* A second power cut is credited anew from the saved heartbeat, which must therefore stay. */
    if (peer != NULL && !is_checked && runs_ms > saved_left_ms(g, saved) &&
        (saved->spent_ms == 0 || g->config.unsynced_ms == 0))
        allowance_save(g, peer_lease(g, peer), runs_ms);
    return true;
}

// SPDX-License-Identifier: Apache-2.0
/* check.c - the state machine of one peer's health check on one node */
#include "gossip/health/check.h"

#include "crypto/hash.h"
#include "crypto/number.h"
#include "gossip/lease/lease.h"
#include "gossip/lease/observe.h"
#include "gossip/lease/origin.h"
#include "gossip/membership/health.h"
#include "gossip/membership/link.h"
#include "gossip/membership/members.h"
#include "gossip/membership/suspicion.h"
#include "gossip/membership/versions.h"
#include "gossip/records/conflict.h"
#include "gossip/wire/health_data.h"
#include "gossip/wire/ticket_message.h"

#define TAKEOVER_VERSION    8   /* the first protocol version whose nodes take back their checks */
#define TAKEOVER_NODES_MAX  16  /* nodes that try a check that no node runs */
#define SECOND_OPINIONS_MAX 3   /* they are few, because the service may just be overloaded */
#define TURN_MS             250 /* after each turn, twice as many nodes join in */
/* A service usually listens before it registers. For this long after an interruption, a check that
 * passes may therefore have reached a successor. */
#define DOUBT_MS 10000
/* A node may have crashed this long before the time that the others estimate for it. */
#define CRASH_NOTICE_MS 2000
/* How soon to repeat a check whose pass did not count, because its client had not been heard. */
#define CLAIM_WAIT_MS 1000

enum check_outcome {
    CHECK_PASSED,
    CHECK_FAILED,    /* the service responded with an error */
    CHECK_REFUSED,   /* or the handshake failed; this node's firewall or CAs may be the cause */
    CHECK_SILENT,    /* a timeout or no route, which may be this node's fault too */
    CHECK_SUCCESSOR, /* another program has the address */
    CHECK_OUTCOMES
};

enum check_action {
    RETRY = 0,
    PUBLISH, /* write the result into the record, and renew the lease unless the peer is failing */
    ADOPT,   /* take the lease, with this result */
    CONFIRM, /* adopt if the result repeats, so that the home node can notice a mere recovery */
};

/* clang-format off */
static const enum check_action transitions[][CHECK_OUTCOMES] = {
    /*                       passed   failed   refused  silent   successor */
    [ROLE_CHECKING]       = {PUBLISH, PUBLISH, PUBLISH, PUBLISH, PUBLISH},
    [ROLE_REPLACED]       = {RETRY,   RETRY,   RETRY,   RETRY,   RETRY},
    [ROLE_TAKING_OVER]    = {ADOPT,   ADOPT,   RETRY,   RETRY,   ADOPT},
    [ROLE_SECOND_OPINION] = {CONFIRM, RETRY,   RETRY,   RETRY,   RETRY},
    [ROLE_TAKING_BACK]    = {ADOPT,   ADOPT,   RETRY,   RETRY,   ADOPT},
};
/* clang-format on */

/* --- Who checks a peer --- */

static uint64_t takeover_hash(uint64_t tag, struct span peer_id)
{
    uint8_t key[HASH_SHORT_KEY_BYTES] = {0};
    number_to_bytes(tag, key);
    return hash_short(peer_id.data, peer_id.len, key) >> 2;
}

static uint64_t takeover_group(const struct member *member, const struct member *home)
{
    return (uint64_t)(member == home) << 63 |
           (uint64_t)span_equal(member->life->zone, home->life->zone) << 62;
}

/* The peer's home node comes first, then the members in its zone. Rendezvous hashing orders the
 * members within these groups, which spreads a node's checks evenly. */
static size_t takeover_rank(const struct gossip *g, const struct member *home, struct span peer_id)
{
    uint64_t own = takeover_group(g->members->self, home) | takeover_hash(g->tag, peer_id);
    size_t rank = 0;
    for (size_t i = 0; i < g->members->count && rank < TAKEOVER_NODES_MAX; i++) {
        const struct member *member = g->members->ring[i];
        uint64_t hash = takeover_hash(g->members->tags[i], peer_id);
        /* Reading a member costs cache misses, so skip one that would lose even in the zone. */
        if (member == home || (hash | UINT64_C(1) << 62) > own)
            rank += member->state == MEMBER_ALIVE &&
                    member->life->protocol_version >= TAKEOVER_VERSION &&
                    (takeover_group(member, home) | hash) > own;
    }
    return rank;
}

/* Returns true if this node has a standby lease for which it accepted the same check. */
static bool has_accepted(const struct gossip *g, const struct checked_peer *it)
{
    const struct entry *entry = log_entry_of(g, g->registry->own, it->peer);
    struct record own;
    return entry != NULL && statement_read_record(blob_span(entry->blob), &own) &&
           own.registered_at_ms == it->record.registered_at_ms &&
           health_data_can_resume(&it->record, &own);
}

enum check_role check_role_of(const struct gossip *g, const struct checked_peer *it,
                              uint64_t *delay_ms)
{
    const struct log *log = entry_log(g, peer_winner(g, it->peer));
    const struct health *health = &it->health;
    bool may_move = g->config.takes_over_checks && health_check_can_move(&it->record, health);
    bool is_unattended = log->home_state.is == HOME_GONE || health_is_paused(health);
    *delay_ms = 0;
    if (g->is_leaving || (log->home == g->tag && log != g->registry->own)) /* soon to be restored */
        return ROLE_NONE;
    if (log == g->registry->own && !is_unattended && (may_move || health->check == CHECK_OWN))
        return health->sight == SEEN_REPLACED ? ROLE_REPLACED : ROLE_CHECKING;
    if (health->sight == SEEN_REPLACED)
        return ROLE_NONE;
    if (health->check != CHECK_OWN &&
        ((may_move && origin_is_self(g, &it->record.peer)) || has_accepted(g, it))) {
        /* A node that has just restored the lease knows better whether there is a successor. */
        *delay_ms = health->sight == SEEN_NOTHING ? TURN_MS : 0;
        return ROLE_TAKING_BACK;
    }
    bool is_silent =
        health->sight == SEEN_SILENT && log->member->life->protocol_version >= TAKEOVER_VERSION;
    if (!may_move || !(is_unattended || is_silent))
        return ROLE_NONE;
    size_t rank = takeover_rank(g, log->member, it->record.peer.peer_id);
    rank -= !is_unattended && rank > 0; /* the home node has had its turn */
    for (size_t nodes = rank; nodes > 0; nodes /= 2)
        *delay_ms += TURN_MS;
    if (is_unattended)
        return rank < TAKEOVER_NODES_MAX ? ROLE_TAKING_OVER : ROLE_NONE;
    return rank < SECOND_OPINIONS_MAX ? ROLE_SECOND_OPINION : ROLE_NONE;
}

/* --- When a peer has been replaced ---
 *
 * That is if its check was interrupted, and a successor (address_reuse.h) has arrived since the
 * address was last certain to be the peer's. Any word from its client proves the opposite. */

static bool awaits_first_result(const struct checked_peer *it)
{
    return it->health.sight == SEEN_NOTHING && it->health.since_ms != HEALTH_RESULT_LOST_MS;
}

bool check_is_new(const struct gossip *g, const struct checked_peer *it)
{
    return it->record.home == g->tag && it->record.registered_at_ms == g->now.wall_ms &&
           it->health.since_ms != HEALTH_RESULT_LOST_MS;
}

/* Returns the time of a registration on this node's monotonic clock. */
static int64_t arrival_ms(const struct gossip *g, const struct checked_address *address,
                          uint64_t wall_ms)
{
    int64_t age_ms = (int64_t)(g->now.wall_ms + address->clock_ahead_ms - wall_ms);
    return age_ms < -CRASH_NOTICE_MS ? LONG_AGO /* a clock is wrong */
                                     : (int64_t)g->now.mono_ms - (age_ms > 0 ? age_ms : 0);
}

/* A result that is older than the registration shows that the peer was there before. Its first pass
 * dates its arrival, but a failure does not. */
static int64_t first_arrival_ms(const struct gossip *g, const struct checked_address *address,
                                const struct checked_peer *it)
{
    if (it->health.sight == SEEN_NOTHING || it->health.since_ms >= it->record.registered_at_ms)
        return arrival_ms(g, address, it->record.registered_at_ms);
    return health_is_failed_check(it->health.sight) ? LONG_AGO
                                                    : arrival_ms(g, address, it->health.since_ms);
}

/* Other IDs that were registered at the checked peer's own node have been judged there, unless the
 * peer was down. */
void check_on_arrival(const struct gossip *g, struct checked_address *address,
                      const struct checked_peer *it)
{
    const struct record *record = &it->record;
    bool is_foreign = record->home != address->home && it->health.check == CHECK_OWN;
    bool is_checked_here = record->home == g->tag && it->health.check == CHECK_OWN;
    int64_t at_ms = LONG_AGO;
    if (it->health.sight == SEEN_REPLACED ||
        (!is_checked_here && !health_check_can_move(record, &it->health)))
        return;
    if (awaits_first_result(it) && (record->home != g->tag || check_is_new(g, it)))
        at_ms = (int64_t)g->now.mono_ms;
    else if (is_foreign && (record->home != g->tag || it->health.sight != SEEN_NOTHING))
        at_ms = first_arrival_ms(g, address, it);
    address_reuse_on_arrival(address, record, at_ms);
}

static bool is_listed_as_down(const struct checked_peer *it)
{
    return it->health.sight == SEEN_CLOSED || it->health.sight == SEEN_SILENT;
}

void check_interrupt(const struct gossip *g, struct check *check, int64_t shared_ms)
{
    if (check->certain_ms == LONG_AGO)
        return;
    if (check->interrupted_ms == LONG_AGO && shared_ms > check->certain_ms)
        check->certain_ms = shared_ms;
    check->interrupted_ms = (int64_t)g->now.mono_ms;
}

bool check_begin(const struct gossip *g, struct check *check, const struct checked_peer *it)
{
    const struct home_state *home = &entry_log(g, peer_winner(g, it->peer))->home_state;
    const struct lease *lease = peer_lease(g, it->peer);
    int64_t now_ms = (int64_t)g->now.mono_ms;
    bool is_new = check_is_new(g, it);
    bool is_down = is_listed_as_down(it) && it->record.home != g->tag && !it->health.is_static;
    bool is_resumed = !is_new && (it->record.home == g->tag || home->is == HOME_GONE || is_down);
    check->address->home = is_down ? 0 : home->is == HOME_GONE ? it->record.home : g->tag;
    check->address->clock_ahead_ms =
        is_down && it->health.since_ms > g->now.wall_ms ? it->health.since_ms - g->now.wall_ms : 0;
    check->renewed_ms = lease != NULL ? lease->heartbeat_ms : LONG_AGO;
    /* The last checker may have missed a recent successor, which its socket will show. */
    int64_t unknown_ms = !is_new && it->record.peer.placement.listener != 0 ? DOUBT_MS : 0;
    check->certain_ms = awaits_first_result(it) ? LONG_AGO : now_ms - unknown_ms;
    check->interrupted_ms = is_new ? LONG_AGO : now_ms;
    if (!is_resumed || awaits_first_result(it))
        return false;
    if (it->health.sight == SEEN_NOTHING) /* a lost result is no reason to count passes again */
        check->successes = it->health.success_threshold;
    uint64_t failed_ms = it->health.since_ms - health_check_timeout_ms(&it->health);
    int64_t gap_ms = is_down                 ? arrival_ms(g, check->address, failed_ms)
                     : home->is == HOME_GONE ? home->since_ms - CRASH_NOTICE_MS
                                             : check->renewed_ms;
    int64_t registered_ms = arrival_ms(g, check->address, it->record.registered_at_ms);
    if (gap_ms != LONG_AGO)
        check->certain_ms = gap_ms > registered_ms ? gap_ms : registered_ms;
    return true;
}

static enum check_outcome check_outcome_of(unsigned result)
{
    return health_state_of(result) == HEALTH_HEALTHY ? CHECK_PASSED
           : result >= SEEN_STATUS_MIN               ? CHECK_FAILED
           : result == SEEN_SILENT                   ? CHECK_SILENT
                                                     : CHECK_REFUSED;
}

static bool has_successor(const struct gossip *g, struct check *check,
                          const struct checked_peer *it, const struct gossip_check_result *run)
{
    enum check_outcome outcome = check_outcome_of(run->result);
    int64_t now_ms = (int64_t)g->now.mono_ms;
    /* While another node runs the check, its results count, because this one may have no route. */
    bool is_standby = check->role == ROLE_TAKING_BACK;
    bool is_up = outcome == CHECK_PASSED || (is_standby && !is_listed_as_down(it));
    bool has_no_route = is_up && outcome == CHECK_SILENT && check->failed_trials > 0;
    /* A trial needs a response, as for any takeover. The home node only needs to reach the host. */
    bool can_judge = check->role == ROLE_CHECKING ? run->has_connected || outcome != CHECK_SILENT
                                                  : run->has_connected && outcome != CHECK_SILENT;
    /* An ID that has passed since, or has gone silent too, belongs to the same server. */
    if (is_standby && is_listed_as_down(it))
        check_interrupt(g, check, LONG_AGO);
    else if (!is_up && (check->interrupted_ms != LONG_AGO || !run->has_connected))
        check_interrupt(g, check,
                        outcome == CHECK_SILENT ? check->started_ms : check->address->passed_ms);
    if (check->interrupted_ms != LONG_AGO && !it->health.is_static &&
        check->certain_ms != LONG_AGO &&
        address_reuse_detect(check->address, &it->record, check->certain_ms))
        return can_judge;
    if (run->has_connected && check->certain_ms == LONG_AGO)
        check->certain_ms = now_ms;
    if (!is_up)
        return false;
    check->address->passed_ms = now_ms;
    /* A client that had a connection comes back if it is alive, so wait for it. */
    bool is_steady =
        check->interrupted_ms < now_ms - DOUBT_MS && (is_standby || check->successes > 0);
    if ((is_steady || has_no_route) && !it->record.peer.placement.is_connected)
        check->interrupted_ms = LONG_AGO;
    if (check->interrupted_ms == LONG_AGO)
        check->certain_ms = now_ms;
    return false;
}

/* Returns true if the client has renewed the lease since this node last did. */
static bool hears_client(const struct gossip *g, struct check *check, const struct checked_peer *it)
{
    const struct lease *lease = peer_lease(g, it->peer);
    if (lease == NULL || health_is_paused(&it->health) || lease->heartbeat_ms <= check->renewed_ms)
        return false;
    check->certain_ms = lease->heartbeat_ms;
    if (check->interrupted_ms < lease->heartbeat_ms && check->failures == 0)
        check->interrupted_ms = LONG_AGO;
    return true;
}

/* --- When only the client can renew the lease --- */

/* A first trial has too little time to connect for its silence to count. */
static bool is_away(const struct check *check, unsigned result)
{
    return result == SEEN_CLOSED || (result == SEEN_SILENT && check->failures > 0);
}

/* A supervisor that is alive returns to its own node, or else sends its ticket. But whatever cuts
 * off that node's gossip may block the ticket too. So its silence counts only if the node has
 * exited, the ticket has arrived since, or the service has been away as well. */
static bool must_await_client(const struct gossip *g, const struct check *check,
                              const struct checked_peer *it, bool is_heard, unsigned result)
{
    if (it->health.check == CHECK_OWN && it->record.home == g->tag)
        return it->record.peer.is_supervised && check->interrupted_ms != LONG_AGO;
    if (!it->record.peer.uses_ticket || !versions_all_read(g, TICKETS_VERSION))
        return false;
    const struct member *origin = origin_find(g, &it->record.peer);
    if (origin != NULL && origin->state < MEMBER_DEAD)
        return false;
    bool has_exited = origin == NULL || origin->state == MEMBER_LEFT ||
                      link_is_refused(origin->link) ||
                      suspicion_has_refusal(member_suspicion(origin));
    return check->awaits_client || is_away(check, result) || has_exited ||
           (is_heard && peer_lease(g, it->peer)->heartbeat_ms > origin->since_ms);
}

/* Returns true if the service has been away, or has a new socket, and a supervisor that would be
 * heard has been silent since. Whatever responds is then probably another program. */
static bool is_unclaimed(const struct gossip *g, struct check *check, const struct checked_peer *it,
                         bool is_heard, const struct gossip_check_result *run)
{
    const struct placement *placement = &it->record.peer.placement;
    const struct lease *lease = peer_lease(g, it->peer);
    is_heard &= check->renewed_ms != LONG_AGO; /* or else it is a restored lease's old heartbeat */
    if (is_heard || (lease != NULL && lease->conn_sets != NULL) ||
        it->health.check == CHECK_PAUSED_ALIVE)
        check->claim = CLAIM_MADE;
    bool must_reconnect = check->claim == CLAIM_NONE && it->record.peer.is_supervised &&
                          placement->origin == placement_origin(g->tag);
    bool has_new_socket =
        placement->listener != 0 && run->listener != 0 && run->listener != placement->listener;
    bool was_away =
        !run->has_connected && (check->role == ROLE_CHECKING || is_away(check, run->result));
    if (must_reconnect ? has_new_socket || was_away : check->awaits_client && was_away)
        check->claim = CLAIM_NEEDED;
    /* A node takes back a check that passes elsewhere, because only it can see the socket. */
    return check->claim == CLAIM_NEEDED && check_outcome_of(run->result) == CHECK_PASSED &&
           (check->role != ROLE_TAKING_BACK || is_listed_as_down(it));
}

/* --- What a result means --- */

static void check_renew(struct gossip *g, struct check *check, const struct checked_peer *it)
{
    struct gossip_reply reply = {0};
    if (check->awaits_client)
        return;
    lease_heartbeat(g, it->peer, &(struct command){0}, &reply);
    blob_release(reply.record);
    check->renewed_ms = (int64_t)g->now.mono_ms;
}

/* Counts a result. Returns true if enough consecutive ones agree to change the peer's health. */
static bool check_count(struct check *check, const struct health *health, bool has_passed)
{
    uint8_t *count = has_passed ? &check->successes : &check->failures;
    *(has_passed ? &check->failures : &check->successes) = 0;
    if (*count < HEALTH_THRESHOLD_MAX)
        ++*count;
    return *count >= (has_passed ? health->success_threshold : health->failure_threshold);
}

static void check_publish(struct gossip *g, struct check *check, struct checked_peer *it,
                          unsigned result, bool counts, uint32_t listener)
{
    enum health_state state = health_state_of(it->health.sight);
    bool has_passed = check->successes > 0;
    bool is_known = has_passed ? state == HEALTH_HEALTHY || it->health.sight == SEEN_FAILING
                               : it->health.sight == result;
    bool is_excused = result == SEEN_SILENT && health_is_frozen(g->health, g->now.mono_ms);
    bool writes = counts && !is_known && health_set_result(&it->health, result, g->now.wall_ms);
    if (it->health.sight == SEEN_REPLACED && !writes) /* the client's word has yet to take effect */
        return;
    check->renewed_ms = peer_lease(g, it->peer)->heartbeat_ms;
    if (has_passed || is_excused || (!counts && state != HEALTH_UNHEALTHY))
        check_renew(g, check, it);
    if (has_passed && check->interrupted_ms == LONG_AGO && listener != 0) {
        writes |= it->record.peer.placement.listener != listener;
        it->record.peer.placement.listener = listener;
    }
    if (writes) /* if this fails, the next result tries again */
        observe_write(g, it->peer, it->record, it->health, false);
}

static void check_adopt(struct gossip *g, struct check *check, struct checked_peer *it,
                        unsigned result, bool counts)
{
    if (result == SEEN_REPLACED ||
        (counts && health_state_of(result) != health_state_of(it->health.sight))) {
        it->health.sight = result;
        it->health.since_ms = g->now.wall_ms;
    }
    it->health.check = check->role == ROLE_TAKING_BACK ? CHECK_OWN : CHECK_TAKEN_OVER;
    check->renewed_ms = (int64_t)g->now.mono_ms;
    if (check->failed_trials > 0)
        check_interrupt(g, check, LONG_AGO);
    else if (check->role == ROLE_SECOND_OPINION && !it->record.peer.placement.is_connected)
        check->interrupted_ms = LONG_AGO; /* it was the other node that was interrupted */
    check->failed_trials = 0;
    /* An adoption takes only the next turn, so it cannot override a client's write elsewhere. */
    it->record.seq = conflict_adoption_seq(it->record.seq);
    observe_write(g, it->peer, it->record, it->health, true);
}

uint64_t check_on_result(struct gossip *g, struct check *check, struct checked_peer *it,
                         const struct gossip_check_result *run)
{
    /* If one check fails, there is time for two more to renew the lease. */
    uint64_t next_ms = it->record.peer.ttl_s * UINT64_C(1000) / RENEW_DIVISOR;
    if (next_ms > health_check_interval_ms(&it->health))
        next_ms = health_check_interval_ms(&it->health);
    bool is_heard = hears_client(g, check, it);
    if (is_heard && check->role == ROLE_REPLACED)
        check->role = ROLE_CHECKING;
    bool is_replaced = check->role != ROLE_REPLACED && has_successor(g, check, it, run);
    check->awaits_client = must_await_client(g, check, it, is_heard, run->result);
    bool is_ignored = is_unclaimed(g, check, it, is_heard, run);
    unsigned result = is_replaced ? SEEN_REPLACED : is_ignored ? SEEN_CLOSED : run->result;
    enum check_outcome outcome = is_replaced ? CHECK_SUCCESSOR : check_outcome_of(result);
    if (check->failures == 0 && !health_is_failed_check(it->health.sight))
        check->expires_ms =
            (uint64_t)check->started_ms - next_ms + it->record.peer.ttl_s * UINT64_C(1000);
    bool counts = check_count(check, &it->health, outcome == CHECK_PASSED) || is_replaced;
    switch (transitions[check->role][outcome]) {
    case PUBLISH: check_publish(g, check, it, result, counts, run->listener); break;
    case ADOPT: check_adopt(g, check, it, result, counts); break;
    case CONFIRM:
        if (counts && check->successes >= 2)
            check_adopt(g, check, it, result, counts);
        else if (check->failed_trials <= 1) /* the service has responded here all along */
            return TURN_MS;
        break;
    case RETRY:
        observe_standby_failure(g, it->peer, &it->health);
        if (++check->failed_trials == 1) /* the first trial has only a short time to connect */
            return TURN_MS;
        break;
    }
    return is_ignored && next_ms > CLAIM_WAIT_MS ? CLAIM_WAIT_MS : next_ms;
}

void check_on_delay(struct gossip *g, struct check *check, const struct checked_peer *it)
{
    (void)hears_client(g, check, it);
    if (check->role == ROLE_CHECKING &&
        (check->successes > 0 || health_state_of(it->health.sight) != HEALTH_UNHEALTHY))
        check_renew(g, check, it);
}

void check_give_up(struct gossip *g, struct checked_peer *it)
{
    if (g->is_leaving || it->health.check != CHECK_TAKEN_OVER ||
        entry_log(g, peer_winner(g, it->peer)) != g->registry->own)
        return;
    it->health.check = CHECK_PAUSED;
    observe_write(g, it->peer, it->record, it->health, false);
}

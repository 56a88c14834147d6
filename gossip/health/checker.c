// SPDX-License-Identifier: Apache-2.0
/* checker.c - keeps the health checks in which this node has a part, and decides when each runs */
#include "gossip/health/checker.h"

#include "base/mem.h"
#include "gossip/health/check.h"
#include "gossip/health/check_schedule.h"
#include "gossip/lease/lease.h"
#include "gossip/membership/health.h"
#include "gossip/records/entries.h"
#include "gossip/records/registry.h"
#include "gossip/records/sync.h"

#define OVERDUE_MS    1000 /* a check that has waited this long to start is overdue */
#define RUN_AGAIN_MS  100  /* delay after a check could not run */
#define DUE_A_TICK    256  /* checks to queue between two packets */
#define STARTS_A_TICK 16   /* and to start, which takes the host program 0.5 ms */
/* The time to connect for a first trial, plus three round trips, and for a later one. */
#define FIRST_CONNECT_MS 50
#define TRIAL_CONNECT_MS 1000
/* In a backlog, a retry would come late, so first trials get as much time as this rate allows. */
#define SILENT_TRIALS_A_MS 3
/* An exiting process closes its sockets one by one, so its port may stay open for a moment. */
#define AFTER_CLOSE_MS 10
/* Nodes that consider this one dead take its checks again at once, so it must not insist. */
#define RECLAIM_PAUSE_MS 3000
/* One search for successors serves all checks that resume within this time. It is longer in a large
 * registry, so that searches take a small part of it. */
#define SEARCH_DELAY_MS   10
#define SEARCH_PEERS_A_MS 1000

/* Checks that have timed out and trials that have failed are retries, and delay only each other. */
enum { QUEUE_OWN, QUEUE_FIRST_TRIALS, QUEUE_RETRIES, CHECK_QUEUES };

struct scheduled_check {
    struct check_entry entry; /* first, so that a pointer to it also points to this struct */
    struct check check;
    struct timer timer; /* when it is due; while it waits, overdue; while it runs, lost */
    struct check_schedule *queue;
    struct blob *record;
    uint64_t run;        /* number of the latest run */
    uint64_t reclaim_ms; /* the earliest time to take the check back again */
    bool is_overdue;
    /* In a backlog, a check gets little more time than it took before, so that dead peers clear the
     * queue quickly. If it needs more, it has no result yet, and is retried with its timeout. */
    bool is_hurried;
    uint32_t took_ms; /* of the last run that had a response */
};

struct checker {
    struct timer timer; /* TIMER_CHECKER */
    struct timers timers;
    struct table by_id;
    struct check_schedule queues[CHECK_QUEUES];
    struct address_reuse reuse;
    uint64_t runs;
    uint64_t search_ms; /* when to search all records for successors, or UINT64_MAX */
    uint32_t overdue_count;
};

void checker_init(struct gossip *g)
{
    if (g->config.check_places == 0)
        return;
    g->checker = mem_alloc(sizeof *g->checker);
    *g->checker =
        (struct checker){.reuse.hash_key = g->registry->hash_key, .search_ms = UINT64_MAX};
    for (size_t i = 0; i < CHECK_QUEUES; i++)
        check_schedule_init(&g->checker->queues[i],
                            i == QUEUE_OWN ? g->config.check_places : g->config.trial_places,
                            g->registry->hash_key);
}

static uint64_t scheduled_hash(const struct gossip *g, struct span peer_id)
{
    return hash_short(peer_id.data, peer_id.len, g->registry->hash_key);
}

static struct span scheduled_id(const struct scheduled_check *scheduled)
{
    return statement_peer_id_of(blob_span(scheduled->record));
}

static struct scheduled_check *scheduled_find(const struct gossip *g, struct span peer_id)
{
    struct scheduled_check *scheduled = NULL;
    if (g->checker != NULL && g->checker->by_id.count > 0)
        TABLE_FOREACH(scheduled, &g->checker->by_id, scheduled_hash(g, peer_id))
            if (span_equal(scheduled_id(scheduled), peer_id))
                break;
    return scheduled;
}

/* Returns false if the record has no check. */
static bool checked_read(const struct blob *record, struct checked_peer *it)
{
    statement_record_of(record, &it->record);
    return health_read(&it->record, &it->health) && it->health.at.family != ADDR_NONE;
}

static void checker_wake_at(struct gossip *g, uint64_t at_ms)
{
    struct timer *timer = &g->checker->timer;
    if (at_ms != UINT64_MAX && (!timer_is_set(timer) || at_ms < timer->at_ms))
        timer_set(&g->timers, timer, TIMER_CHECKER, at_ms);
}

static void scheduled_wait(struct gossip *g, struct scheduled_check *scheduled, uint64_t ms)
{
    timer_set(&g->checker->timers, &scheduled->timer, TIMER_CHECKER, g->now.mono_ms + ms);
    checker_wake_at(g, g->now.mono_ms + ms);
}

static void scheduled_set_overdue(struct gossip *g, struct scheduled_check *scheduled, bool is)
{
    if (scheduled->is_overdue == is)
        return;
    scheduled->is_overdue = is;
    g->checker->overdue_count += is ? 1 : UINT32_MAX;
    event_push(g, (struct gossip_event){.kind = GOSSIP_EVENT_BACKLOG,
                                        .backlog = {g->checker->overdue_count,
                                                    (uint32_t)scheduled->queue->taken, is}});
}

/* Has the host program close the check's connection, and ignores its result. */
static void scheduled_abort(struct gossip *g, struct scheduled_check *scheduled)
{
    scheduled->run = 0;
    event_push(g, (struct gossip_event){.kind = GOSSIP_EVENT_CHECK,
                                        .check.record = blob_retain(scheduled->record)});
}

static void scheduled_stop(struct gossip *g, struct scheduled_check *scheduled)
{
    scheduled_set_overdue(g, scheduled, false);
    if (scheduled->queue != NULL)
        check_schedule_remove(scheduled->queue, &scheduled->entry);
    scheduled->queue = NULL;
    scheduled_abort(g, scheduled);
    checker_wake_at(g, g->now.mono_ms + 1); /* its place is free */
}

static void scheduled_free(struct gossip *g, struct scheduled_check *scheduled)
{
    scheduled_stop(g, scheduled);
    timer_cancel(&g->checker->timers, &scheduled->timer);
    address_reuse_remove(&g->checker->reuse, scheduled->check.address);
    table_remove(&g->checker->by_id, scheduled_hash(g, scheduled_id(scheduled)), scheduled);
    blob_release(scheduled->record);
    mem_free(scheduled);
}

static void search_soon(struct gossip *g)
{
    if (g->checker->search_ms == UINT64_MAX)
        g->checker->search_ms =
            g->now.mono_ms + SEARCH_DELAY_MS + g->registry->visible_count / SEARCH_PEERS_A_MS;
    checker_wake_at(g, g->checker->search_ms);
}

static struct scheduled_check *scheduled_new(struct gossip *g, const struct checked_peer *it,
                                             uint64_t delay_ms)
{
    struct checker *checker = g->checker;
    struct scheduled_check *scheduled = mem_alloc(sizeof *scheduled);
    table_add(&checker->by_id, scheduled_hash(g, it->record.peer.peer_id), scheduled);
    scheduled->check.address = address_reuse_add(&checker->reuse, &it->health.at);
    scheduled->entry.lane =
        health_state_of(it->health.sight) == HEALTH_HEALTHY ? LANE_RESPONSIVE : LANE_NEW;
    if (check_begin(g, &scheduled->check, it)) {
        search_soon(g);
        delay_ms += checker->search_ms > g->now.mono_ms ? checker->search_ms - g->now.mono_ms : 0;
    }
    scheduled_wait(g, scheduled, delay_ms);
    return scheduled;
}

/* Starts over in a new role or at a new address. The check keeps what it knows about successors. */
static void scheduled_retry(struct gossip *g, struct scheduled_check *scheduled, uint64_t delay_ms)
{
    scheduled_stop(g, scheduled);
    scheduled->check.failed_trials = scheduled->check.failures = scheduled->check.successes = 0;
    scheduled_wait(g, scheduled, delay_ms);
}

static void scheduled_change_role(struct gossip *g, struct scheduled_check *scheduled,
                                  enum check_role role, uint64_t delay_ms)
{
    if (scheduled->check.role == ROLE_TAKING_BACK)
        scheduled->reclaim_ms = g->now.mono_ms + RECLAIM_PAUSE_MS;
    /* A standby lease that prevails has an old result, which failed trials have put in doubt. */
    if (role < ROLE_TAKING_OVER && scheduled->check.failed_trials > 0)
        scheduled_retry(g, scheduled, 0);
    if (role < ROLE_TAKING_OVER)
        return;
    if (role == ROLE_TAKING_BACK && g->now.mono_ms < scheduled->reclaim_ms)
        delay_ms = RECLAIM_PAUSE_MS;
    check_interrupt(g, &scheduled->check, scheduled->check.address->responded_ms);
    scheduled_retry(g, scheduled, delay_ms);
}

/* Follows a relocation. Returns false if the peer has registered a different check. */
static bool scheduled_follow(struct gossip *g, struct scheduled_check *scheduled,
                             const struct checked_peer *it)
{
    struct check *check = &scheduled->check;
    struct checked_peer before;
    (void)checked_read(scheduled->record, &before);
    /* A registration has overtaken the last result, and the peer gets no traffic without one. */
    if (check->role == ROLE_CHECKING && it->health.sight == SEEN_NOTHING &&
        before.health.sight != SEEN_NOTHING && !scheduled->entry.is_waiting &&
        !scheduled->entry.has_place)
        scheduled_wait(g, scheduled, 0);
    if (addr_equal(&before.health.at, &it->health.at) || it->record.home != g->tag ||
        check_is_new(g, it))
        return health_is_same_check(&before.health, &it->health) &&
               before.health.interval_s == it->health.interval_s;
    check->address = address_reuse_move(&g->checker->reuse, check->address, &it->health.at);
    check->address->home = g->tag; /* peers that move together are not new to each other */
    check->renewed_ms = (int64_t)g->now.mono_ms;
    scheduled_retry(g, scheduled, 0);
    return true;
}

/* Starts, updates or ends the peer's check, as its current record requires. */
static struct scheduled_check *scheduled_update(struct gossip *g, struct span peer_id,
                                                struct checked_peer *it)
{
    struct scheduled_check *scheduled = scheduled_find(g, peer_id);
    uint64_t delay_ms = 0;
    it->peer = registry_peer(g, peer_id);
    struct entry *winner = it->peer != NULL ? peer_winner(g, it->peer) : NULL;
    bool has_check = winner != NULL && winner->is_shown && checked_read(winner->blob, it);
    enum check_role role = has_check ? check_role_of(g, it, &delay_ms) : ROLE_NONE;

    if (scheduled != NULL && (role == ROLE_NONE || !scheduled_follow(g, scheduled, it))) {
        scheduled_free(g, scheduled);
        scheduled = NULL;
    }
    if (scheduled == NULL && role != ROLE_NONE)
        scheduled = scheduled_new(g, it, delay_ms);
    else if (scheduled != NULL && role != scheduled->check.role)
        scheduled_change_role(g, scheduled, role, delay_ms);
    if (winner != NULL)
        winner->awaits_trial = role >= ROLE_TAKING_OVER && scheduled->check.failed_trials < 2;
    if (scheduled != NULL) {
        scheduled->check.role = role;
        blob_release(scheduled->record);
        scheduled->record = blob_retain(winner->blob);
    } else if (has_check) {
        check_give_up(g, it);
    }
    return scheduled;
}

/* Runs the checks at this address that are in doubt, because a pass may already have sent their
 * traffic to the peer that has just arrived. */
static void doubts_recheck(struct gossip *g, const struct checked_address *address)
{
    struct scheduled_check *other;
    for (size_t i = 0; i < ADDRESS_KINDS_MAX; i++)
        TABLE_FOREACH(other, &g->checker->by_id, address->kinds[i].last_id)
            if (other->check.role == ROLE_CHECKING &&
                other->check.identity.state == IDENTITY_IN_DOUBT && !other->entry.is_waiting &&
                !other->entry.has_place)
                scheduled_wait(g, other, 0);
}

void checker_on_peer(struct gossip *g, const struct blob *record, bool is_new)
{
    struct checked_peer noticed, current;
    bool has_check = checked_read(record, &noticed);
    bool was_scheduled = scheduled_find(g, noticed.record.peer.peer_id) != NULL;
    if (!has_check && !was_scheduled)
        return;
    const struct scheduled_check *scheduled =
        scheduled_update(g, noticed.record.peer.peer_id, &current);
    struct checked_address *address = address_reuse_find(&g->checker->reuse, &noticed.health.at);
    if (address == NULL)
        return;
    /* After a restart, a node lists its peers before it has any checks at their addresses. */
    bool is_back = !was_scheduled && scheduled != NULL && scheduled->check.role == ROLE_TAKING_BACK;
    bool is_gone = current.peer == NULL || !peer_is_visible(g, current.peer);
    if (is_new && noticed.health.sight == SEEN_NOTHING)
        doubts_recheck(g, address);
    if (is_new || is_back)
        check_on_arrival(g, address, &noticed);
    if (is_gone && address_reuse_on_departure(address, &noticed.record, (int64_t)g->now.mono_ms))
        search_soon(g);
}

static void successors_search(struct gossip *g)
{
    struct checked_address *address;
    struct checked_peer it;
    g->checker->search_ms = UINT64_MAX;
    for (size_t i = 0; i < g->registry->log_count; i++) {
        for (size_t at = 0; at < g->registry->logs[i]->slot_count; at++) {
            const struct entry *entry = slot_entry(g->registry->logs[i], at);
            if (entry != NULL && entry->is_shown && checked_read(entry->blob, &it) &&
                (address = address_reuse_find(&g->checker->reuse, &it.health.at)) != NULL)
                check_on_arrival(g, address, &it);
        }
    }
}

static size_t scheduled_queue(const struct scheduled_check *scheduled)
{
    const struct check *check = &scheduled->check;
    if (check->role < ROLE_TAKING_OVER)
        return scheduled->entry.lane == LANE_HUNG ? QUEUE_RETRIES : QUEUE_OWN;
    bool is_first = check->failed_trials == 0 && scheduled->entry.lane != LANE_HUNG;
    return is_first || check->successes > 0 ? QUEUE_FIRST_TRIALS : QUEUE_RETRIES;
}

/* A peer that was silent before its node went has had its second opinions already. */
static enum check_lane first_trial_lane(enum check_role role, const struct health *health)
{
    if (health_state_of(health->sight) == HEALTH_HEALTHY)
        return LANE_RESPONSIVE;
    return role == ROLE_TAKING_OVER && health->sight == SEEN_SILENT ? LANE_HUNG : LANE_NEW;
}

static void scheduled_on_timer(struct gossip *g, struct scheduled_check *scheduled)
{
    struct checked_peer it;
    scheduled = scheduled_update(g, scheduled_id(scheduled), &it);
    if (scheduled == NULL || timer_is_set(&scheduled->timer))
        return;
    struct check *check = &scheduled->check;
    /* A check that is overdue only has to renew its lease, and there may be very many of them. */
    uint64_t wait_ms = scheduled->entry.is_waiting
                           ? it.record.peer.ttl_s * UINT64_C(1000) / RENEW_DIVISOR
                           : OVERDUE_MS;
    scheduled_wait(g, scheduled, g->sync->is_first_done ? wait_ms : RUN_AGAIN_MS);
    if (scheduled->entry.is_waiting || scheduled->entry.has_place) {
        scheduled_set_overdue(g, scheduled, true);
        check_on_delay(g, check, &it);
    }
    if (scheduled->entry.has_place && scheduled->is_hurried) {
        scheduled_abort(g, scheduled);
        scheduled->entry.lane = LANE_HUNG;
        check->failed_trials += check->role >= ROLE_TAKING_OVER;
    }
    if (check->role >= ROLE_TAKING_OVER && check->failed_trials == 0)
        scheduled->entry.lane = first_trial_lane(check->role, &it.health);
    struct check_schedule *queue = &g->checker->queues[scheduled_queue(scheduled)];
    if (!g->sync->is_first_done || (scheduled->entry.is_waiting && queue == scheduled->queue))
        return;
    if (scheduled->queue != NULL)
        check_schedule_remove(scheduled->queue, &scheduled->entry);
    scheduled->queue = queue;
    check_schedule_add(queue, &scheduled->entry, &it.health.at);
    check_schedule_wait(queue, &scheduled->entry);
}

/* A first trial cannot wait until it is overdue, because its peer gets no traffic meanwhile. */
static bool scheduled_is_in_backlog(const struct scheduled_check *scheduled)
{
    const struct check_schedule *queue = scheduled->queue;
    if (scheduled->check.role < ROLE_TAKING_OVER)
        return scheduled->is_overdue && scheduled_queue(scheduled) == QUEUE_OWN;
    return scheduled->check.failed_trials == 0 &&
           queue->waiting_count + queue->taken > queue->places / 2;
}

static void scheduled_start(struct gossip *g, struct scheduled_check *scheduled)
{
    struct checked_peer it;
    (void)checked_read(scheduled->record, &it);
    bool is_trial = scheduled->check.role >= ROLE_TAKING_OVER;
    uint32_t timeout_ms = health_check_timeout_ms(&it.health);
    uint32_t trial_ms = FIRST_CONNECT_MS + 3 * (g->health->answer_us / 1000);
    bool is_in_backlog = scheduled_is_in_backlog(scheduled);
    if (is_trial && is_in_backlog && trial_ms < g->config.trial_places / SILENT_TRIALS_A_MS)
        trial_ms = g->config.trial_places / SILENT_TRIALS_A_MS;
    if (scheduled->check.failed_trials > 0 || trial_ms > TRIAL_CONNECT_MS)
        trial_ms = TRIAL_CONNECT_MS;
    uint32_t hurried_ms = (is_trial ? 2 : 1) * trial_ms + 2 * scheduled->took_ms;
    scheduled->is_hurried = is_in_backlog && hurried_ms < timeout_ms;
    scheduled->run = ++g->checker->runs;
    scheduled->check.started_ms = (int64_t)g->now.mono_ms;
    scheduled_wait(g, scheduled, scheduled->is_hurried ? hurried_ms : timeout_ms + OVERDUE_MS);
    event_push(g, (struct gossip_event){.kind = GOSSIP_EVENT_CHECK,
                                        .check = {blob_retain(scheduled->record), scheduled->run,
                                                  is_trial ? trial_ms : timeout_ms, is_trial}});
}

void checker_on_timer(struct gossip *g)
{
    struct checker *checker = g->checker;
    uint64_t now_ms = g->now.mono_ms;
    struct timer *timer;
    if (checker->search_ms <= now_ms)
        successors_search(g);
    for (int i = 0; i < DUE_A_TICK && (timer = timers_pop(&checker->timers, now_ms)) != NULL; i++)
        scheduled_on_timer(g, TIMER_OWNER(timer, struct scheduled_check, timer));
    for (size_t i = 0; i < CHECK_QUEUES; i++) {
        struct check_entry *entry = NULL;
        uint64_t again_ms = UINT64_MAX;
        for (int count = 0; count < STARTS_A_TICK; count++) {
            if ((entry = check_schedule_next(&checker->queues[i], now_ms, &again_ms)) == NULL)
                break;
            scheduled_start(g, (struct scheduled_check *)entry);
        }
        checker_wake_at(g, entry != NULL ? now_ms + 1 : again_ms);
    }
    checker_wake_at(g, checker->search_ms);
    uint64_t next_ms = timers_next_ms(&checker->timers);
    checker_wake_at(g, next_ms > now_ms ? next_ms : now_ms + 1);
}

void checker_on_result(struct gossip *g, const struct gossip_check_result *run)
{
    struct checked_peer it;
    struct scheduled_check *scheduled =
        g->checker != NULL && !g->is_stopped ? scheduled_update(g, run->peer_id, &it) : NULL;
    if (scheduled == NULL || scheduled->run != run->number || scheduled->entry.is_waiting)
        return;
    if (!scheduled->entry.has_place) { /* the connection that this run has left open is closed */
        scheduled_wait(g, scheduled, AFTER_CLOSE_MS);
        return;
    }
    check_schedule_done(scheduled->queue, &scheduled->entry);
    checker_wake_at(g, g->now.mono_ms);
    bool was_frozen = run->result == SEEN_SILENT && !scheduled->is_overdue &&
                      (int64_t)g->health->stall_ended_ms > scheduled->check.started_ms;
    bool has_run =
        !was_frozen && (run->result != SEEN_NOTHING || scheduled->check.role >= ROLE_TAKING_OVER);
    scheduled_set_overdue(g, scheduled, !has_run);
    if (was_frozen && !run->has_connected)
        check_interrupt(g, &scheduled->check, scheduled->check.started_ms);
    scheduled->entry.lane = run->result == SEEN_SILENT ? LANE_HUNG : LANE_RESPONSIVE;
    if (run->result != SEEN_SILENT)
        scheduled->took_ms = (uint32_t)((int64_t)g->now.mono_ms - scheduled->check.started_ms);
    bool is_busy = scheduled->queue->waiting_count > scheduled->queue->places;
    scheduled_wait(g, scheduled,
                   has_run ? check_on_result(g, &scheduled->check, &it, run, is_busy)
                           : RUN_AGAIN_MS);
    (void)scheduled_update(g, run->peer_id, &it);
}

bool checker_is_overdue(const struct gossip *g, const struct peer *peer)
{
    const struct scheduled_check *scheduled =
        scheduled_find(g, entry_peer_id(peer_winner(g, peer)));

    return scheduled != NULL && scheduled->check.role == ROLE_CHECKING &&
           scheduled->check.may_renew &&
           (scheduled->is_overdue || scheduled->check.failures == 0 ||
            g->now.mono_ms + OVERDUE_MS < scheduled->check.expires_ms);
}

bool checker_is_rejected(const struct gossip *g, struct span peer_id)
{
    const struct scheduled_check *scheduled = scheduled_find(g, peer_id);
    return scheduled != NULL && scheduled->check.is_rejected;
}

void checker_free(struct gossip *g)
{
    struct checker *checker = g->checker;
    if (checker == NULL)
        return;
    for (size_t i = 0; i < checker->by_id.capacity; i++)
        while (checker->by_id.slots[i].item != NULL)
            scheduled_free(g, checker->by_id.slots[i].item);
    for (size_t i = 0; i < CHECK_QUEUES; i++)
        check_schedule_free(&checker->queues[i]);
    timer_cancel(&g->timers, &checker->timer);
    timers_free(&checker->timers);
    table_free(&checker->by_id);
    table_free(&checker->reuse.addresses);
    mem_free(checker);
    g->checker = NULL;
}

// SPDX-License-Identifier: Apache-2.0
/* pull.c - pulls missing operations of a log, and decides when, from whom and how many at a time
 *
 *     puller                                          server
 *       | PULL after=applied, window ------------------> |
 *       | <------------------------- RANGE (after, v1]   |  as many packets as fit the window
 *       | <------------------------- RANGE (v1, v2] ...  |
 *       | PULL after=v2, window -----------------------> |  until the server has no more
 *
 * The first PULL goes to the member that had a newer version or, if a lot is missing, to the home
 * node. If it gets lost, the same member is asked again, then the last member that had a newer
 * version, then the home, and then random members. */
#include "gossip/records/pull.h"

#include <assert.h>

#include "base/mem.h"
#include "gossip/core/core.h"
#include "gossip/membership/link.h"
#include "gossip/membership/members.h"
#include "gossip/membership/outbox.h"
#include "gossip/records/check.h"
#include "gossip/records/deletes.h"
#include "gossip/records/entries.h"
#include "gossip/records/log_state.h"
#include "gossip/records/registry.h"
#include "gossip/records/reorder.h"
#include "gossip/records/repair.h"
#include "gossip/records/sync.h"
#include "gossip/stream/stream.h"

#define TIMEOUT_MIN_MS 10
/* Minimum timeout of a bulk pull. The server sends its ranges with a low priority, so they may be
 * delayed. */
#define TIMEOUT_BULK_MIN_MS   100
#define TIMEOUT_WITHIN_MS     30 /* longest delay between two packets of the same answer */
#define TIMEOUT_MAX_MS        5000
#define BACKOFF_MAX_DOUBLINGS 4
#define ELSEWHERE_MS          5
#define JITTER_PERCENT        20
#define ATTEMPTS_MAX          10
#define HOME_ATTEMPTS         4 /* retries before a bulk pull gives up on the home node */
#define HELD_MS               10
#define CROWDED_MS            5
/* Assumed size of an operation. Used to estimate how much is missing. */
#define VERSION_BYTES 300
/* Number of waiting logs to consider when choosing the next one to pull, which is the one missing
 * the most operations. */
#define WANTED_SCAN_MAX 64

void pull_init(struct gossip *g)
{
    g->puller->next_request = prng_next(&g->prng) >> 16;
    TAILQ_INIT(&g->puller->wanted);
}

static void pull_forget(struct gossip *g, struct pull *pull)
{
    struct puller *puller = g->puller;
    size_t i = 0;
    while (i < puller->pull_count && puller->pulls[i] != pull)
        i++;
    assert(i < puller->pull_count && pull->log->pull == pull);
    puller->pulls[i] = puller->pulls[--puller->pull_count];
    puller->bulk_count -= pull->kind != PULL_GAP;
    pull->log->pull = NULL;
    timer_cancel(&g->timers, &pull->timer);
    mem_free(pull->manifest);
    mem_free(pull);
}

void pull_free(struct gossip *g)
{
    while (g->puller->pull_count > 0)
        pull_forget(g, g->puller->pulls[0]);
    timer_cancel(&g->timers, &g->puller->announce_timer);
    mem_free(g->puller->serving);
    g->puller->serving = NULL;
}

struct pull *pull_find(const struct gossip *g, uint64_t request)
{
    for (size_t i = 0; i < g->puller->pull_count; i++)
        if (g->puller->pulls[i]->request == request)
            return g->puller->pulls[i];
    return NULL;
}

bool pull_is_held(const struct gossip *g)
{
    return g->puller->is_held || g->events.count > EVENTS_MAX / 2;
}

static uint64_t bytes_to(const struct log *log, uint64_t target)
{
    uint64_t versions = target > log->applied ? target - log->applied : 0;
    /* Cap the number of missing versions, so that the multiplication can't overflow. No log can
     * really be this far behind. */
    return (versions > RECORDS_MAX ? RECORDS_MAX : versions) *
           (VERSION_BYTES + log->large_bytes / (log->live_count + 1));
}

static uint64_t backlog_bytes(const struct log *log)
{
    return bytes_to(log, log_target(log));
}

static enum pull_kind backlog_kind(const struct log *log)
{
    return backlog_bytes(log) > BULK_FROM_BYTES ? PULL_BULK : PULL_GAP;
}

/* --- Logs that are waiting to be pulled --- */

static void wanted_add(struct puller *puller, struct log *log)
{
    if (!log->wanted.is_waiting)
        TAILQ_INSERT_TAIL(&puller->wanted, log, wanted.next);
    log->wanted.is_waiting = true;
}

static void wanted_remove(struct puller *puller, struct log *log)
{
    if (log->wanted.is_waiting)
        TAILQ_REMOVE(&puller->wanted, log, wanted.next);
    log->wanted.is_waiting = false;
}

void pull_enqueue_repair(struct gossip *g, struct log *log)
{
    wanted_add(g->puller, log);
}

static bool pull_may_start(const struct gossip *g, const struct log *log)
{
    const struct puller *puller = g->puller;
    return puller->pull_count < g->config.pulls_max &&
           (backlog_kind(log) == PULL_GAP ||
            (puller->bulk_count < PULLS_IN_MAX && !pull_is_held(g)));
}

struct pull *pull_new(struct gossip *g, struct log *log, struct member *from)
{
    struct puller *puller = g->puller;
    assert(log->pull == NULL && puller->pull_count < PULLS_MAX);
    struct pull *pull = mem_alloc(sizeof *pull);
    const struct link *link = from != NULL ? from->link : NULL;
    pull->log = log;
    pull->from = from != NULL ? from->life->tag : 0;
    pull->request = ++puller->next_request;
    pull->rtt_us = link != NULL ? link->rtt_us : 0;
    pull->kind = backlog_kind(log);
    pull->hole = PULL_NO_HOLE;
    puller->bulk_count += pull->kind != PULL_GAP;
    /* Estimate how much is missing before the first buffered batch or, if there is none, before the
     * end of the log. */
    uint64_t bytes =
        bytes_to(log, log->reorder_buffer != NULL ? log->reorder_buffer->v0 : log_target(log));
    pull->window_bytes = pull->kind != PULL_GAP       ? BULK_WINDOW_BYTES
                         : bytes > SMALL_WINDOW_BYTES ? SMALL_WINDOW_BYTES
                         : bytes < PACKET_MAX_BYTES   ? PACKET_MAX_BYTES
                                                      : bytes;
    puller->pulls[puller->pull_count++] = pull;
    wanted_remove(puller, log); /* a repair may start while the log is still queued for a pull */
    log->pull = pull;
    return pull;
}

static void pull_wait(struct gossip *g, struct pull *pull, uint64_t ms)
{
    pull->phase = PULL_WAITING;
    pull->paused_at = pull->log->applied;
    timer_set(&g->timers, &pull->timer, TIMER_PULL, g->now.mono_ms + ms);
}

void pull_pause(struct gossip *g, struct pull *pull)
{
    uint32_t doublings =
        pull->attempts < BACKOFF_MAX_DOUBLINGS ? pull->attempts : BACKOFF_MAX_DOUBLINGS;
    pull_wait(g, pull, 2 * link_typical_ms(g, 0) + ((uint64_t)GAP_DELAY_MS << doublings));
}

/* Returns the member to ask first. For a bulk pull, this is the home node if it is live, because
 * only the home can sign manifests (manifest.h). This also spreads the load over many homes when
 * many nodes join. */
static struct member *source_first(struct gossip *g, const struct log *log)
{
    bool is_home_there = member_is_live(g, log->member) && !log_is_ended(log);
    return backlog_kind(log) == PULL_BULK && is_home_there ? log->member
                                                           : members_find(g, log->wanted.from);
}

/* Starts pulling a log. If later batches have already arrived, first pauses briefly, because the
 * missing ones may just be late. */
static void pull_start(struct gossip *g, struct log *log)
{
    struct pull *pull = pull_new(g, log, source_first(g, log));
    if (log->reorder_count > 0 && pull->kind == PULL_GAP)
        pull_pause(g, pull);
    else
        pull_ask(g, pull);
}

/* Returns the log to pull next, or NULL if none may start. Removes those that need nothing. */
static struct log *wanted_choose(struct gossip *g)
{
    struct log *best = NULL, *log = TAILQ_FIRST(&g->puller->wanted), *next;
    for (int seen = 0; seen < WANTED_SCAN_MAX && log != NULL; log = next) {
        next = TAILQ_NEXT(log, wanted.next);
        if (log->pull != NULL || (backlog_bytes(log) == 0 && log->state != LOG_DIVERGED)) {
            wanted_remove(g->puller, log);
            continue;
        }
        seen++;
        if (pull_may_start(g, log) && (best == NULL || backlog_bytes(log) > backlog_bytes(best)))
            best = log;
    }
    return best;
}

void pull_next(struct gossip *g)
{
    struct log *log;
    while (g->puller->pull_count < g->config.pulls_max && (log = wanted_choose(g)) != NULL) {
        wanted_remove(g->puller, log);
        if (backlog_bytes(log) > 0)
            pull_start(g, log);
        else
            repair_check(g, log);
    }
}

void pull_enqueue(struct gossip *g, struct log *log, struct member *from, uint64_t version)
{
    if (log == g->registry->own || log->state == LOG_EQUIVOCATING || version <= log->applied)
        return;
    if (version >= log->wanted.version) {
        log->wanted.version = version;
        log->wanted.from = from->life->tag;
    }
    if (log->pull == NULL)
        wanted_add(g->puller, log);
    log_state_check(g, log); /* ignore the result: a log that is behind needs no repair */
}

/* After an incomplete reset (copy of the whole log), drops the records above `applied`. Deletes are
 * kept, because otherwise peers that no longer exist could reappear. */
static void drop_unproved(struct gossip *g, struct log *log)
{
    for (size_t i = entries_after(log, log->applied); i < log->slot_count; i++) {
        struct entry *entry = slot_entry(log, i);
        if (entry != NULL && !entry->is_delete)
            deletes_drop_record(g, entry, PEER_DOWN_SWEPT);
    }
}

void pull_gap(struct gossip *g, struct log *log, struct member *from, uint64_t version)
{
    if (from == NULL || version <= log->applied)
        return;
    pull_enqueue(g, log, from, version);
    struct pull *pull = log->pull;
    if (pull != NULL && repair_yields(pull)) {
        /* The current pull is a repair. Interrupt it, because the missing operations are more
         * urgent. */
        pull_forget(g, pull);
        wanted_add(g->puller, log);
    } else if (pull != NULL && pull->phase == PULL_WAITING && pull->attempts > 0 &&
               pull->kind == PULL_GAP) {
        pull->from = from->life->tag;
        pull_ask(g, pull);
    }
    if (log->wanted.is_waiting && pull_may_start(g, log)) {
        wanted_remove(g->puller, log);
        pull_start(g, log);
    }
}

/* --- Pulls in progress --- */

static uint32_t timeout_ms(struct gossip *g, const struct pull *pull)
{
    const struct member *from = members_find(g, pull->from);
    uint64_t ms = TIMEOUT_MIN_MS;
    if (from != NULL)
        ms = link_answer_ms(g, from, TIMEOUT_MIN_MS);
    if (pull->kind != PULL_GAP && pull->hole == PULL_NO_HOLE) {
        bool is_short = pull->window_got > 0 || pull->is_lossy;
        uint64_t least_ms = is_short ? TIMEOUT_WITHIN_MS : TIMEOUT_BULK_MIN_MS;
        ms = ms * 4 < least_ms ? least_ms : ms * 4;
    }
    uint32_t doublings = pull->attempts;
    if (pull->is_lossy && doublings > 0)
        doublings--; /* don't slow down after the first loss, which is normal on this link */
    ms <<= doublings < BACKOFF_MAX_DOUBLINGS ? doublings : BACKOFF_MAX_DOUBLINGS;
    return (uint32_t)prng_jitter(&g->prng, ms < TIMEOUT_MAX_MS ? ms : TIMEOUT_MAX_MS,
                                 JITTER_PERCENT);
}

void pull_rearm(struct gossip *g, struct pull *pull)
{
    if (pull->phase == PULL_ASKED)
        timer_set(&g->timers, &pull->timer, TIMER_PULL, g->now.mono_ms + timeout_ms(g, pull));
}

static void pull_send(struct gossip *g, const struct pull *pull, struct member *to, uint64_t after,
                      uint64_t window_bytes)
{
    struct wire_message message = {
        .type = WIRE_PULL,
        .pull = {.request = pull->request,
                 .home = pull->log->home,
                 .epoch = pull->log->epoch,
                 .after = after,
                 .window_bytes = window_bytes,
                 .is_reset = pull->kind == PULL_RESET},
    };
    outbox_send(g, to, PRIORITY_SET, &message);
}

void pull_ask(struct gossip *g, struct pull *pull)
{
    struct member *from = members_find(g, pull->from);
    bool is_held = pull_is_held(g);
    if (pull->kind != PULL_GAP && (is_held || check_is_crowded(g->checks))) {
        pull_wait(g, pull, is_held ? HELD_MS : CROWDED_MS);
        return;
    }
    /* A small window gets no manifests, so a busy node would have to verify every record. */
    if (pull->manifest != NULL && pull->window_bytes <= SMALL_WINDOW_BYTES)
        pull->window_bytes = 2 * SMALL_WINDOW_BYTES;
    g->stats.pulls += !pull->has_asked;
    pull->has_asked = true;
    pull->phase = PULL_ASKED;
    pull->window_got = 0;
    pull->hole = PULL_NO_HOLE;
    pull->is_end_checking = false;
    if (from != NULL && from != g->members->self)
        pull_send(g, pull, from, pull_here(pull), pull->window_bytes);
    pull_rearm(g, pull);
}

void pull_ask_for_hole(struct gossip *g, struct pull *pull, struct member *from, uint64_t after)
{
    if (pull->hole == after)
        return;
    pull->hole = after;
    pull->is_lossy = true;
    pull_send(g, pull, from, pull->hole, 1);
}

void pull_end(struct gossip *g, struct pull *pull)
{
    struct log *log = pull->log;
    pull_forget(g, pull);
    if (log_state_check(g, log))
        pull_enqueue_repair(g, log); /* at the back, or a failing repair would keep its slot */
    sync_check_first(g);
    pull_next(g);
}

/* Ends a pull after too many failures. The missing version may never have existed, so forget it, or
 * the log would stay "behind" forever. If it does exist, it will be announced again. A version that
 * is proven by a signature (log->seen) is not forgotten. */
void pull_give_up(struct gossip *g, struct pull *pull)
{
    pull->log->wanted.version = pull->log->holes_until = pull->log->deletes.inherited_version = 0;
    if (pull->kind == PULL_RESET)
        drop_unproved(g, pull->log);
    pull_end(g, pull);
}

static struct member *live_or_null(struct gossip *g, uint64_t tag)
{
    struct member *member = members_find(g, tag);
    return member != NULL && member_is_live(g, member) ? member : NULL;
}

/* Returns the member to ask after a failed request. If the first failure was a lost packet, this is
 * the same member again. A source of manifests gets more attempts, because its ranges cost far less
 * to verify, and may only be waiting in our own socket. */
static struct member *source_next(struct gossip *g, const struct pull *pull, bool is_lost)
{
    struct member *same = live_or_null(g, pull->from);
    struct member *shown = live_or_null(g, pull->log->wanted.from);
    struct member *home = live_or_null(g, pull->log->home);
    struct member *random = NULL;
    members_pick(g, &random, 1, pull->from);
    uint32_t same_attempts = pull->manifest != NULL && same == home ? HOME_ATTEMPTS : 1;
    if (pull->attempts <= same_attempts && is_lost && same != NULL)
        return same;
    if (pull->attempts <= 2 && shown != NULL && shown != same)
        return shown;
    if (pull->attempts <= 4 && home != NULL && home != same)
        return home;
    return random != NULL ? random : same;
}

static void pull_switch_to(struct pull *pull, const struct member *next)
{
    if (next == NULL || next->life->tag == pull->from)
        return;
    /* Pages of a reset (copy of the whole log) must all come from the same server, so start again
     * from the beginning. */
    pull->from = next->life->tag;
    pull->reset_after = 0;
    if (pull->kind == PULL_RESET)
        pull->reach = 0;
}

void pull_try_another(struct gossip *g, struct pull *pull)
{
    if (++pull->attempts > ATTEMPTS_MAX) {
        pull_give_up(g, pull);
        return;
    }
    uint32_t doublings =
        pull->attempts < BACKOFF_MAX_DOUBLINGS ? pull->attempts - 1 : BACKOFF_MAX_DOUBLINGS;
    pull_switch_to(pull, source_next(g, pull, false));
    pull_wait(g, pull, prng_jitter(&g->prng, (uint64_t)ELSEWHERE_MS << doublings, 50));
}

static void pull_on_lost(struct gossip *g, struct pull *pull)
{
    if (++pull->attempts > ATTEMPTS_MAX) {
        pull_give_up(g, pull);
        return;
    }
    pull->is_lossy = true;
    struct member *from = live_or_null(g, pull->from);
    if (pull->hole != PULL_NO_HOLE && pull->kind != PULL_RESET && pull->attempts == 1 &&
        from != NULL) {
        pull_send(g, pull, from, pull->hole, 1);
        pull_rearm(g, pull);
        return;
    }
    if (pull->kind != PULL_GAP && pull->window_bytes > BULK_WINDOW_MIN_BYTES)
        pull->window_bytes /= 2;
    pull_switch_to(pull, source_next(g, pull, true));
    pull_ask(g, pull);
}

/* Turns a pull of a few operations into a bulk pull if so much is missing that it can't be arriving
 * through the broadcast tree. */
static void grow_to_bulk(struct gossip *g, struct pull *pull)
{
    struct member *from = source_first(g, pull->log);
    if (pull->kind != PULL_GAP || backlog_kind(pull->log) == PULL_GAP ||
        g->puller->bulk_count >= PULLS_IN_MAX)
        return;
    pull->kind = PULL_BULK;
    pull->window_bytes = BULK_WINDOW_BYTES;
    g->puller->bulk_count++;
    if (from != NULL)
        pull->from = from->life->tag;
}

void pull_on_timer(struct gossip *g, struct pull *pull)
{
    if (pull->phase == PULL_WAITING)
        grow_to_bulk(g, pull);
    if (pull->phase == PULL_REPAIR_WAITING)
        pull_end(g, pull); /* starts a repair if the log still needs one */
    else if (pull->kind != PULL_RESET && pull->log->applied >= log_target(pull->log))
        pull_end(g, pull);
    else if (pull->phase == PULL_WAITING && pull->log->applied > pull->paused_at &&
             pull->kind == PULL_GAP)
        pull_pause(g, pull); /* missing operations are still arriving through the broadcast tree */
    else if (pull->phase == PULL_WAITING)
        pull_ask(g, pull);
    else if ((pull->is_end_checking && pull->checking > 0) || stream_is_arriving(g, pull->from))
        pull_rearm(g, pull); /* nothing is lost, but ranges are still being verified or streamed */
    else
        pull_on_lost(g, pull);
}

void pull_reset_from(struct gossip *g, struct pull *pull, uint64_t from)
{
    pull->from = from;
    g->puller->bulk_count += pull->kind == PULL_GAP;
    pull->kind = PULL_RESET;
    pull->is_known = pull->log->held_count > 0;
    pull->reset_after = 0;
    pull->reach = 0;
}

void pull_log_gone(struct gossip *g, struct log *log)
{
    wanted_remove(g->puller, log);
    if (log->pull == NULL)
        return;
    pull_forget(g, log->pull);
    pull_next(g);
}

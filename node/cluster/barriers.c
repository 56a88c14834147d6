// SPDX-License-Identifier: Apache-2.0
/* barriers.c - tells the gossip core when the writes before a GOSSIP_EVENT_BARRIER are saved
 *
 * A barrier that needs no disk is complete at once, because each thread applies its queued events
 * before it reads the next request. */
#include "node/cluster/barriers.h"

#include "base/mem.h"
#include "node/cluster/driver.h"
#include "node/cluster/limits.h"
#include "node/system/clock.h"
#include "node/system/counters.h"
#include "node/system/log.h"

/* The disk is reported as slow if the previous probe is this old, and still incomplete. */
#define DISK_SLOW_MS 750

static struct held_barrier barrier_begin(struct barriers *barriers, struct gossip_barrier barrier)
{
    return (struct held_barrier){
        .barrier = barrier,
        .store_mark = barrier.saves_records ? store_hurry(barriers->store, barrier.must_sync) : 0,
        .deletions_mark = barrier.saves_deletions ? statement_file_hurry(barriers->deletions) : 0,
        .orphans_mark = barrier.saves_copies ? statement_file_hurry(barriers->orphans) : 0,
        .began_ms = clock_mono_ms()};
}

static enum save_state barrier_state(const struct barriers *barriers,
                                     const struct held_barrier *held)
{
    enum save_state records =
        store_state(barriers->store, held->store_mark, held->barrier.must_sync);
    enum save_state deletions = statement_file_state(barriers->deletions, held->deletions_mark);
    enum save_state orphans = statement_file_state(barriers->orphans, held->orphans_mark);
    enum save_state worst = records > deletions ? records : deletions;

    return orphans > worst ? orphans : worst;
}

static void release_due(struct barriers *barriers)
{
    struct gossip_time now = driver_now();

    for (struct held_barrier *held = TAILQ_FIRST(&barriers->held), *next; held != NULL;
         held = next) {
        enum save_state state = barrier_state(barriers, held);

        next = TAILQ_NEXT(held, next);
        if (state == SAVE_PENDING && now.mono_ms < held->began_ms + DISK_TIMEOUT_MS)
            continue;
        barriers->is_stuck = state == SAVE_PENDING;
        TAILQ_REMOVE(&barriers->held, held, next);
        gossip_barrier_done(barriers->gossip, now, &held->barrier, state == SAVE_DONE);
        mem_free(held);
    }
    barriers->on_done(barriers->context);
}

static void on_disk_progress(void *context)
{
    struct barriers *barriers = context;

    barriers->is_stuck = false;
    release_due(barriers);
}

static void on_timeout(void *context)
{
    struct barriers *barriers = context;

    release_due(barriers);
    if (!TAILQ_EMPTY(&barriers->held))
        loop_timer_start(&barriers->timeout, DISK_TIMEOUT_MS / 4);
}

void barriers_init(struct barriers *barriers, struct loop *loop, struct gossip *gossip,
                   void (*on_done)(void *), void *context)
{
    *barriers = (struct barriers){.gossip = gossip, .on_done = on_done, .context = context};
    TAILQ_INIT(&barriers->held);
    loop_wake_init(&barriers->progress, loop, on_disk_progress, barriers);
    loop_timer_init(&barriers->timeout, loop, on_timeout, barriers);
}

void barriers_use(struct barriers *barriers, struct store *store, struct statement_file *deletions,
                  struct statement_file *orphans)
{
    barriers->store = store;
    barriers->deletions = deletions;
    barriers->orphans = orphans;
    store_report_to(store, &barriers->progress);
    statement_file_report_to(deletions, &barriers->progress);
    statement_file_report_to(orphans, &barriers->progress);
}

void barriers_probe(struct barriers *barriers)
{
    uint64_t now_ms = clock_mono_ms(), waited_ms = now_ms - barriers->probe.began_ms;

    if (barriers->store == NULL || waited_ms < DISK_SLOW_MS)
        return;
    if (store_is_failing(barriers->store)) { /* the store reports that, and its end, by itself */
        barriers->probe.began_ms = now_ms;
        return;
    }
    enum save_state state = barrier_state(barriers, &barriers->probe);
    bool was_slow = now_ms < barriers->slow_until_ms;
    if (state == SAVE_PENDING && store_health(barriers->store) == SAVE_FAILED)
        return; /* a failed write is being retried */
    store_set_health(barriers->store, state == SAVE_DONE && was_slow ? SAVE_PENDING : state);
    if (state != SAVE_PENDING) {
        struct gossip_barrier all = {.saves_records = !store_is_clean(barriers->store),
                                     .saves_copies = true,
                                     .saves_deletions = true,
                                     .must_sync = true};
        barriers->probe = barrier_begin(barriers, all);
        return;
    }
    counter_add(store_dropped, 1);
    barriers->slow_until_ms = now_ms + DISK_WELL_MS;
    if (!was_slow)
        log_say(LOG_LEVEL_WARNING, "store.slow",
                "the disk of the data directory is slow, which delays writes at this node",
                log_number("ms", waited_ms));
}

void barriers_free(struct barriers *barriers)
{
    if (barriers->store != NULL)
        store_report_to(barriers->store, NULL);
    for (struct held_barrier *held = TAILQ_FIRST(&barriers->held), *next; held != NULL;
         held = next) {
        next = TAILQ_NEXT(held, next);
        mem_free(held);
    }
    loop_wake_stop(&barriers->progress);
    loop_timer_stop(&barriers->timeout);
}

void barriers_add(struct barriers *barriers, const struct gossip_barrier *barrier)
{
    if (barriers->store == NULL) {
        /* Our own clients expect no disk, but another node must not rely on our copy. */
        gossip_barrier_done(barriers->gossip, driver_now(), barrier,
                            barrier->node == 0 || !barrier->saves_copies);
        return;
    }
    struct held_barrier held = barrier_begin(barriers, *barrier);
    enum save_state state = barrier_state(barriers, &held);
    if (state != SAVE_PENDING || barriers->is_stuck) {
        gossip_barrier_done(barriers->gossip, driver_now(), barrier, state == SAVE_DONE);
        return;
    }
    struct held_barrier *copy = mem_alloc(sizeof *copy);
    *copy = held;
    TAILQ_INSERT_TAIL(&barriers->held, copy, next);
    if (!loop_timer_is_running(&barriers->timeout))
        loop_timer_start(&barriers->timeout, DISK_TIMEOUT_MS / 4);
}

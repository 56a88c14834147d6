// SPDX-License-Identifier: Apache-2.0
/* barriers.c - tells the gossip core when the writes before a GOSSIP_EVENT_BARRIER are saved
 *
 * A barrier that needs no disk is complete at once, because each thread applies its queued events
 * before it reads the next request. */
#include "node/cluster/barriers.h"

#include "base/mem.h"
#include "node/cluster/driver.h"
#include "node/system/clock.h"

/* A disk that takes longer than this counts as failing, so that clients get an error in time. */
#define DISK_TIMEOUT_MS 2000

struct held_barrier {
    TAILQ_ENTRY(held_barrier) next;
    struct gossip_barrier barrier;
    uint64_t store_mark, deletions_mark; /* 0 if the barrier does not wait for that file */
    uint64_t until_ms;
};

static enum save_state barrier_state(const struct barriers *barriers,
                                     const struct held_barrier *held)
{
    enum save_state records =
        store_state(barriers->store, held->store_mark, held->barrier.must_sync);
    enum save_state deletions = statement_file_state(barriers->deletions, held->deletions_mark);

    return records > deletions ? records : deletions;
}

static void release_due(struct barriers *barriers)
{
    struct gossip_time now = driver_now();

    for (struct held_barrier *held = TAILQ_FIRST(&barriers->held), *next; held != NULL;
         held = next) {
        enum save_state state = barrier_state(barriers, held);

        next = TAILQ_NEXT(held, next);
        if (state == SAVE_PENDING && now.mono_ms < held->until_ms)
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

void barriers_use(struct barriers *barriers, struct store *store, struct statement_file *deletions)
{
    barriers->store = store;
    barriers->deletions = deletions;
    store_report_to(store, &barriers->progress);
    statement_file_report_to(deletions, &barriers->progress);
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
    struct held_barrier held = {.barrier = *barrier, .until_ms = clock_mono_ms() + DISK_TIMEOUT_MS};
    enum save_state state = SAVE_DONE;

    if (barriers->store != NULL) {
        if (barrier->saves_records)
            held.store_mark = store_hurry(barriers->store, barrier->must_sync);
        if (barrier->saves_deletions)
            held.deletions_mark = statement_file_hurry(barriers->deletions);
        state = barrier_state(barriers, &held);
    }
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

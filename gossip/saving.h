// SPDX-License-Identifier: Apache-2.0
/* saving.h - decides what a host saves to which file, in which order, and when it counts as saved
 *
 * The daemon and the simulator only carry out the changes, and report how far each file has got. */
#pragma once

#include <sys/queue.h>

#include "base/table.h"
#include "gossip/core/config.h"
#include "gossip/core/event.h"

/* A host writes and syncs a change within this time, or at once if a barrier waits for its file. */
#define SAVE_DELAY_MS 100
/* A lazy change is written as soon as any other, but a power cut can lose it for this long. */
#define SAVE_LAZY_MS 60000

/* As the time of a record in SAVE_ORPHANS: ends the peer's copies from this and all earlier runs.
 */
#define SAVE_REPLACED_COPY 3

enum save_file { SAVE_SNAPSHOT, SAVE_ORPHANS, SAVE_DELETIONS, SAVE_FILES };

/* Whether changes have reached a file. A higher value is worse. */
enum save_state { SAVE_DONE = 0, SAVE_PENDING, SAVE_FAILED };

struct save_change {
    enum save_kind {
        SAVE_NOTHING = 0,
        /* A lease whose last heartbeat was at `wall_ms`. If its seq is unchanged, the record was
         * only signed again, and the saved heartbeat stays. */
        SAVE_LEASE,
        SAVE_RENEWAL,    /* the same, but the heartbeat is always replaced */
        SAVE_STATEMENT,  /* a copy or deletion, needed until `wall_ms`, or if that is 0, its end */
        SAVE_END,        /* removes the statement's peer from the file */
        SAVE_MEMBER,     /* an ALIVE statement */
        SAVE_MEMBER_END, /* removes the member whose tag is `number` */
        SAVE_EPOCH,      /* our epoch is now `number` */
        /* The files are up to date at `wall_ms`, and the live copies take `number` bytes. Unless
         * this is lazy, it syncs all files. */
        SAVE_CHECKPOINT,
    } kind;
    enum save_file file;
    struct blob *statement;
    uint64_t wall_ms, number;
    bool is_lazy; /* not worth a sync of its own */
    /* For a checkpoint: whether the copies of earlier runs are obsolete, and how far the system
     * clock has been set. The saved heartbeats must move with it. */
    bool is_converged;
    int64_t clock_set_ms;
};

/* How far a file has got, in numbers that the host gives to its changes in ascending order. A lazy
 * change may count as synced once it is written. */
struct save_progress {
    uint64_t queued, written, synced;
    bool is_failing;
};
#define SAVE_LOST UINT64_MAX /* as `queued`: the host has had no room for a recent change */

/* Waits for each file to reach a number. */
struct save_wait {
    TAILQ_ENTRY(save_wait) next;
    uint64_t marks[SAVE_FILES];
    uint64_t began_ms;
    /* Ends are numbered from 1. A barrier has the number of the last one that it waits for. */
    uint64_t end;
    struct gossip_barrier barrier; /* an end sets `must_sync` once it has its marks */
    struct blob *record; /* of a lease that ends, or NULL for the end of the earlier runs' copies */
};

struct saving {
    struct gossip *gossip;
    /* The host updates this before it calls any of the last four functions below. */
    struct save_progress files[SAVE_FILES];
    TAILQ_HEAD(save_waits, save_wait) barriers, ends;
    struct table ends_by_peer;
    uint64_t end_count, epoch, sync_due_ms;
    int64_t wall_ahead_ms; /* wall-clock time minus monotonic time */
    bool was_converged, are_earlier_runs_over;
    bool is_stuck; /* a barrier has timed out; the host clears this when the disk responds */
};

void saving_init(struct saving *, struct gossip *);
void saving_free(struct saving *);
/* Call this for every event. The change borrows its statement from the event. */
struct save_change saving_on_event(struct saving *, const struct gossip_event *);
/* Returns true if the barrier waits for the file. The host must then write the file at once. */
bool saving_awaits(const struct gossip_barrier *, enum save_file);

/* Returns a wait for the changes so far in the barrier's files, and whether they are saved. */
struct save_wait saving_begin_wait(const struct saving *, struct gossip_barrier, uint64_t now_ms);
enum save_state saving_state(const struct saving *, const struct save_wait *);
/* Adds the barrier, unless it is NULL, and tells the core about those that are complete or have
 * timed out. Returns true if there were any. Call this again while `barriers` is not empty. */
bool saving_follow_barriers(struct saving *, const struct gossip_barrier *, struct gossip_time);
/* Takes the next end that may be written now, whose statement the caller must release. While `ends`
 * is not empty, the host does so after each batch of events and each sync, and has all files synced
 * at once, before and afterwards. */
bool saving_next_end(struct saving *, struct save_change *);

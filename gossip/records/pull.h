// SPDX-License-Identifier: Apache-2.0
/* pull.h - pulls missing operations of a log, and decides when, from whom and how many at a time */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "gossip/records/log.h"
#include "gossip/records/manifest.h"

/* Maximum size of a RANGE message without its statements: type, request, flags, batch fields and
 * list header. */
#define RANGE_OVERHEAD_BYTES 72
#define RANGE_LIST_MAX_BYTES (LOG_MESSAGE_MAX_BYTES - RANGE_OVERHEAD_BYTES)
static_assert(RANGE_LIST_MAX_BYTES >= RECORD_MAX_BYTES + 3,
              "one statement of full size fits a RANGE");

struct member;

enum pull_phase {
    PULL_ASKED = 0, /* a PULL was sent, and the answer is still arriving */
    /* Pausing after a failure, or because the host program or the verification can't keep up. */
    PULL_WAITING,
    PULL_REPAIR_WAITING, /* waiting until the log may be repaired again */
};

enum pull_kind {
    PULL_GAP = 0, /* a few operations are missing */
    PULL_BULK,    /* many operations are missing; limited by PULLS_IN_MAX */
    /* We need a new copy of the whole log, to repair ours or because the server has forgotten
     * deletes that we lack. */
    PULL_RESET,
};

/* Value of pull.hole if no range is known to be lost. */
#define PULL_NO_HOLE UINT64_MAX

/* A log that is being pulled. There is at most one pull per log, and it uses one server at a time.
 * Each PULL message requests window_bytes, and the next one is sent when all of them have
 * arrived. */
struct pull {
    struct timer timer; /* TIMER_PULL: ends a pause, or the wait for an answer */
    struct log *log;
    uint64_t from; /* tag of the member that we are pulling from */
    uint64_t request;
    enum pull_phase phase;
    enum pull_kind kind;
    uint32_t attempts; /* number of failures in a row */
    /* Value of log->applied when the pull was paused. If it has increased since, operations are
     * still arriving. */
    uint64_t paused_at;
    /* If a range was lost and requested again, the version after which it starts. Otherwise
     * PULL_NO_HOLE. */
    uint64_t hole;
    /* In a reset (copy of the whole log), version up to which the copy was applied. */
    uint64_t reset_after;
    uint32_t resets; /* how many times the log was still behind after a complete reset */
    bool has_asked;
    bool is_lossy; /* true after packet loss; the pull then requests less at a time */
    uint64_t window_bytes;
    uint64_t window_got;
    /* Version up to which we have received everything, including ranges that are still being
     * verified (range.c). Only valid if it is higher than log->applied. */
    uint64_t reach;
    uint32_t checking;    /* number of ranges that are being verified */
    bool is_end_checking; /* true while the last range of the log is being verified */
    /* True if a reset (copy of the whole log) replaces a log that is not empty. Most statements are
     * then the same as ours and need not be verified. */
    bool is_known;
    uint64_t window_v1; /* highest version received so far */
    /* Round-trip time when the pull started. If it doubles, the window is halved. */
    uint32_t rtt_us;
    struct manifest *manifest; /* hashes signed by the log's home node (manifest.c), or NULL */
};

/* Returns the version up to which we have received everything, including ranges that are still
 * being verified. */
static inline uint64_t pull_here(const struct pull *pull)
{
    uint64_t here = pull->kind == PULL_RESET ? pull->reset_after : pull->log->applied;
    return pull->reach > here ? pull->reach : here;
}

/* A new version of a log that will soon be announced to random members (announce.c). */
struct announcement {
    uint64_t home, epoch, version;
};

struct serving; /* a bulk pull by another member (serve.c) */

struct puller {
    struct pull *pulls[PULLS_MAX];
    size_t pull_count, bulk_count;
    TAILQ_HEAD(, log) wanted; /* logs that are waiting to be pulled or repaired */
    size_t gap_count;
    struct serving *serving; /* bulk pulls by other members: array of PULLS_OUT_MAX, or NULL */
    uint64_t next_request;
    bool is_held; /* true while the host program has paused all pulls */
    /* TIMER_COVERED: verifies the remaining signatures of ranges that were accepted because of a
     * manifest (signed list of range hashes). */
    struct timer covered_timer;
    size_t covered_next;         /* index of the log whose signatures TIMER_COVERED verifies next */
    struct timer announce_timer; /* TIMER_ANNOUNCE: sends the announcements in `pending` */
    struct announcement pending[ANNOUNCE_PENDING_MAX];
    size_t pending_count;
};

void pull_init(struct gossip *);
void pull_free(struct gossip *);
/* Starts pulling missing operations right away, unless a pull of this log is in progress. `from` is
 * a member whose log has this version. */
void pull_gap(struct gossip *, struct log *, struct member *from, uint64_t version);
/* Adds the log to the queue of logs to be pulled. pull_next starts these pulls when the limits
 * allow, beginning with the log that is missing the most. */
void pull_enqueue(struct gossip *, struct log *, struct member *from, uint64_t version);
void pull_next(struct gossip *);
void pull_on_timer(struct gossip *, struct pull *);
void pull_log_gone(struct gossip *, struct log *);

/* --- For pull.c, range.c and repair.c only --- */
struct pull *pull_new(struct gossip *, struct log *, struct member *from);
/* Queues a diverged log for pull_next. Its digest is right, so no comparison would find it. */
void pull_enqueue_repair(struct gossip *, struct log *);
/* Ends the pull. If the log still lacks operations or needs a repair, another pull follows. */
void pull_end(struct gossip *, struct pull *);
struct pull *pull_find(const struct gossip *, uint64_t request);
/* Requests the next window_bytes of operations, starting after everything that we have received. */
void pull_ask(struct gossip *, struct pull *);
/* Requests only the lost range that starts after version `after`. Later ranges are buffered, so
 * they need not be sent again. */
void pull_ask_for_hole(struct gossip *, struct pull *, struct member *from, uint64_t after);
/* Pauses briefly before requesting more, in case the missing operations are already arriving
 * through the broadcast tree. */
void pull_pause(struct gossip *, struct pull *);
/* Switches to another server after a short pause, because this one could not help. */
void pull_try_another(struct gossip *, struct pull *);
bool pull_is_held(const struct gossip *);
void pull_give_up(struct gossip *, struct pull *);
/* Restarts the timeout. Call this after receiving a range. */
void pull_rearm(struct gossip *, struct pull *);
void pull_reset_from(struct gossip *, struct pull *, uint64_t from);

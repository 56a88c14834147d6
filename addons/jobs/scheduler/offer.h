// SPDX-License-Identifier: Apache-2.0
/* offer.h - a job that is waiting for this node's workers or running on them; only for offers.c and
 * moves.c */
#pragma once

#include "addons/jobs/scheduler/offers.h"
#include "addons/jobs/scheduler/workers.h"

enum offer_state {
    OFFER_WAITS = 0, /* queued with other jobs that have the same query */
    OFFER_CLAIMED,   /* a worker is reserved, and the client's node has been asked for the job */
    OFFER_RUNS,
    OFFER_STOPPED,  /* the job was cancelled, but the worker has not reported its end yet */
    OFFER_ENDED,    /* finished, but the answer is held back until the client has moved */
    OFFER_RETURNED, /* not started, because its worker gave it back while the client was moving */
    OFFER_MOVES,    /* the worker is moving to another node, where it continues the job */
};

/* A part of the answer that is held back until the client has arrived at another node. */
struct held_part {
    STAILQ_ENTRY(held_part) next;
    enum job_part part;
    size_t bytes;
    struct letter *text;
};

struct offer {
    LIST_ENTRY(offer) beside;    /* link in offers.all */
    TAILQ_ENTRY(offer) next;     /* link in kind->waiting; only in state OFFER_WAITS */
    LIST_ENTRY(offer) of_worker; /* link in worker->offers; not in state OFFER_WAITS */
    struct kind *kind;
    struct worker *worker;
    uint64_t node, job, run;
    uint64_t round; /* position in kind->waiting (offer_queue.h) */
    enum offer_state state;
    uint32_t claim;
    uint32_t asker;        /* hash that identifies the requester */
    unsigned status;       /* HTTP status of the answer, or 0 */
    size_t unread;         /* bytes of the answer that the client has not read */
    size_t progress_bytes; /* size of the progress reports since progress_ms */
    uint64_t progress_ms;
    uint64_t begun_ms;
    /* The client is moving to another node, so hold back the answer. */
    bool is_held;
    uint64_t secret;               /* identifies the client while it moves; only if is_held */
    STAILQ_HEAD(, held_part) held; /* the parts of the answer that are held back; only if is_held */
    bool was_brought;              /* the worker started the job on another node */
    bool is_ahead;                 /* the job was sent ahead, while the worker was still busy */
    bool may_go_ahead;             /* the job is small, and no other node has workers for it */
    /* The worker has sent a part of the answer or a progress report. */
    bool has_spoken;
    /* The content of a waiting job, if this node has the right to start it. NULL if the job must be
     * claimed first. */
    struct letter *text;
    /* The job waits a moment, although a worker is free, because another node may have a better
     * one. */
    bool is_choosy;
    struct timer timer;
};

/* Returns how a job that ends with this part counts in its worker's history. */
static inline enum job_outcome offer_outcome(const struct offer *offer, enum job_part last)
{
    if (last == PART_FAILED || offer->status >= 500)
        return OUTCOME_FAILED;
    return last == PART_REFUSED || offer->status >= 400 ? OUTCOME_NONE : OUTCOME_ANSWERED;
}

struct offer *offer_find(const struct offers *, uint64_t node, uint64_t job);
/* Creates an offer for a job from a client of `node`, and queues it with other jobs that have the
 * same query. `asker` is 0 if the requester is unknown. All such clients of
 * a node count as one requester. */
struct offer *offer_new(struct jobs *, uint64_t node, uint64_t job, struct kind *, uint32_t asker);
/* Takes an offer from the queue, and assigns it to a worker. */
void offer_take(struct jobs *, struct offer *, struct worker *);
/* Records that the job's client has moved to `node`, where the job's number is `job`. */
void offer_rename(struct jobs *, struct offer *, uint64_t node, uint64_t job);
/* Allows the owner of a waiting job to start it elsewhere. The job keeps its place in the queue. */
void offer_give_back(struct jobs *, struct offer *);
/* Tells a job's owner that no worker here will start it. */
void tell_nobody(struct jobs *, uint64_t node, uint64_t job);
/* Frees the offer. Its worker may now be free, so the caller must look for another job for it. */
void offer_free(struct jobs *, struct offer *);

/* Holds back a part of the answer until the client has arrived at another node (moves.c). */
void offer_keep_part(struct jobs *, struct offer *, enum job_part, struct span text, size_t bytes);
void offer_drop_parts(struct jobs *, struct offer *);
/* Tells the worker that it can continue the job on another node (moves.c). If `secret` is 0, the
 * job was cancelled. */
void offer_let_go(struct jobs *, struct offer *, uint64_t secret);

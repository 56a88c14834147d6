// SPDX-License-Identifier: Apache-2.0
/* workers.h - this node's workers, and the queries that they match
 *
 * A `kind` is a query together with the workers that match it. It is kept for a while after its
 * last job, so that the next job with the same query finds a worker immediately. */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/queue.h>

#include "addons/jobs/scheduler/reputation.h"
#include "base/span.h"
#include "base/table.h"
#include "base/timers.h"

struct jobs;
struct letter;
struct offer;

/* Links between queries and workers. Each side's entry stores the index of the other side's entry,
 * so that links can be removed without searching. */
struct kind_worker {
    struct worker *worker;
    size_t at; /* worker->kinds[at] refers to this kind */
    /* One bit for each of the worker's last 16 jobs with this query, set if it refused the job.
     * Kept per query, so that refusing invalid jobs of one query does not cost the worker jobs of
     * other queries. */
    uint16_t refusals;
};

struct worker_kind {
    struct kind *kind;
    size_t at; /* kind->workers[at] refers to this worker */
};

struct kind {
    LIST_ENTRY(kind) beside;
    struct letter *query; /* selects suitable workers; reference-counted */
    TAILQ_HEAD(offer_list, offer) waiting;
    uint64_t round; /* latest round from which a job got a worker (offer_queue.h) */
    /* Tells since when the first job has been first. The lowest number has waited longest. */
    uint64_t turn_number;
    size_t offer_count;  /* number of waiting and running jobs */
    unsigned more_slots; /* how far these jobs may exceed a worker's slots */
    struct kind_worker *workers;
    size_t worker_count, worker_capacity;
    size_t turn;      /* index of the worker to try next (round robin) */
    size_t chance;    /* index of the next worker to get a job despite a bad reputation */
    uint64_t choices; /* number of times that a worker was chosen */
    /* Next worker to compare with the query, or NULL if the search is complete. */
    struct worker *unseen;
    struct timer look; /* JOB_TIMER_KIND: continues a paused search for workers */
};

struct worker {
    LIST_ENTRY(worker) beside;
    uint64_t number; /* identifies the worker; chosen by the caller of jobs_worker */
    unsigned slots, busy;
    unsigned unwanted;   /* slots taken by cancelled jobs, included in `busy` */
    unsigned elsewhere;  /* slots taken by work other than jobs */
    unsigned ahead;      /* how many jobs the worker accepts beyond `slots` */
    unsigned failures;   /* failures in a row */
    uint32_t failed_for; /* hash of the requester that saw the latest failure */
    uint64_t secret;     /* identifies the worker while it moves to another node, or 0 */
    bool is_stalled;     /* gets no jobs, because it has not read earlier messages */
    uint32_t job_us;     /* average duration of a job */
    uint64_t usual_ms;   /* average time until the first answer to a job */
    uint64_t silent_ms;  /* total duration of jobs that timed out since the last answer */
    uint64_t ended_ms;   /* time at which the last job ended */
    uint64_t rests_until_ms;
    struct job_history history;
    uint64_t traffic_bytes;    /* size of the worker's jobs and answers on the network */
    struct timer rest;         /* JOB_TIMER_REST: lets a failing worker try again */
    LIST_HEAD(, offer) offers; /* jobs that the worker runs or is reserved for */
    struct worker_kind *kinds;
    size_t kind_count, kind_capacity;
};

/* All workers of this node. Initialise it with zeros. */
struct workers {
    struct table by_number, kinds_by_query;
    LIST_HEAD(, worker) all;
    LIST_HEAD(, kind) kinds;
    size_t kind_count;
};

void workers_free(struct jobs *);

/* Returns the worker with this number, or NULL. */
struct worker *worker_find(const struct workers *, uint64_t number);
/* Adds or updates a worker, and finds the queries that it matches. */
struct worker *worker_set(struct jobs *, uint64_t number, unsigned slots);
/* Removes a worker, which must have no jobs left. */
void worker_remove(struct jobs *, struct worker *);
/* Records how long a finished job took. */
void worker_job_ended(struct jobs *, struct worker *, uint64_t took_ms);
/* Adds a job to the worker's history. `asker` is a hash that identifies the requester. */
void worker_remember(struct jobs *, struct worker *, uint32_t asker, enum job_outcome,
                     uint64_t took_ms);
/* Records the success or failure of a job. Do not call this for cancelled jobs. */
void worker_record(struct jobs *, struct worker *, uint32_t asker, bool is_well);
/* Records whether the worker refused a job with this query (OUTCOME_NONE). Refusals influence which
 * worker gets the next job, but not the reputation, because the job may have been at fault. */
void worker_record_refusal(struct jobs *, struct worker *, struct kind *, enum job_outcome);
/* Records how long the worker took until its first answer to a job. */
void worker_answers(struct worker *, uint64_t took_ms);
/* Records that a job has timed out without any answer. Returns true if this counts as a failure of
 * the worker. */
bool worker_timed_out(struct jobs *, struct worker *, uint32_t asker, uint64_t took_ms);
void worker_on_timer(struct jobs *, struct timer *);
bool worker_is_paused(const struct worker *, uint64_t now_ms);
/* Returns the query whose turn it is at this worker, or NULL if no job is waiting for it. */
struct kind *worker_next_kind(const struct jobs *, const struct worker *);

/* Returns the entry for this query, which lists the matching workers, and creates it if necessary.
 * Returns NULL if too many queries have jobs. */
struct kind *kind_of(struct jobs *, struct span query);
/* Returns true if no worker on this node matches the query. Returns false while the search is still
 * running. */
bool kind_is_empty(const struct kind *);
void kind_on_timer(struct jobs *, struct timer *);
/* Estimates how long the last job in this queue will have to wait, based on the duration of earlier
 * jobs. */
uint64_t kind_wait_us(const struct kind *);
/* Returns a worker that can start a job now, or NULL. Prefers fast and reliable workers. */
struct worker *kind_free_worker(const struct jobs *, struct kind *);
/* Returns true if the worker, which is the result of kind_free_worker, is much worse than others
 * that are busy. */
bool kind_has_better(const struct jobs *, const struct kind *, const struct worker *);
/* Returns the query's only worker if it accepts another job ahead of time, or NULL. */
struct worker *kind_worker_ahead(const struct kind *);

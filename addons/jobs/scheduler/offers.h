// SPDX-License-Identifier: Apache-2.0
/* offers.h - all nodes' jobs that are waiting for this node's workers or running on them */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/queue.h>

#include "addons/jobs/scheduler/jobs.h"
#include "base/table.h"

struct jobs;
struct note;
struct offer;
struct timer;
struct worker;

/* All jobs that were offered to this node. Initialise it with zeros. */
struct offers {
    struct table by_job, by_run;
    LIST_HEAD(, offer) all;
    uint64_t runs;     /* number given to the latest job (offer.run); never reused */
    uint64_t turns;    /* latest kind.turn_number */
    size_t kept_bytes; /* total size of the content and answers that are kept in memory */
};

void offers_free(struct jobs *);

/* --- Messages from the owner --- */

void offer_enter(struct jobs *, uint64_t node, const struct note *);
void offer_grant(struct jobs *, uint64_t node, const struct note *);
void offer_gone(struct jobs *, uint64_t node, const struct note *);
void offer_read(struct jobs *, uint64_t node, const struct note *);
void offer_hold(struct jobs *, uint64_t node, const struct note *);
void offer_change_owner(struct jobs *, uint64_t node, const struct note *);
void offer_moved(struct jobs *, uint64_t node, const struct note *);
void offers_node_gone(struct jobs *, uint64_t node);

/* --- Workers --- */

/* Assigns waiting jobs to the worker until it is busy. */
void offers_serve(struct jobs *, struct worker *);
/* A run is a job that was sent to a worker. The next three functions ignore a `run` that does not
 * belong to this worker. */

/* Handles a job that the worker has returned without starting it. */
void offer_returned(struct jobs *, uint64_t worker, uint64_t run);
/* Handles a job that could not be sent to the worker. */
void offer_not_sent(struct jobs *, uint64_t worker, uint64_t run);
void offer_answer_status(struct jobs *, uint64_t worker, uint64_t run, unsigned status);
bool offer_answer(struct jobs *, uint64_t worker, uint64_t run, enum job_part, struct span text,
                  size_t bytes);
/* The next two functions are for workers that take their jobs with them to another node (see
 * jobs.h). */

void offers_move(struct jobs *, struct worker *, uint64_t secret);
uint64_t offer_bring(struct jobs *, struct worker *, const struct job_ticket *, struct span query);
/* Puts jobs that were reserved for this worker back in the queue, so that other workers can take
 * them. */
void offers_return(struct jobs *, struct worker *);
/* Ends the jobs that the worker is running, because its connection is lost. */
void offers_lose(struct jobs *, struct worker *);
void offers_worker_gone(struct jobs *, struct worker *);
/* Rejects waiting jobs for which no suitable worker is left. Call this after workers have
 * changed. */
void offers_check(struct jobs *);
void offer_on_timer(struct jobs *, struct timer *);

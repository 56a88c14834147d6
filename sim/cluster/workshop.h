// SPDX-License-Identifier: Apache-2.0
/* workshop.h - workers connected to the nodes of a cluster, and clients that submit jobs for them
 *
 * Worker i is connected to node i modulo the number of nodes, and does one job at a time. */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "sim/base/random.h"
#include "sim/cluster/cluster.h"

struct workshop; /* defined in workshop.c */

/* Creates the workers. All nodes must be running. `draw_ms` returns how long the next job takes. */
struct workshop *workshop_new(struct cluster *, size_t workers, double (*draw_ms)(struct random *));
void workshop_free(struct workshop *);
/* Ignores the workers' reputation. */
void workshop_take_turns(struct workshop *);

/* How a worker differs from the others. */
struct workshop_manner {
    double slowness; /* how many times longer the worker takes for a job; 0 means normal speed */
    double failing;  /* share of the worker's jobs that fail */
    /* Number of a client for which the worker inverts its results, or 0 for none. This client's
     * jobs fail when they would otherwise succeed, and vice versa. */
    uint64_t exception;
};
void workshop_set_manner(struct workshop *, size_t worker, const struct workshop_manner *);
/* Returns the reputation_score that other nodes see of this worker. */
unsigned workshop_score(const struct workshop *, size_t worker);
void workshop_run_ms(struct workshop *);

/* A job that a client submits. */
struct workshop_job {
    uint64_t client;
    uint64_t patience_ms;
    bool waits, repeats; /* how to queue and retry the job: see struct job_ask */
    size_t only;         /* 1 + the index of the only worker that may do the job, or 0 for any */
};
/* Submits a job to this node and returns its request number. cluster_answer then reports when it
 * started (taken_us), when it ended, and whether it has a result. */
uint64_t workshop_ask(struct workshop *, size_t node, const struct workshop_job *);

/* Replaces a worker with a new one. The old worker's job is not finished. */
void workshop_replace(struct workshop *, size_t worker);
/* Crashes a node along with its workers and waiting clients. */
void workshop_crash(struct workshop *, size_t node);
void workshop_restart(struct workshop *, size_t node);

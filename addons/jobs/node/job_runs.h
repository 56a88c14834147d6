// SPDX-License-Identifier: Apache-2.0
/* job_runs.h - remembers the latest jobs of this node's workers, for GET /v1/usage
 *
 * Only used on the first HTTP thread, which has all workers. */
#pragma once

#include <stddef.h>
#include <stdint.h>

#include "base/json_writer.h"
#include "base/span.h"
#include "gossip/base/limits.h"

#define JOB_RUNS_KEPT 64

struct job_run {
    uint64_t worker, run; /* numbers of the worker and its job in jobs/; never reused */
    uint64_t began_ms;    /* when the worker got the job (wall clock) */
    const char *state;    /* such as "running" or "failed"; NULL if this place is free */
    char peer_id[PEER_ID_MAX_BYTES];
    size_t peer_id_len;
};

/* A ring buffer: a new job replaces the oldest one. */
struct job_runs {
    struct job_run all[JOB_RUNS_KEPT];
    uint64_t count; /* number of jobs ever given to a worker here */
};

void job_runs_begin(struct job_runs *, uint64_t worker, uint64_t run, struct span peer_id,
                    uint64_t wall_ms);
/* Records how a job ended. `state` must be a string literal. Does nothing if the job has already
 * ended, or is no longer in the ring buffer. */
void job_runs_end(struct job_runs *, uint64_t run, const char *state);
/* Ends all running jobs of a worker whose connection is lost. */
void job_runs_lose(struct job_runs *, uint64_t worker);
/* Writes an array of the jobs, the newest first. */
void job_runs_put(const struct job_runs *, struct json_writer *);

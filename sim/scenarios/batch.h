// SPDX-License-Identifier: Apache-2.0
/* batch.h - runs a number of worlds, each in its own process, and as many at a time as there are
 * workers */
#pragma once

#include <stdbool.h>
#include <stddef.h>

#include "sim/base/progress.h"
#include "sim/report/outcome.h"

struct pool;

struct batch {
    const char *name; /* name shown in the progress line */
    /* Free the pool only after writing the results: once it is freed, an interrupt signal ends the
     * process immediately. */
    struct pool *pool;
    size_t count;      /* number of worlds */
    size_t values;     /* number of measured values in each outcome */
    double expected_s; /* virtual duration of a world, to estimate the remaining time; or 0 */
    double total_s;    /* instead, for worlds of different lengths: the sum of their durations */
    double estimate_s; /* real time that the batch is expected to take, or 0 */
    /* Runs world number `world` (0 to count - 1) and fills its outcome; runs in a child process. */
    void (*live)(void *context, size_t world, struct outcome *);
    void *context;
    /* Reuses the memory of outcomes, so that memory does not limit the number of worlds. Each
     * outcome is then valid only until the next call to batch_next. */
    bool reuses_outcomes;

    /* The fields below are set by batch.c. */
    struct outcome *outcomes; /* one per world, or per worker process if reuses_outcomes is set */
    size_t outcome_count;
    size_t started, ended;
    double ended_s; /* total virtual time of the worlds that have ended */
    struct progress progress;
};

/* Runs all worlds. Returns false if the batch was interrupted or a process could not be started.
 * The caller must free the batch in any case. */
bool batch_run(struct batch *);
void batch_free(struct batch *);

/* Starts a batch whose outcomes the caller handles one by one with batch_next. Other callers use
 * batch_run. */
void batch_begin(struct batch *);
/* Runs worlds until another one has ended, and returns its outcome. Returns NULL if all have ended
 * (`ended` equals `count`), if the batch was interrupted, or if a process could not be started. */
const struct outcome *batch_next(struct batch *);

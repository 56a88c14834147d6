// SPDX-License-Identifier: Apache-2.0
/* core.h - state shared by all files in jobs/ */
#pragma once

#include "addons/jobs/scheduler/acts.h"
#include "addons/jobs/scheduler/asked.h"
#include "addons/jobs/scheduler/jobs.h"
#include "addons/jobs/scheduler/offers.h"
#include "addons/jobs/scheduler/workers.h"
#include "base/timers.h"

struct note;

enum job_timer {
    JOB_TIMER_STEP = 1, /* timer in struct job: offers the job to more nodes */
    JOB_TIMER_EXPIRY,   /* timer in struct job: the job expires */
    /* Timer in struct offer: an expected event, such as the answer to a claim, did not happen in
     * time. */
    JOB_TIMER_CLAIM,
    JOB_TIMER_REST, /* timer in struct worker: a failing worker may try again */
    /* Timer in struct kind: continues the search for workers that match the query. */
    JOB_TIMER_KIND,
};

struct jobs {
    struct jobs_config config;
    uint64_t now_ms;
    bool is_leaving;
    bool takes_turns; /* choose workers regardless of their reputation */
    struct timers timers;
    struct acts acts;
    struct asked asked;
    struct workers workers;
    struct offers offers;
    struct jobs_count count;
};

/* Sends a message to a node, which may be this one. */
void jobs_tell(struct jobs *, uint64_t node, const struct note *);

static inline void job_timer_set(struct jobs *jobs, struct timer *timer, enum job_timer kind,
                                 uint64_t at_ms)
{
    timer_set(&jobs->timers, timer, (enum timer_kind)kind, at_ms);
}

// SPDX-License-Identifier: Apache-2.0
/* reputation.h - a peer's reputation, which is part of its record */
#pragma once

#include <stdint.h>

/* Number of jobs to remember for each worker. */
#define HISTORY_JOBS_MAX 100
/* Initial reputation of a worker, in hundredths, and the number of jobs that it counts as. */
#define REPUTATION_START      70
#define REPUTATION_START_JOBS 5
/* Without new jobs, a worker's earlier ones are forgotten over a week. */
#define REPUTATION_FADE_DAYS 7

enum job_outcome {
    OUTCOME_NONE = 0, /* the job does not count */
    OUTCOME_ANSWERED,
    OUTCOME_FAILED, /* the worker reported an error of its own */
    OUTCOME_LATE,   /* no answer came in time */
    OUTCOME_LOST,   /* the worker's connection was lost */
    OUTCOMES
};

/* Summary of a worker's last jobs. All zeros if it has had none. */
struct reputation {
    uint8_t jobs, answered; /* number of jobs remembered, and how many of them were answered */
    /* Percentage of jobs that the worker answered: the median over all requesters, so that a
     * minority of them cannot distort it. */
    uint8_t share;
    uint8_t usual;         /* median duration of the answered jobs, as a duration_level */
    uint8_t idle_days;     /* days without jobs, as of the last call of reputation_fade */
    uint16_t askers;       /* one bit for each of the HISTORY_ASKERS hashes that has jobs */
    enum job_outcome last; /* how the latest job ended */
    int64_t last_ms;       /* time when the latest job ended */
};

/* Returns the share of jobs that the worker can be expected to answer, in hundredths. Each worker
 * starts with REPUTATION_START, which counts like a few jobs, and returns to it while it is idle.
 */
unsigned reputation_score(const struct reputation *);
/* Updates idle_days. reputation_score uses that field instead of the clock, because watches and
 * cached answers would miss a score that changed without a change to the peer's record. */
void reputation_fade(struct reputation *, int64_t now_ms);
/* Returns how reliable the worker's score is, in hundredths. Decreases during a week without
 * jobs. */
unsigned reputation_confidence(const struct reputation *, int64_t now_ms);
uint64_t reputation_usual_ms(const struct reputation *);
/* Returns how many of the worker's jobs are still remembered, if it has had no new ones. */
unsigned reputation_faded(const struct reputation *, int64_t now_ms);

/* Durations are stored with three significant bits, so that they fit into a byte. */
uint8_t duration_level(uint64_t ms);
uint64_t duration_of_level(uint8_t level);

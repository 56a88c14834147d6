// SPDX-License-Identifier: Apache-2.0
/* reputation.h - how a worker did its last jobs, and what that says about the next one
 *
 * Jobs that the client cancelled, or that the worker rejected as invalid, do not count. */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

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
/* Returns the time that an answer from this worker is expected to take, including other attempts if
 * it fails. Use the value only to compare workers. */
uint64_t reputation_cost(const struct reputation *);

/* Durations are stored with three significant bits, so that they fit into a byte. */
uint8_t duration_level(uint64_t ms);
uint64_t duration_of_level(uint8_t level);

/* Number of jobs to remember for each worker. */
#define HISTORY_JOBS_MAX 100
/* Requesters are told apart by a hash with this many values. */
#define HISTORY_ASKERS 16

/* A worker's last jobs, oldest first. Initialise it with zeros.
 *
 * If several requesters have submitted jobs within HISTORY_SILENT_MS, only the last HISTORY_SHARE
 * jobs of each are kept. Otherwise, one of them could determine the worker's reputation alone by
 * submitting many jobs. Their further jobs replace those of requesters that have gone silent. */
struct job_history {
    struct reputation sum;
    struct job_history_entry {
        uint8_t asker : 4, is_answered : 1;
        uint8_t duration; /* duration_level */
    } jobs[HISTORY_JOBS_MAX];
    int64_t asked_ms[HISTORY_ASKERS]; /* when each requester's latest job ended */
};

/* Initialises the history from a summary, which comes from the worker's previous node or from
 * before a restart. */
void history_restore(struct job_history *, const struct reputation *);
void history_add(struct job_history *, int64_t now_ms, uint32_t asker, enum job_outcome,
                 uint64_t took_ms);

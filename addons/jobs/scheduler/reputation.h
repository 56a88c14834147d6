// SPDX-License-Identifier: Apache-2.0
/* reputation.h - how a worker did its last jobs, and what that says about the next one
 *
 * Jobs that the client cancelled, or that the worker rejected as invalid, do not count. */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "gossip/wire/reputation.h"

/* Returns the time that an answer from this worker is expected to take, including other attempts if
 * it fails. Use the value only to compare workers. */
uint64_t reputation_cost(const struct reputation *);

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

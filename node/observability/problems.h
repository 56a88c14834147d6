// SPDX-License-Identifier: Apache-2.0
/* problems.h - the list of the cluster's problems, for GET /v1/problems and the log
 *
 * The list is derived from the view and the known services. The first HTTP thread only remembers
 * when each service's problem began, its cause, its recent failures, and whether it was logged. */
#pragma once

#include "node/observability/problem_cause.h"

enum severity { SEVERITY_NONE, SEVERITY_WARNING, SEVERITY_CRITICAL, SEVERITIES };

struct problem {
    enum severity severity;
    struct span name;
    /* Since when the problem has had at least each severity up to its own (monotonic clock). */
    int64_t since_ms[SEVERITIES];
    int64_t uncounted_ms[SEVERITIES]; /* how much of that time follows the latest failing moment */
    const struct node_problem *node;  /* NULL for a service, which has the fields below */
    struct service_row row;
    uint32_t expected;
    uint64_t failures; /* in its present series (failure_series.h) */
    const struct problem_cause *cause;
};

struct problem_list {
    struct problem *items; /* critical ones first, and then the oldest first */
    size_t count;
    bool is_truncated;
};

void problems_init(struct api *);
void problems_free(struct api *);
/* Notices problems that begin or end, and logs them. Call this after each status event. */
void problems_on_status(struct api *);
/* Notices failures that may be over by the next status event. Call this before the view changes. */
void problems_on_peer(struct api *, const struct gossip_event *, const struct record *);
/* Notices nodes that have crashed. Call this before the view changes. */
void problems_on_event(struct api *, const struct gossip_event *);
/* The list is valid until the view changes. The caller frees `items`. */
struct problem_list problems_list(struct api *);
/* Returns why this node may not see all problems, or NULL if it does. */
const char *problems_why_incomplete(const struct api *);

/* Returns for how long the problem has had at least this severity. */
uint64_t problem_lasted_ms(const struct api *, const struct problem *, enum severity);

/* Enough for a sentence with a name in which every character is quoted. */
#define PROBLEM_TEXT_BYTES 512
const char *problem_severity_name(const struct problem *);
const char *problem_status_name(const struct problem *);
/* These describe a service, and return `out`. A summary reads "down: 2 failing, 1 lost". */
char *problem_summary(const struct view *, const struct problem *, char out[PROBLEM_TEXT_BYTES]);
char *problem_next_step(const struct problem *, char out[PROBLEM_TEXT_BYTES]);

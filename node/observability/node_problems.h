// SPDX-License-Identifier: Apache-2.0
/* node_problems.h - the problems that concern a node and not a service; all are warnings */
#pragma once

#include "node/observability/problems.h"
#include "node/system/symptoms.h"

/* The alert rules count events over this time, and tolerate one refusal in ten seconds. */
#define FAULT_WINDOW_MS    180000
#define REFUSALS_TOLERATED (FAULT_WINDOW_MS / 10000)

/* Something that is wrong at this moment. `status`, `member` and `subject` identify it. */
struct fault {
    const char *status, *summary, *next_step; /* constants */
    /* It is listed after this time. An alert's wait of about five minutes needs none, because the
     * list's status waits that long by default. */
    uint32_t wait_s;
    const struct view_member *member; /* NULL for this node */
    struct span subject;              /* if a node can have several such faults */
};

struct node_problem {
    const struct view_member *member;
    const char *status; /* one word for programs */
    const char *summary;
    int64_t since_ms;
    char cause[PROBLEM_TEXT_BYTES], next_step[PROBLEM_TEXT_BYTES];
};

struct node_problems {
    struct node_problem *items;
    size_t count, capacity;
    const struct api *api;
    struct table starts, previous_starts; /* int64_t, for each fault of this update and the last */
    /* When the latest refusals leave the window, newest first. */
    uint64_t refusal_expiry_ms[SHARED_LIMITS][REFUSALS_TOLERATED + 1];
    bool has_many_deletions;
};

void node_problems_free(struct node_problems *);
/* Replaces the items, which are valid until the view changes. */
void node_problems_update(struct api *, struct node_problems *);
void node_problems_add(struct node_problems *, const struct node_problem *);
/* Adds a problem that lasts for as long as each update reports its fault. */
__attribute__((format(printf, 3, 4))) void node_problems_report(struct node_problems *,
                                                                const struct fault *,
                                                                const char *cause_format, ...);

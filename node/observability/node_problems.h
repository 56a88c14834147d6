// SPDX-License-Identifier: Apache-2.0
/* node_problems.h - the problems that concern a node and not a service; all are warnings */
#pragma once

#include "base/restart_series.h"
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
    /* If not NULL, the fault has lasted from the first to the latest of these restarts. */
    const struct restart_series *series;
    const struct blob *peer; /* if not NULL, the fault is on the machine of this peer's record */
};

struct node_problem {
    const struct view_member *member;
    const char *status; /* one word for programs */
    const char *summary;
    int64_t since_ms, uncounted_ms; /* as in struct problem */
    struct span machine;            /* where the fault is, if known; empty means the member's */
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

/* The statuses that no other metric shows. Each X(name, status, help) defines aurora_<name>. */
#define PROBLEM_GAUGES(X)                                                                       \
    X(containers_without_routes, "routes-refused",                                              \
      "Containers whose routes this node's catalogue drops")                                    \
    X(containers_missing_middleware, "middleware-missing",                                      \
      "Containers whose middleware this node's catalogue lacks")                                \
    X(containers_restarting, "container-restarting", "Containers that Docker keeps restarting") \
    X(members_crashing, "crashing", "Nodes that keep crashing, including this one")             \
    X(token_warning, "token-ends",                                                              \
      "1 while an access token that is in use expires soon or has expired")

/* Returns how many problems had this status, one of PROBLEM_GAUGES, at the last update. Any thread
 * may call this. */
uint64_t node_problems_count(const char *status);

void node_problems_free(struct node_problems *);
/* An update replaces the items with those that are added between these two calls. They are valid
 * until the view changes. */
void node_problems_begin(const struct api *, struct node_problems *);
void node_problems_end(struct node_problems *);
void node_problems_add(struct node_problems *, const struct node_problem *);
/* Adds a problem that lasts for as long as each update reports its fault. */
__attribute__((format(printf, 3, 4))) void node_problems_report(struct node_problems *,
                                                                const struct fault *,
                                                                const char *cause_format, ...);

// SPDX-License-Identifier: Apache-2.0
/* node_problems.h - the problems that concern a node and not a service; all are warnings */
#pragma once

#include "node/observability/problems.h"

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
};

void node_problems_free(struct node_problems *);
/* Replaces the items, which are valid until the view changes. */
void node_problems_update(struct api *, struct node_problems *);
void node_problems_add(struct node_problems *, const struct node_problem *);

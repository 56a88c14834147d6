// SPDX-License-Identifier: Apache-2.0
/* node_problems.c - the problems that concern a node and not a service; all are warnings */
#include "node/observability/node_problems.h"

#include "base/mem.h"
#include "node/observability/member_problems.h"

void node_problems_free(struct node_problems *list)
{
    mem_free(list->items);
}

void node_problems_add(struct node_problems *list, const struct node_problem *problem)
{
    if (list->count == list->capacity) {
        list->capacity = 2 * list->capacity + 4;
        list->items = mem_resize(list->items, list->capacity * sizeof *list->items);
    }
    list->items[list->count++] = *problem;
}

void node_problems_update(struct api *api, struct node_problems *list)
{
    list->count = 0;
    member_problems_find(api, list);
}

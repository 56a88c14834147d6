// SPDX-License-Identifier: Apache-2.0
/* node_problems.c - the problems that concern a node and not a service; all are warnings */
#include "node/observability/node_problems.h"

#include <stdarg.h>
#include <stdio.h>

#include "base/mem.h"
#include "node/observability/member_problems.h"
#include "node/observability/own_problems.h"
#include "node/registry/api/addon.h"

static void starts_free(struct table *starts)
{
    for (size_t i = 0; i < starts->capacity; i++)
        mem_free(starts->slots[i].item);
    table_free(starts);
}

void node_problems_free(struct node_problems *list)
{
    starts_free(&list->starts);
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

/* Returns when the fault began, or NULL if this update has reported it already. */
static const int64_t *start_carry_over(struct node_problems *list, uint64_t hash)
{
    if (table_next(&list->starts, hash, &(size_t){0}) != NULL)
        return NULL;
    const int64_t *previous_ms = table_next(&list->previous_starts, hash, &(size_t){0});
    int64_t *start_ms = mem_alloc(sizeof *start_ms);

    *start_ms = previous_ms != NULL ? *previous_ms : (int64_t)list->api->http.now_ms;
    table_add(&list->starts, hash, start_ms);
    return start_ms;
}

void node_problems_report(struct node_problems *list, const struct fault *fault,
                          const char *cause_format, ...)
{
    const struct view *view = &list->api->view;
    const struct view_member *member =
        fault->member != NULL ? fault->member : view_member_find(view, view->own_tag);
    va_list arguments;

    if (member == NULL)
        return; /* the node is starting */
    uint64_t hash = member->tag ^ view_hash(view, span_of_text(fault->status)) ^
                    (fault->subject.len > 0 ? view_hash(view, fault->subject) : 0);
    const int64_t *start_ms = start_carry_over(list, hash);
    if (start_ms == NULL || ((int64_t)list->api->http.now_ms - *start_ms) / 1000 < fault->wait_s)
        return;
    struct node_problem problem = {member, fault->status, fault->summary, .since_ms = *start_ms};
    va_start(arguments, cause_format);
    vsnprintf(problem.cause, sizeof problem.cause, cause_format, arguments);
    va_end(arguments);
    snprintf(problem.next_step, sizeof problem.next_step, "%s", fault->next_step);
    node_problems_add(list, &problem);
}

void node_problems_update(struct api *api, struct node_problems *list)
{
    list->count = 0;
    list->api = api;
    list->previous_starts = list->starts;
    list->starts = (struct table){0};
    member_problems_find(api, list);
    own_problems_find(api, list);
    ADDONS_CALL(api, find_problems, api, list);
    starts_free(&list->previous_starts);
}

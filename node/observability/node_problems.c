// SPDX-License-Identifier: Apache-2.0
/* node_problems.c - the problems that concern a node and not a service; all are warnings */
#include "node/observability/node_problems.h"

#include <stdarg.h>
#include <stdatomic.h>
#include <stdio.h>
#include <string.h>

#include "base/mem.h"
#include "base/utf8.h"
#include "node/cluster/view/peer_machine.h"
#include "node/registry/api/api.h"

#define GAUGE_STATUS(name, status, help) status,
static const char *const gauge_statuses[] = {PROBLEM_GAUGES(GAUGE_STATUS)};
#define GAUGE_COUNT (sizeof gauge_statuses / sizeof *gauge_statuses)
static _Atomic uint64_t gauges[GAUGE_COUNT];

uint64_t node_problems_count(const char *status)
{
    for (size_t i = 0; i < GAUGE_COUNT; i++)
        if (strcmp(gauge_statuses[i], status) == 0)
            return gauges[i];
    return 0;
}

static void gauges_update(const struct node_problems *list)
{
    for (size_t i = 0; i < GAUGE_COUNT; i++) {
        uint64_t count = 0;

        for (size_t k = 0; k < list->count; k++)
            count += strcmp(list->items[k].status, gauge_statuses[i]) == 0;
        gauges[i] = count;
    }
}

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

/* As with a service's crash loop, waiting adds nothing to how long a series has lasted. Its times
 * may be from another host, whose clock can be ahead. */
static void problem_apply_series(struct node_problem *problem, const struct api *api,
                                 const struct restart_series *series)
{
    uint64_t wall_ms = api->http.wall_us / 1000;
    uint64_t last_ms = series->last_ms < wall_ms ? series->last_ms : wall_ms;
    uint64_t lasted_ms =
        series->last_ms > series->first_ms ? series->last_ms - series->first_ms : 0;

    problem->uncounted_ms = (int64_t)(wall_ms - last_ms);
    problem->since_ms = (int64_t)api->http.now_ms - problem->uncounted_ms -
                        (int64_t)(lasted_ms < last_ms ? lasted_ms : last_ms);
}

static struct span problem_find_machine(const struct view *view, const struct blob *peer)
{
    struct record record;

    statement_record_of(peer, &record);
    const struct view_member *home = view_member_find(view, record.home);
    return peer_machine_name(view, &record, home != NULL ? home->alive.name : span_of("", 0));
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
    /* A long label may have been cut within a character. */
    while (!utf8_is_valid(span_of_text(problem.cause)))
        problem.cause[strlen(problem.cause) - 1] = '\0';
    if (fault->peer != NULL)
        problem.machine = problem_find_machine(view, fault->peer);
    if (fault->series != NULL)
        problem_apply_series(&problem, list->api, fault->series);
    snprintf(problem.next_step, sizeof problem.next_step, "%s", fault->next_step);
    node_problems_add(list, &problem);
}

void node_problems_begin(const struct api *api, struct node_problems *list)
{
    list->count = 0;
    list->api = api;
    list->previous_starts = list->starts;
    list->starts = (struct table){0};
}

void node_problems_end(struct node_problems *list)
{
    gauges_update(list);
    starts_free(&list->previous_starts);
}

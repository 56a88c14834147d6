// SPDX-License-Identifier: Apache-2.0
/* member_problems.c - the problems of other nodes, as far as gossip reports them */
#include "node/observability/member_problems.h"

#include <stdio.h>

#include "base/shell.h"

/* A member that has died or left is a problem until it returns or is removed. */
static void find_departure(const struct view *view, const struct view_member *member,
                           struct node_problems *list)
{
    char word[SHELL_QUOTED_SIZE(NODE_NAME_MAX_BYTES)], tag[NUMBER_HEX_SIZE];
    struct span name = member->alive.name;
    const char *advice = "start it, or", *state = member_state_name(member->state);

    if (member->state < MEMBER_DEAD)
        return;
    struct node_problem problem = {
        .member = member, .status = state, .summary = state, .since_ms = member->since_ms};
    if (view_member_named(view, name) != member) {
        advice = "another node has its name;";
        name = span_of_text(number_to_hex(member->tag, tag));
    }
    snprintf(problem.cause, sizeof problem.cause, "%s",
             member->state == MEMBER_LEFT ? "it was shut down" : "it stopped responding");
    snprintf(problem.next_step, sizeof problem.next_step, "%s run: sudo aurora forget %s%s", advice,
             shell_operand_prefix(name), shell_quote(name, word));
    node_problems_add(list, &problem);
}

void member_problems_find(const struct api *api, struct node_problems *list)
{
    const struct view *view = &api->view;

    for (size_t i = 0; i < view->member_count; i++)
        if (!view->members[i]->is_self)
            find_departure(view, view->members[i], list);
}

// SPDX-License-Identifier: Apache-2.0
/* member_problems.c - the members' problems, as far as gossip shows them */
#include "node/observability/member_problems.h"

#include <stdio.h>

#include "base/shell.h"

/* A member that has died or left is a problem until it returns or is removed. An ephemeral one is
 * expected to go, and only its services can have problems. */
static void find_departure(const struct view_member *member, bool owns_name,
                           struct node_problems *list)
{
    char word[SHELL_QUOTED_SIZE(NODE_NAME_MAX_BYTES)], tag[NUMBER_HEX_SIZE];
    struct span name = member->alive.name;
    const char *advice = "start it, or", *state = member_state_name(member->state);

    if (member->state < MEMBER_DEAD || member->alive.is_ephemeral)
        return;
    struct node_problem problem = {
        .member = member, .status = state, .summary = state, .since_ms = member->since_ms};
    if (!owns_name) {
        advice = "another node has its name;";
        name = span_of_text(number_to_hex(member->tag, tag));
    }
    snprintf(problem.cause, sizeof problem.cause, "%s",
             member->state == MEMBER_LEFT ? "it was shut down" : "it stopped responding");
    snprintf(problem.next_step, sizeof problem.next_step, "%s run: sudo aurora forget %s%s", advice,
             shell_operand_prefix(name), shell_quote(name, word));
    node_problems_add(list, &problem);
}

/* Only packets from a member's address count, and only until that member has rejoined. */
static bool member_has_wrong_key(const struct view_member *member, uint64_t now_ms)
{
    uint64_t sent_ms = symptoms_unknown_key_ms(&member->addr);

    if (member->alive.is_ephemeral && member->state >= MEMBER_DEAD)
        return false; /* any host may have its address by now */
    return sent_ms != 0 && now_ms < sent_ms + FAULT_WINDOW_MS &&
           (member->state != MEMBER_ALIVE || (int64_t)sent_ms > member->since_ms);
}

static void find_faults(const struct api *api, const struct view_member *member, bool owns_name,
                        struct node_problems *list)
{
    struct fault unreachable = {"unreachable", "unreachable",
                                "check its host, and the network to it", .member = member};
    struct fault disk = {"disk-failing", "cannot write to disk",
                         "free up space or repair the disk; do not restart the node before that",
                         .member = member};
    struct fault name = {"duplicate-name", "duplicate name", "give each node a unique --name",
                         .member = member};
    struct fault key = {"wrong-key", "wrong cluster key",
                        "compare its keys with the other nodes' keys: sudo aurora key status",
                        .member = member};

    /* To a node that is cut off, all others seem unreachable. */
    if (member->state == MEMBER_UNREACHABLE && !api->view.status.cut_off)
        node_problems_report(list, &unreachable,
                             "it does not respond, but too few nodes confirm that it is dead");
    if (member->state <= MEMBER_SUSPECT && member->alive.disk == DISK_FAILING)
        node_problems_report(
            list, &disk, "writes to its data directory fail, so a crash would lose recent changes");
    if (member->state == MEMBER_ALIVE && !owns_name && member->alive.name.len > 0)
        node_problems_report(list, &name, "another running node has the same name");
    if (!member->is_self && member_has_wrong_key(member, api->http.now_ms))
        node_problems_report(list, &key, "its packets use a key that this node does not have");
}

/* A name belongs to the first member in the best state, as in view_member_named. Calling that for
 * each member would take quadratic time. */
void member_problems_find(const struct api *api, struct node_problems *list)
{
    const struct view *view = &api->view;
    struct table names = {0};

    for (enum member_state state = MEMBER_ALIVE; state < MEMBER_FORGOTTEN; state++)
        for (size_t i = 0; i < view->member_count; i++) {
            struct view_member *member = view->members[i];

            if (member->state != state)
                continue;
            uint64_t hash = view_hash(view, member->alive.name);
            bool owns_name = table_next(&names, hash, &(size_t){0}) == NULL;
            if (owns_name)
                table_add(&names, hash, member);
            if (!member->is_self)
                find_departure(member, owns_name, list);
            find_faults(api, member, owns_name, list);
        }
    table_free(&names);
}

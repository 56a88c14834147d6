// SPDX-License-Identifier: Apache-2.0
/* member_problems.c - the members' problems, as far as gossip shows them */
#include "node/observability/member_problems.h"

#include <stdio.h>

#include "base/shell.h"
#include "node/system/closed_port.h"

/* A node that reaches nobody repeats its JOINs every ten seconds, and some may get lost. */
#define RUNNING_WINDOW_MS 60000

#define RUNNING_CAUSE "it is running: its packets arrive, but it does not receive this node's"
#define EXITED_CAUSE  "its process has exited, but its host is still up"
#define FIREWALL_STEP \
    "allow incoming UDP to its gossip port in every firewall, and check its --advertise address"
#define KEYS_STEP "compare its keys with the other nodes' keys: sudo aurora key status"

/* Only packets from a member's address count, and only until that member has rejoined. */
static bool member_has_wrong_key(const struct view_member *member, uint64_t now_ms)
{
    uint64_t sent_ms = symptoms_unknown_key_ms(&member->addr);

    if (member->alive.is_ephemeral && member->state >= MEMBER_DEAD)
        return false; /* any host may have its address by now */
    return sent_ms != 0 && now_ms < sent_ms + UNKNOWN_KEY_VALID_MS &&
           (member->state != MEMBER_ALIVE || (int64_t)sent_ms > member->since_ms);
}

static bool member_is_running(const struct view_member *member, uint64_t now_ms)
{
    if (member->state != MEMBER_UNREACHABLE && member->state != MEMBER_DEAD)
        return false;
    uint64_t sent_ms = symptoms_down_sender_ms(member->tag);

    return sent_ms != 0 && now_ms < sent_ms + RUNNING_WINDOW_MS &&
           (int64_t)sent_ms > member->since_ms;
}

static bool member_has_exited(const struct view_member *member)
{
    return member->state > MEMBER_ALIVE && member->state <= MEMBER_DEAD &&
           closed_port_has(member->alive.addresses, member->alive.address_count);
}

/* The packets come first, because a firewall can make an open port seem closed. */
const char *member_problems_cause(const struct api *api, const struct view_member *member)
{
    if (member_is_running(member, api->http.now_ms))
        return RUNNING_CAUSE "; " FIREWALL_STEP;
    return member_has_exited(member) ? EXITED_CAUSE "; restart the node" : NULL;
}

/* Suggests `aurora forget` only for a member that may be gone for good. */
static void departure_explain(const struct api *api, bool owns_name, struct node_problem *problem)
{
    const struct view_member *member = problem->member;
    char word[SHELL_QUOTED_SIZE(NODE_NAME_MAX_BYTES)], tag[NUMBER_HEX_SIZE];
    struct span name = member->alive.name, reason = member->alive.maintenance_reason;
    bool has_left = member->state == MEMBER_LEFT;
    const char *cause = has_left ? "it was shut down" : "it stopped responding", *step = NULL;
    const char *advice = "start it, unless it is restarting; if it is gone for good,";

    if (member_is_running(member, api->http.now_ms)) {
        cause = RUNNING_CAUSE;
        step = FIREWALL_STEP;
    } else if (!owns_name) {
        advice = "another node has its name;";
        name = span_of_text(number_to_hex(member->tag, tag));
    } else if (member_has_wrong_key(member, api->http.now_ms)) {
        cause = "a node is running at its address, but with another key";
        step = KEYS_STEP;
    } else if (member->alive.is_in_maintenance) {
        step = "once the work is done and the node runs again, run there: sudo aurora maintenance "
               "--machine off";
    } else if (!has_left && member_has_exited(member)) {
        cause = EXITED_CAUSE;
    } else if (!has_left) {
        advice = api->view.status.members_alive > 1
                     ? "check its host, and the network to it; if it is gone for good,"
                     : "check its host, and the network to it; if it has a new address, use "
                       "`aurora join ADDRESS`; if it is gone for good,";
    }
    if (member->alive.is_in_maintenance)
        snprintf(problem->cause, sizeof problem->cause, "%s; its machine is in maintenance%s%.*s",
                 cause, reason.len > 0 ? ": " : "", (int)reason.len,
                 reason.len > 0 ? (const char *)reason.data : "");
    else
        snprintf(problem->cause, sizeof problem->cause, "%s", cause);
    if (step != NULL)
        snprintf(problem->next_step, sizeof problem->next_step, "%s", step);
    else
        snprintf(problem->next_step, sizeof problem->next_step, "%s run: sudo aurora forget %s%s",
                 advice, shell_operand_prefix(name), shell_quote(name, word));
}

/* A member that has died or left is a problem until it returns or is removed. An ephemeral one is
 * expected to go, and only its services can have problems, unless it has not gone at all. */
static void find_departure(const struct api *api, const struct view_member *member, bool owns_name,
                           struct node_problems *list)
{
    const char *state = member_state_name(member->state);
    bool is_running = member_is_running(member, api->http.now_ms);

    if (member->state < MEMBER_DEAD || (member->alive.is_ephemeral && !is_running))
        return;
    struct node_problem problem = {.member = member,
                                   .status = state,
                                   .summary = is_running ? "running, but unreachable" : state,
                                   .since_ms = member->since_ms};
    departure_explain(api, owns_name, &problem);
    node_problems_add(list, &problem);
}

static void find_faults(const struct api *api, const struct view_member *member, bool owns_name,
                        struct node_problems *list)
{
    bool is_running = member_is_running(member, api->http.now_ms);
    struct fault unreachable = {
        "unreachable", "unreachable",
        is_running ? FIREWALL_STEP : "check its host, and the network to it", .member = member};
    struct fault disk = {"disk-failing", "cannot write to disk",
                         "free up space or repair the disk; do not restart the node before that",
                         .member = member};
    struct fault name = {"duplicate-name", "duplicate name", "give each node a unique --name",
                         .member = member};
    struct fault key = {"wrong-key", "wrong cluster key", KEYS_STEP, .member = member};

    /* To a node that is cut off, all others seem unreachable. */
    if (member->state == MEMBER_UNREACHABLE && !api->view.status.cut_off)
        node_problems_report(
            list, &unreachable, "%s",
            is_running ? RUNNING_CAUSE
                       : "it does not respond, but too few nodes confirm that it is dead");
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
                find_departure(api, member, owns_name, list);
            find_faults(api, member, owns_name, list);
        }
    table_free(&names);
}

// SPDX-License-Identifier: Apache-2.0
/* members.c - aurora members: lists the cluster's nodes, or checks that they all report the same
 * state */
#include <math.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "tools/client/admin.h"
#include "tools/client/command.h"
#include "tools/client/json_text.h"
#include "tools/client/memory.h"
#include "tools/client/survey.h"
#include "tools/commands/agreement.h"
#include "tools/commands/view_samples.h"
#include "tools/commands/warnings.h"

#define CLOCK_OFF_S 1.0
/* How long and how often nodes are queried again while their peers differ. The time beyond
 * VIEW_LASTING_MS gives a busy cluster several chances to show the same difference twice. */
#define RESAMPLE_MS       (VIEW_LASTING_MS + 1000)
#define RESAMPLE_PAUSE_US 100000

/* --- aurora members --- */

/* Shortens the ids to the prefix that logs show and `aurora forget` accepts. */
static void shorten_ids(json_t *members)
{
    size_t index;
    json_t *member;
    json_array_foreach(members, index, member) {
        const char *id = json_text_of(member, "id");
        if (id != NULL)
            json_object_set_new(member, "id", json_sprintf("%.16s", id));
    }
}

/* Prints why members are unreachable, as far as the node knows, and whose disk is full. */
static void say_causes(const json_t *members)
{
    size_t index;
    json_t *member;
    fflush(stdout);
    json_array_foreach(members, index, member) {
        const char *cause = json_text_of(member, "cause");
        if (cause != NULL)
            output_say("%s: %s", json_text_in(member, "name"), cause);
        const char *reason = json_text_of(member, "maintenance_reason");
        if (reason != NULL)
            output_say("%s: the machine is in maintenance%s%s", json_text_in(member, "name"),
                       reason[0] != '\0' ? ": " : "", reason);
        if (strcmp(json_text_in(member, "storage"), "failing") == 0)
            output_say("%s: the node cannot write to its disk", json_text_in(member, "name"));
    }
}

static void warn_outdated(const json_t *answer)
{
    const char *text = json_text_of(json_object_get(answer, "outdated"), "text");
    if (text != NULL)
        output_say("%s", text);
}

static enum exit_status list(const struct request *request)
{
    /* Add new columns at the end, since scripts rely on their positions. */
    static const struct column columns[] = {
        {"NAME", "name"},       {"STATE", "state"}, {"GOSSIP", "gossip"}, {"HTTP", "http"},
        {"ZONE", "zone"},       {"EPOCH", "epoch"}, {"RTT MS", "rtt_ms"}, {"SELF", "self"},
        {"RELEASE", "release"}, {"ID", "id"},
    };
    json_auto_t *answer = NULL;
    enum exit_status status = request_ask(request, "GET", "/v1/members", NULL, &answer);
    json_t *members = json_object_get(answer, "members");
    shorten_ids(members);
    if (answer != NULL)
        output_table(members, columns, sizeof columns / sizeof *columns);
    say_causes(members);
    warn_outdated(answer);
    output_trouble(answer);
    return status;
}

/* --- aurora members --all --- */

/* Returns the list of members from the first node that answers, and sets *url to that node. On
 * failure, prints an error and returns NULL. */
static json_t *find_members(const struct request *request, const char **url,
                            enum exit_status *status)
{
    const struct nodes *nodes = &request->client.nodes;
    json_t *answer = NULL;
    for (size_t i = nodes->last; answer == NULL && i < nodes->count; i++)
        answer = client_look(&request->client, *url = nodes->urls[i], "/v1/members");
    if (answer == NULL) {
        struct request plain = *request;
        plain.wants_json = false;
        *status = request_ask(&plain, "GET", "/v1/members", NULL, &answer);
    }
    return answer;
}

static bool has_difference(const json_t *agreement, const char *what)
{
    const json_t *differences = json_object_get(agreement, "differences");
    for (size_t i = 0; i < json_array_size(differences); i++)
        if (strcmp(json_text_in(json_array_get(differences, i), "what"), what) == 0)
            return true;
    return false;
}

/* Returns true if all nodes have responded, and agree on the state of each member. */
static bool is_connected(const json_t *agreement)
{
    const json_t *same = json_object_get(agreement, "same");
    for (size_t i = 0; i < json_array_size(same); i++)
        if (strcmp(json_text_in(json_array_get(same, i), "what"), "members") == 0)
            return !has_difference(agreement, "no answer");
    return false;
}

static void show_same(const json_t *agreement, size_t count)
{
    const json_t *same = json_object_get(agreement, "same");
    long long answers = json_integer_value(json_object_get(agreement, "answers"));
    if (count == 1 && answers == 1)
        printf("1 node responded: ");
    else if (json_is_true(json_object_get(agreement, "agree")))
        printf("All %zu nodes agree: ", count);
    else
        printf("%lld of %zu nodes %s. They agree on: ", answers, count,
               has_difference(agreement, "access denied") ? "could be queried" : "responded");
    for (size_t i = 0; i < json_array_size(same); i++) {
        const json_t *one = json_array_get(same, i);
        auto_free char *what = output_cell(json_object_get(one, "what"));
        auto_free char *value = output_cell(json_object_get(one, "value"));
        printf("%s%s %s", i == 0 ? "" : ", ", what, value);
    }
    puts(json_array_size(same) == 0 ? "nothing." : ".");
}

/* For a terminal: prints a sentence for each node that could not be queried, and a table of the
 * rest. */
static void differences_show(const json_t *differences)
{
    static const struct column columns[] = {{"NODE", "node"},
                                            {"DIFFERS IN", "what"},
                                            {"IT REPORTS", "here"},
                                            {"EXPECTED", "elsewhere"}};
    json_auto_t *rows = json_array();
    for (size_t i = 0; i < json_array_size(differences); i++) {
        json_t *row = json_array_get(differences, i);
        if (strcmp(json_text_in(row, "what"), "no answer") == 0)
            output_tell("%s (%s) did not respond: %s", json_text_in(row, "node"),
                        json_text_in(row, "elsewhere"), json_text_in(row, "here"));
        else if (strcmp(json_text_in(row, "what"), "access denied") == 0)
            output_tell("%s denied access: %s", json_text_in(row, "node"),
                        json_text_in(row, "here"));
        else
            json_array_append(rows, row);
    }
    if (json_array_size(rows) > 0)
        output_table(rows, columns, sizeof columns / sizeof *columns);
}

static void agreement_show(const json_t *agreement, size_t count)
{
    static const struct column columns[] = {
        {"NODE", "node"}, {"DIFFERS IN", "what"}, {"HERE", "here"}, {"ELSEWHERE", "elsewhere"}};
    const json_t *differences = json_object_get(agreement, "differences");
    double ahead = json_number_value(json_object_get(agreement, "clock_here_ahead_s"));
    show_same(agreement, count);
    if (json_array_size(differences) > 0) {
        puts("");
        if (isatty(STDOUT_FILENO))
            differences_show(differences);
        else
            output_table(differences, columns, sizeof columns / sizeof *columns);
    }
    fflush(stdout);
    if (has_difference(agreement, "access denied"))
        admin_explain();
    if (has_difference(agreement, "peers"))
        output_say("the nodes list different peers. %s",
                   is_connected(agreement)
                       ? "If that lasts for a minute, restart the nodes that differ, one at a time"
                       : "Restore the connection between the nodes, and then compare again");
    if (fabs(ahead) > CLOCK_OFF_S)
        output_say("this machine's clock is %.1f s %s the cluster's", fabs(ahead),
                   ahead > 0 ? "ahead of" : "behind");
}

/* Returns the nodes whose peers have not matched the reference node's yet, and that node. */
static json_t *nodes_to_resample(const json_t *nodes, const json_t *rounds)
{
    const char *reference = view_samples_reference(rounds);
    json_t *chosen = json_array();
    bool has_reference = false;
    for (size_t i = 0; reference != NULL && i < json_array_size(nodes); i++) {
        json_t *node = json_array_get(nodes, i);
        const char *id = json_text_in(node, "id");
        enum view_verdict verdict = view_samples_judge(rounds, reference, id);
        bool is_reference = strcmp(id, reference) == 0;
        if (json_object_get(node, "problem") != NULL)
            continue;
        has_reference = has_reference || is_reference;
        if (is_reference || (verdict != VIEW_EQUAL && verdict != VIEW_UNKNOWN))
            json_array_append(chosen, node);
    }
    if (!has_reference)
        json_array_clear(chosen);
    return chosen;
}

static int64_t survey_round(const struct client *client, json_t *nodes, json_t *rounds)
{
    int64_t began_ms = (int64_t)client_now_ms();
    survey_ask(client, nodes, 0);
    view_samples_add(rounds, nodes, began_ms, (int64_t)client_now_ms());
    return began_ms;
}

/* Queries all nodes, and repeats that for those whose peers differ. Returns the rounds. */
static json_t *survey_rounds(const struct client *client, json_t *nodes)
{
    json_t *rounds = json_array();
    int64_t began_ms = survey_round(client, nodes, rounds);
    int64_t end_ms = (int64_t)client_now_ms() + RESAMPLE_MS;
    while (began_ms < end_ms) {
        json_auto_t *chosen = nodes_to_resample(nodes, rounds);
        if (json_array_size(chosen) < 2)
            break;
        usleep(RESAMPLE_PAUSE_US);
        began_ms = survey_round(client, chosen, rounds);
    }
    return rounds;
}

/* Returns the status of the first node that reports an outdated one, or NULL. */
static const json_t *status_with_outdated(const json_t *nodes)
{
    for (size_t i = 0; i < json_array_size(nodes); i++) {
        const json_t *status = json_object_get(json_array_get(nodes, i), "status");
        if (json_is_object(json_object_get(status, "outdated")))
            return status;
    }
    return NULL;
}

static enum exit_status ask_all(const struct request *request)
{
    enum exit_status status = EXIT_NO_NODE;
    const char *url = NULL;
    json_auto_t *answer = find_members(request, &url, &status);
    if (answer == NULL)
        return status;
    json_auto_t *nodes = json_array();
    survey_add(nodes, url, answer);
    for (size_t i = json_array_size(nodes); i-- > 0;)
        if (strcmp(json_text_in(json_array_get(nodes, i), "state"), "left") == 0)
            json_array_remove(nodes, i);
    json_auto_t *rounds = survey_rounds(&request->client, nodes);
    json_auto_t *agreement = agreement_of(nodes, rounds);
    if (request->wants_json) {
        json_object_set(agreement, "nodes", nodes);
        auto_free char *text = json_dumps(agreement, JSON_COMPACT);
        output_json(text);
    } else {
        agreement_show(agreement, json_array_size(nodes));
        warn_outdated(status_with_outdated(nodes));
        warnings_show(nodes);
    }
    status = json_is_true(json_object_get(agreement, "agree")) ? EXIT_DONE : EXIT_DIFFERENT;
    return status;
}

/* --- The command --- */

static enum exit_status members_run(const struct request *request)
{
    return request_option(request, "all") != NULL ? ask_all(request) : list(request);
}

const struct command command_members = {
    .name = "members",
    .arguments = "[--all]",
    .summary = "List the nodes of the cluster, as this node sees them",
    .help =
        "  --all            query every node through the cluster, and show differences in their\n"
        "                   members, version, keys, disk, clock or peers. Exits with status 7 if\n"
        "                   there is a difference, or if a node does not respond. On a terminal,\n"
        "                   also shows each node's warnings and errors of the last 24 hours\n"
        "\n"
        "With --all, nodes whose peers differ are queried again for 3 s, and are reported only if\n"
        "the difference lasts. If peers change too quickly for an exact comparison, their number\n"
        "is marked as changing, and only nodes that fall behind are reported.\n"
        "\n"
        "Node states:\n"
        "  alive        the node is responding\n"
        "  suspect      the node missed a probe, and has a few seconds to prove that it is alive\n"
        "  unreachable  this node cannot reach it, but too few other nodes have confirmed that\n"
        "  dead         enough nodes have confirmed that it is not responding\n"
        "  left         the node was shut down cleanly\n"
        "If the cause of a failure is known, it is printed below the table.\n"
        "\n"
        "If two nodes have the same name, use the ID to tell them apart, as in `aurora forget`.",
    .options = "",
    .flags = "all ",
    .run = members_run,
};

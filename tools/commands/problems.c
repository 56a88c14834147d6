// SPDX-License-Identifier: Apache-2.0
/* problems.c - aurora problems: lists what is wrong in the cluster, where, and since when */
#include "tools/client/command.h"
#include "tools/client/json_text.h"
#include "tools/client/memory.h"

#define FOR_MAX_S (365L * 86400)

static void problem_print(const json_t *problem)
{
    long long seconds = json_integer_value(json_object_get(problem, "duration_s"));
    auto_free char *duration = seconds < 60     ? memory_format("%llds", seconds)
                               : seconds < 3600 ? memory_format("%lldm", seconds / 60)
                                                : memory_format("%lldh", seconds / 3600);
    const char *machine = json_text_of(problem, "machine"), *cause = json_text_of(problem, "cause");

    output_tell("%s: %s %s (%s)", json_text_in(problem, "severity"), json_text_in(problem, "kind"),
                json_text_in(problem, "name"), json_text_in(problem, "summary"));
    output_tell("  since    %.19sZ (%s)", json_text_in(problem, "since"), duration);
    if (machine != NULL)
        output_tell("  machine  %s", machine);
    if (cause != NULL)
        output_tell("  cause    %s", cause);
    output_tell("  next     %s", json_text_in(problem, "next_step"));
}

static void problems_print(const json_t *response)
{
    const json_t *problems = json_object_get(response, "problems");

    if (!json_is_true(json_object_get(response, "complete")))
        output_tell("the list may be incomplete: %s", json_text_in(response, "error"));
    else if (json_array_size(problems) == 0)
        output_tell("no problems");
    for (size_t i = 0; i < json_array_size(problems); i++)
        problem_print(json_array_get(problems, i));
    if (json_is_true(json_object_get(response, "truncated")))
        output_tell("there are more problems; see `aurora services` and `aurora members`");
}

static enum exit_status problems_run(const struct request *request)
{
    long for_s = -1;

    if (!request_seconds(request, "for", 0, FOR_MAX_S, &for_s))
        return EXIT_USAGE;
    const char *warnings = request_option(request, "warnings") != NULL ? "true" : "false";
    auto_free char *path = for_s < 0
                               ? memory_format("/v1/problems?warnings=%s", warnings)
                               : memory_format("/v1/problems?warnings=%s&for=%ld", warnings, for_s);
    auto_free char *text = NULL;
    json_auto_t *response = NULL;
    enum exit_status status = client_call(&request->client, "GET", path, NULL, &text, &response);

    if (response != NULL && request->wants_json)
        output_json(text);
    else if (response != NULL)
        problems_print(response);
    return status;
}

const struct command command_problems = {
    .name = "problems",
    .arguments = "",
    .summary = "List what is wrong, where, and since when",
    .help = "  critical  a service is down, or is expected and has no instance\n"
            "  warning   a service is degraded or short of instances; a node is dead, has left,\n"
            "            or has a fault such as a full disk or an expiring certificate; a node or\n"
            "            container keeps restarting; a container gets no routes\n"
            "\n"
            "Exits with status 8 if a critical problem has lasted five minutes, or if the node's\n"
            "view of the cluster is incomplete. The options change only the exit status.\n"
            "A service that keeps failing stays listed until it has worked for five minutes.\n"
            "\n"
            "  --for TIME  how long a problem must have lasted (default: 5m)\n"
            "  --warnings  count warnings too\n"
            "\n"
            "example: aurora problems --warnings --for 15m",
    .options = "for ",
    .flags = "warnings ",
    .run = problems_run,
};

// SPDX-License-Identifier: Apache-2.0
/* services.c - aurora services: lists services with the health of their peers */
#include "tools/client/command.h"

static enum exit_status services_run(const struct request *request)
{
    /* Add new columns at the end, since scripts rely on their positions. */
    static const struct column columns[] = {
        {"SERVICE", "name"},
        {"STATUS", "status"},
        {"HEALTHY", "healthy"},
        {"UNKNOWN", "unknown"},
        {"FAILING", "failing"},
        {"MAINTENANCE", "maintenance"},
        {"OUTAGE SINCE", "outage.since"},
        {"LAST PEER", "outage.peer_id"},
        {"CAUSE", "outage.cause"},
    };
    json_auto_t *response = NULL;
    enum exit_status status = request_ask(request, "GET", "/v1/services", NULL, &response);

    if (response == NULL)
        return status;
    const json_t *services = json_object_get(response, "services");
    size_t total = (size_t)json_integer_value(json_object_get(response, "count"));
    output_table(services, columns, sizeof columns / sizeof *columns);
    if (total > json_array_size(services))
        output_say("showing %zu of %zu services, those with problems first",
                   json_array_size(services), total);
    return status;
}

const struct command command_services = {
    .name = "services",
    .arguments = "",
    .summary = "List services and the health of their peers",
    .help =
        "Prints one row per archetype, those with problems first. UNKNOWN counts the peers that\n"
        "have no check result or health report.\n"
        "\n"
        "  down          no peer is healthy or unknown, and some are failing or were lost\n"
        "  degraded      some peers are failing\n"
        "  maintenance   all peers are in maintenance\n"
        "  up            none of the above\n"
        "\n"
        "A service that loses its last peer without a planned stop stays down for an hour, or\n"
        "until it has a peer again.\n"
        "\n"
        "example: aurora services --json",
    .options = "",
    .run = services_run,
};

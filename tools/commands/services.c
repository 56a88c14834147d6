// SPDX-License-Identifier: Apache-2.0
/* services.c - aurora services: lists services with the health of their peers */
#include "tools/client/command.h"
#include "tools/client/memory.h"

static enum exit_status services_clear(const struct request *request, const char *name)
{
    auto_free char *escaped = client_escape(name);
    auto_free char *path = memory_format("/v1/losses/%s", escaped);
    json_auto_t *response = NULL;
    enum exit_status status = request_ask(request, "DELETE", path, NULL, &response);
    int count = (int)json_integer_value(json_object_get(response, "cleared"));

    if (response != NULL)
        output_tell("cleared %d lost peer%s of %s", count, count == 1 ? "" : "s", name);
    return status;
}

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
        {"LAST PEER", "last_loss.peer_id"},
        {"LOST", "lost"},
        {"CAUSE", "last_loss.cause"},
    };

    if (request_option(request, "clear") != NULL)
        return services_clear(request, request_option(request, "clear"));
    json_auto_t *response = NULL;
    enum exit_status status = request_ask(request, "GET", "/v1/services", NULL, &response);

    if (response == NULL)
        return status;
    const json_t *services = json_object_get(response, "services");
    size_t total = (size_t)json_integer_value(json_object_get(response, "count"));
    for (size_t i = 0; i < json_array_size(services); i++) { /* 1.5.0 has only `outage` */
        json_t *service = json_array_get(services, i), *outage = json_object_get(service, "outage");

        if (outage != NULL)
            json_object_set(service, "last_loss", outage);
    }
    output_table(services, columns, sizeof columns / sizeof *columns);
    if (total > json_array_size(services))
        output_say("showing %zu of %zu services, those with problems first",
                   json_array_size(services), total);
    return status;
}

const struct command command_services = {
    .name = "services",
    .arguments = "[--clear NAME]",
    .summary = "List services and the health of their peers",
    .help =
        "Prints one row per archetype, those with problems first. UNKNOWN counts the peers that\n"
        "have no check result or health report.\n"
        "\n"
        "  down          no peer is healthy or unknown, and some are failing or were lost\n"
        "  degraded      some peers are failing or were lost\n"
        "  maintenance   all peers are in maintenance\n"
        "  up            none of the above\n"
        "\n"
        "A peer that ends without a planned stop, or fails to start, counts as lost for an hour,\n"
        "or until a new one takes its place. LAST PEER and CAUSE describe the latest loss.\n"
        "\n"
        "  --clear NAME     forget the lost peers of this service, on all nodes\n"
        "\n"
        "example: aurora services --json",
    .options = "clear ",
    .run = services_run,
};

// SPDX-License-Identifier: Apache-2.0
/* services.c - aurora services: lists services with their health, and expects or retires them */
#include "tools/commands/services.h"

#include <string.h>
#include <unistd.h>

#include "base/input.h"
#include "tools/client/json_text.h"
#include "tools/client/memory.h"

/* `aurora why` also looks for a service, which must not double its wait for a frozen node. */
#define LOOK_MAX_MS 2000

bool services_is_for_person(const struct request *request)
{
    return !request->wants_json && isatty(STDOUT_FILENO);
}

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

/* --- Expecting and retiring --- */

static char *service_path(const char *name)
{
    auto_free char *escaped = client_escape(name);

    return memory_format("/v1/services/%s", escaped);
}

static enum exit_status services_expect(const struct request *request, const char *pair)
{
    const char *equals = strrchr(pair, '=');
    uint64_t count;

    if (equals == NULL || equals == pair ||
        !input_number(span_of_text(equals + 1), UINT32_MAX, &count))
        return request_refuse(request, "--expect: \"%s\" is not valid; expected NAME=COUNT", pair);
    auto_free char *name = memory_format("%.*s", (int)(equals - pair), pair);
    auto_free char *body = memory_format("{\"expected\":%u}", (unsigned)count);
    auto_free char *done =
        memory_format("is expected to have %u instance%s", (unsigned)count, count == 1 ? "" : "s");
    return request_change(request, "PUT", "/v1/services", name, "", body, done);
}

/* Also clears the service's losses, which would keep it listed and alerting for up to an hour. */
static enum exit_status services_retire(const struct request *request, const char *name)
{
    auto_free char *escaped = client_escape(name), *text = NULL;
    auto_free char *path = memory_format("/v1/losses/%s", escaped);
    json_auto_t *response = NULL;

    if (name[0] == '\0')
        return request_refuse(request, "--retire: the name is empty");
    enum exit_status status =
        request_change(request, "DELETE", "/v1/services", name, "", NULL, "is retired");
    return status != EXIT_DONE
               ? status
               : client_call(&request->client, "DELETE", path, NULL, &text, &response);
}

/* Applies the options that change something, in their order, until one fails. */
static enum exit_status services_change(const struct request *request)
{
    enum exit_status status = EXIT_DONE;

    for (size_t i = 0; i < request->option_count && status == EXIT_DONE; i++) {
        const char *name = request->options[i].name, *value = request->options[i].value;

        if (strcmp(name, "expect") == 0)
            status = services_expect(request, value);
        else if (strcmp(name, "retire") == 0)
            status = services_retire(request, value);
    }
    if (status == EXIT_DONE && request_option(request, "clear") != NULL)
        status = services_clear(request, request_option(request, "clear"));
    return status;
}

/* --- Listing --- */

static long long count_of(const json_t *service, const char *key)
{
    return json_integer_value(json_object_get(service, key));
}

static long long instance_count(const json_t *service)
{
    return count_of(service, "healthy") + count_of(service, "unknown") -
           count_of(service, "loopback");
}

/* Adds the cells that only people see: "2 of 3", and a failing peer if none was lost. */
static void service_describe(json_t *service)
{
    json_t *failure = json_object_get(service, "failure");
    long long expected = count_of(service, "expected");
    long long total = instance_count(service) + count_of(service, "failing") +
                      count_of(service, "maintenance") + count_of(service, "lost") +
                      count_of(service, "loopback");

    json_object_set_new(
        service, "instances",
        json_sprintf("%lld of %lld", instance_count(service), total > expected ? total : expected));
    if (json_object_get(service, "last_loss") != NULL)
        return;
    if (failure == NULL) {
        if (count_of(service, "loopback") > 0)
            json_object_set_new(
                service, "last_loss",
                json_pack("{s:o}", "cause",
                          json_sprintf("%lld only on loopback", count_of(service, "loopback"))));
        return;
    }
    json_object_set(service, "last_loss", failure);
    if (strcmp(json_text_in(service, "status"), "down") == 0)
        json_object_set(service, "outage", failure);
}

static void services_print(const json_t *services, bool is_extended)
{
    /* Add new columns at the end, since scripts rely on their positions. */
    struct column columns[] = {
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
        {"EXPECTED", "expected"},
        {"MISSING", "missing"},
    };
    size_t count = sizeof columns / sizeof *columns - (is_extended ? 0 : 2);

    for (size_t i = 0; is_extended && i < json_array_size(services); i++)
        service_describe(json_array_get(services, i));
    if (isatty(STDOUT_FILENO)) { /* one column near the name replaces the last two */
        memmove(&columns[3], &columns[2], (--count - 3) * sizeof *columns);
        columns[2] = (struct column){"INSTANCES", "instances"};
    }
    output_table(services, columns, count);
}

static enum exit_status services_show_one(const struct request *request)
{
    auto_free char *path = service_path(request->words[0]);
    json_auto_t *service = NULL;

    if (request->words[0][0] == '\0')
        return request_refuse(request, "the name is empty");
    enum exit_status status = request_ask(request, "GET", path, NULL, &service);
    if (service != NULL) {
        json_auto_t *services = json_pack("[O]", service);

        services_print(services, true);
    }
    return status;
}

static enum exit_status services_run(const struct request *request)
{
    bool has_all = request_option(request, "all") != NULL;
    bool is_extended = has_all || services_is_for_person(request);
    bool is_change = request_option(request, "clear") != NULL ||
                     request_option(request, "expect") != NULL ||
                     request_option(request, "retire") != NULL;
    json_auto_t *response = NULL;

    if (is_change && request->word_count > 0)
        return request_refuse(request, "unexpected \"%s\"; repeat the option for each service",
                              request->words[0]);
    if (is_change)
        return services_change(request);
    if (request->word_count > 0)
        return services_show_one(request);
    const char *path = is_extended ? "/v1/services?known=true" : "/v1/services";
    enum exit_status status = request_ask(request, "GET", path, NULL, &response);
    if (response == NULL)
        return status;
    const json_t *services = json_object_get(response, "services");
    size_t total = (size_t)count_of(response, "count");
    const json_t *first = json_array_get(services, 0);
    if (first != NULL && json_object_get(first, "lost") == NULL) {
        output_say(CLIENT_TOO_OLD, request->client.nodes.urls[request->client.nodes.last]);
        return EXIT_REFUSED;
    }
    services_print(services, is_extended);
    if (total > json_array_size(services))
        output_say("showing %zu of %zu services, those with problems first",
                   json_array_size(services), total);
    return status;
}

/* --- aurora why SERVICE --- */

/* Returns the service with its machines and departures. On failure, prints an error and returns
 * NULL. */
static json_t *details_fetch(const struct request *request, const char *name)
{
    auto_free char *service = service_path(name), *text = NULL;
    auto_free char *path = memory_format("%s?details=true", service);
    json_t *response = NULL;

    (void)client_call(&request->client, "GET", path, NULL, &text, &response);
    return response;
}

static void peers_add_machines(json_t *peers, const json_t *machines)
{
    json_auto_t *by_id = json_object();
    json_t *each;
    size_t i;

    json_array_foreach(machines, i, each)
        json_object_set(by_id, json_text_in(each, "peer_id"), json_object_get(each, "machine"));
    json_array_foreach(peers, i, each)
        json_object_set(each, "machine", json_object_get(by_id, json_text_in(each, "peer_id")));
}

static void peers_explain(const struct request *request, const char *name, const json_t *machines)
{
    struct column columns[5] = {{"PEER", "peer_id"}};
    size_t count = 1;
    auto_free char *escaped = client_escape(name);
    auto_free char *path = memory_format("/v1/peers?archetype=%s&health=any", escaped);
    json_auto_t *response = NULL;

    (void)request_ask(request, "GET", path, NULL, &response);
    if (json_array_size(json_object_get(response, "peers")) == 0)
        return;
    putchar('\n');
    peers_add_machines(json_object_get(response, "peers"), machines);
    if (machines != NULL)
        columns[count++] = (struct column){"MACHINE", "machine"};
    columns[count++] = (struct column){"STATUS", "status"};
    columns[count++] = (struct column){"HEALTH", "health"};
    columns[count++] = (struct column){"REASON", "health_reason"};
    output_table(json_object_get(response, "peers"), columns, count);
    auto_free char *quoted = memory_shell_word(name);
    if (json_is_string(json_object_get(response, "cursor")))
        output_say("there are more peers; `aurora peers --archetype %s` lists all", quoted);
}

/* Returns how many of the printed departures count as lost. */
static long long departures_explain(const json_t *departures)
{
    static const struct column columns[] = {{"DEPARTED PEER", "peer_id"},
                                            {"MACHINE", "machine"},
                                            {"TIME", "since"},
                                            {"LOST", "lost"},
                                            {"CAUSE", "cause"}};
    long long lost_count = 0;

    if (json_array_size(departures) == 0)
        return 0;
    putchar('\n');
    output_table(departures, columns, sizeof columns / sizeof *columns);
    for (size_t i = 0; i < json_array_size(departures); i++)
        lost_count += json_is_true(json_object_get(json_array_get(departures, i), "lost"));
    return lost_count;
}

static void service_print(const struct request *request, const json_t *service)
{
    static const struct column losses[] = {
        {"LOST PEER", "peer_id"}, {"TIME", "since"}, {"CAUSE", "cause"}};
    const char *name = json_text_in(service, "name");
    auto_free char *quoted = memory_shell_word(name);
    bool is_for_person = services_is_for_person(request);

    output_tell("service %s is %s: %lld running, %lld expected, %lld missing", name,
                json_text_in(service, "status"), instance_count(service),
                count_of(service, "expected"), count_of(service, "missing"));
    if (count_of(service, "loopback") > 0)
        output_tell("Instances that do not count, because they listen only on loopback: %lld.",
                    count_of(service, "loopback"));
    json_auto_t *details = is_for_person ? details_fetch(request, name) : NULL;
    long long crashes = count_of(details, "losses_total");
    if (crashes > 0)
        output_tell("Its instances have crashed or been lost %lld time%s since this node started.",
                    crashes, crashes == 1 ? "" : "s");
    peers_explain(request, name, json_object_get(details, "machines"));
    long long shown_count = departures_explain(json_object_get(details, "departures"));
    if (count_of(service, "lost") > shown_count) {
        putchar('\n');
        output_table(json_object_get(service, "losses"), losses, sizeof losses / sizeof *losses);
    }
    if (is_for_person && count_of(service, "lost") > 0) {
        putchar('\n');
        output_tell("If no instance will replace a lost one, as after an abandoned release, run "
                    "`aurora services --clear %s`.",
                    quoted);
    }
    if (count_of(service, "missing") == 0)
        return;
    putchar('\n');
    output_tell("%s. To change the number, run `aurora services --expect %s=COUNT`.",
                count_of(service, "maintenance") > 0
                    ? "If the maintenance is over, end it with `aurora maintenance`"
                    : "Start or repair its instances",
                quoted);
    if (strcmp(json_text_in(service, "status"), "absent") == 0 &&
        count_of(service, "loopback") == 0)
        output_tell("If it is no longer needed, run `aurora services --retire %s`.", quoted);
}

enum exit_status services_explain(const struct request *request, const char *name)
{
    auto_free char *path = service_path(name);
    json_auto_t *service = NULL;
    enum exit_status status = request_ask(request, "GET", path, NULL, &service);

    if (service != NULL)
        service_print(request, service);
    return status;
}

bool services_mention(const struct request *request, const char *name, bool has_history)
{
    bool is_for_person = services_is_for_person(request);
    auto_free char *path = service_path(name);
    struct client client = request->client;
    json_auto_t *service = NULL;

    if (has_history && !is_for_person)
        return false;
    client.timeout_ms = client.timeout_ms < LOOK_MAX_MS ? client.timeout_ms : LOOK_MAX_MS;
    for (size_t i = client.nodes.last; i < client.nodes.count && service == NULL; i++)
        service = client_look(&client, client.nodes.urls[i], path);
    if (json_object_get(service, "losses") == NULL)
        return false;
    if (is_for_person) {
        if (has_history)
            putchar('\n');
        service_print(request, service);
        return true;
    }
    output_say("%s is a service (%lld running, %lld missing); add --service to describe it", name,
               instance_count(service), count_of(service, "missing"));
    return true;
}

const struct command command_services = {
    .name = "services",
    .arguments = "[NAME]",
    .summary = "List services and the health of their peers",
    .help =
        "Prints one row per archetype, those with problems first. UNKNOWN counts the peers that\n"
        "have no check result or health report.\n"
        "\n"
        "  down          no peer is healthy or unknown, and some are failing or were lost\n"
        "  degraded      some peers are failing or were lost\n"
        "  maintenance   all peers are in maintenance\n"
        "  absent        the service has no peers, or all are on other machines' loopback\n"
        "  up            none of the above\n"
        "\n"
        "A peer that ends without a planned stop, or fails to start, counts as lost for an hour,\n"
        "or until a new one takes its place. LAST PEER and CAUSE describe the latest loss.\n"
        "\n"
        "A service that has run for an hour is expected to have an instance until you retire it.\n"
        "INSTANCES shows how many peers are healthy or unknown, out of all listed and lost\n"
        "peers, or out of the expected number if that is higher. It omits servers on loopback,\n"
        "unless the service has only those, and one is on the node's machine.\n"
        "\n"
        "  --all            also list absent services in piped output and with --json, and add\n"
        "                   the columns EXPECTED and MISSING\n"
        "  --expect NAME=N  expect N instances; with 0, the service stays known and never alerts\n"
        "  --retire NAME    forget a service that has no peers, and its losses\n"
        "  --clear NAME     forget the lost peers of this service, on all nodes\n"
        "\n"
        "example: aurora services --expect web=3",
    .options = "clear expect retire ",
    .flags = "all ",
    .words_max = 1,
    .run = services_run,
};

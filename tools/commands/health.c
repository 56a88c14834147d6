// SPDX-License-Identifier: Apache-2.0
/* health.c - aurora health, maintenance and weight: control how much traffic peers get */
#include <poll.h>
#include <string.h>
#include <unistd.h>

#include "base/digits.h"
#include "tools/client/command.h"
#include "tools/client/json_text.h"
#include "tools/client/memory.h"
#include "tools/client/survey.h"
#include "tools/client/write.h"
#include "tools/setup/own_ip.h"

#define SURVEY_AGAIN_MS 200

/* Sends a report with the reason, if there is one. Takes over `fields`. For `done`, see
 * write_change_peer. */
static enum exit_status health_report_send(const struct request *request, json_t *fields,
                                           const char *done)
{
    const char *reason = request_option(request, "reason");
    json_auto_t *report = fields;

    if (reason != NULL && !request_is_text(request, "--reason", reason))
        return EXIT_USAGE;
    if (reason != NULL)
        json_object_set_new(report, "reason", json_string(reason));
    auto_free char *body = memory_own(json_dumps(report, JSON_COMPACT));
    return write_change_peer(request, "POST", "/health", body, done);
}

/* The IDs that `aurora run` generates end with a hyphen and 12 hexadecimal digits. */
static void generated_id_warn(const char *id)
{
    const char *digits = strrchr(id, '-');

    if (digits != NULL && strlen(digits + 1) == 12 && strspn(digits + 1, "0123456789abcdef") == 12)
        output_say(
            "warning: this ID seems to be generated, so the maintenance ends when the service "
            "restarts. To keep it, use `aurora run --id`, or `aurora maintenance --machine on`");
}

static enum exit_status health_run(const struct request *request)
{
    const char *state = request->words[1];
    bool is_healthy = strcmp(state, "healthy") == 0;

    if (!is_healthy && strcmp(state, "unhealthy") != 0)
        return request_refuse(request, "expected healthy or unhealthy, not \"%.40s\"", state);
    /* Clients also register again when they move to another node, which must not end the report. */
    return health_report_send(request, json_pack("{sssb}", "health", state, "keep", !is_healthy),
                              is_healthy ? "is reported as healthy" : "is reported as unhealthy");
}

/* Prints the peer's share among those of its service that get traffic. */
static void share_show(const struct client *client, const char *url, const json_t *peer)
{
    const char *service = json_string_value(json_array_get(json_object_get(peer, "archetypes"), 0));
    json_int_t own = 0, total = 0;
    const json_t *each;
    size_t i;

    if (service == NULL)
        return;
    auto_free char *name = client_escape(service);
    auto_free char *path =
        memory_format("/discover?serving=true&with_health=true&limit=100000&archetype=%s", name);
    json_auto_t *list = client_look(client, url, path);
    json_array_foreach(json_object_get(list, "peers"), i, each) {
        const json_t *given = json_object_get(each, "weight");
        json_int_t weight = given != NULL ? json_integer_value(given) : 1;

        total += weight;
        if (json_equal(json_object_get(each, "peer_id"), json_object_get(peer, "peer_id")))
            own = weight;
    }
    if (own > 0)
        output_tell("it gets %.3g%% of the traffic of %s (weight %lld of %lld)",
                    100.0 * (double)own / (double)total, service, own, total);
    else if (list != NULL)
        output_tell("it gets none of the traffic of %s now; `aurora why` shows the reason",
                    service);
}

static enum exit_status weight_set(const struct request *request)
{
    const char *word = request->words[1];
    uint64_t weight;

    if (strcmp(word, "default") == 0)
        return health_report_send(request, json_pack("{ss}", "weight", word),
                                  "has the weight of its registration");
    if (!digits_read(span_of_text(word), PEER_WEIGHT_MAX, &weight) || weight == 0)
        return request_refuse(request,
                              "expected a weight from 1 to %d, or default, not \"%.40s\"; for no "
                              "traffic, use `aurora maintenance`",
                              PEER_WEIGHT_MAX, word);
    auto_free char *done = memory_format("has the weight %d", (int)weight);
    return health_report_send(request, json_pack("{si}", "weight", (int)weight), done);
}

static enum exit_status weight_run(const struct request *request)
{
    const struct client *client = &request->client;
    enum exit_status status = weight_set(request);
    json_auto_t *peer = NULL;

    if (status != EXIT_DONE || request->wants_json || !isatty(STDOUT_FILENO))
        return status;
    auto_free char *id = client_escape(request->words[0]);
    auto_free char *path = memory_format("/v1/peers/%s", id);
    for (size_t i = 0; peer == NULL && i < client->nodes.count; i++)
        if ((peer = client_look(client, client->nodes.urls[i], path)) != NULL)
            share_show(client, client->nodes.urls[i], peer);
    return status;
}

/* Returns the first member in a response to GET /v1/members that has this value, or NULL. */
static const json_t *member_with(const json_t *response, const char *key, const json_t *value)
{
    const json_t *member;
    size_t i;

    json_array_foreach(json_object_get(response, "members"), i, member) {
        if (json_equal(json_object_get(member, key), value))
            return member;
    }
    return NULL;
}

/* Returns true if all running nodes have the local node's latest announcement. */
static bool machine_is_confirmed(const struct client *client, bool is_on)
{
    const char *url = client->nodes.urls[0];
    json_auto_t *members = client_look(client, url, "/v1/members"), *nodes = json_array();
    const json_t *self = member_with(members, "self", json_true());

    if (self == NULL || json_is_true(json_object_get(self, "maintenance")) != is_on)
        return false;
    survey_add(nodes, url, members);
    for (size_t i = json_array_size(nodes); i-- > 0;)
        if (!write_may_confirm(members, json_object_get(json_array_get(nodes, i), "name")))
            json_array_remove(nodes, i);
    survey_ask(client, nodes, 0);
    for (size_t i = 0; i < json_array_size(nodes); i++) {
        const json_t *known = member_with(json_object_get(json_array_get(nodes, i), "members"),
                                          "id", json_object_get(self, "id"));
        if (!json_equal(json_object_get(known, "incarnation"),
                        json_object_get(self, "incarnation")))
            return false;
    }
    return !write_is_stranded(client, url);
}

static bool member_advertises(const json_t *member, const char *ip)
{
    auto_free char *prefix = memory_format(own_ip_is_v6(ip) ? "[%s]:" : "%s:", ip);
    const json_t *each;
    size_t i;

    json_array_foreach(json_object_get(member, "gossip_all"), i, each) {
        if (json_is_string(each) && strncmp(json_string_value(each), prefix, strlen(prefix)) == 0)
            return true;
    }
    return false;
}

/* Keeps the results in `known`, because listing the interfaces for each peer would be slow. */
static bool ip_is_own(json_t *known, const char *ip)
{
    if (json_object_get(known, ip) == NULL)
        json_object_set_new(known, ip, json_boolean(own_ip_exists(ip)));
    return json_is_true(json_object_get(known, ip));
}

static void machine_warn_other(const struct client *client, const char *id, const char *own_name)
{
    auto_free char *escaped = client_escape(id);
    auto_free char *path = memory_format("/v1/peers/%s", escaped);
    json_auto_t *peer = client_look(client, client->nodes.urls[0], path);
    const char *machine = json_text_of(peer, "maintenance_machine");

    if (machine != NULL && strcmp(machine, own_name) != 0)
        output_say("warning: the node %s still keeps %s in maintenance; if that node is gone for "
                   "good, use `aurora forget`",
                   machine, id);
}

/* A peer's home node applies the maintenance, and other nodes know only the addresses that this one
 * advertises. Names their peers at the machine's other addresses, or after `off`, the peers that
 * another node keeps in maintenance. */
static void machine_warn_uncovered(const struct client *client, bool is_on)
{
    const char *url = client->nodes.urls[0];
    json_auto_t *members = client_look(client, url, "/v1/members");
    json_auto_t *list = client_look(client, url, "/discover?with_health=true&limit=100000");
    json_auto_t *known = json_object();
    const json_t *self = member_with(members, "self", json_true()), *peer;
    char ip[INET6_ADDRSTRLEN];
    size_t i;

    json_array_foreach(json_object_get(list, "peers"), i, peer) {
        if (self == NULL || !own_ip_parse(json_text_in(peer, "address"), ip) ||
            own_ip_is_loopback(ip) || !ip_is_own(known, ip))
            continue;
        const char *id = json_text_in(peer, "peer_id"), *name = json_text_in(self, "name");
        bool is_covered = json_is_true(json_object_get(peer, "maintenance"));
        auto_free char *quoted = memory_shell_word(id);
        if (!is_on && is_covered)
            machine_warn_other(client, id, name);
        if (is_on && !is_covered && strcmp(json_text_in(peer, "home"), name) != 0 &&
            !member_advertises(self, ip))
            output_say("warning: the peer at %s may keep its traffic, because it is registered at "
                       "another node; if it runs here, use `aurora maintenance %s%s on`",
                       ip, shell_operand_prefix(span_of_text(id)), quoted);
    }
}

static enum exit_status machine_set(const struct request *request, bool is_on)
{
    const char *reason = request_option(request, "reason");
    long until_ms = client_now_ms() + request->client.timeout_ms;
    char *response;

    if (request_option(request, "wait") != NULL && request_option(request, WAIT_ALONE) == NULL)
        return request_refuse(request, "with --machine, --wait takes no value");
    if (reason != NULL && !request_is_text(request, "--reason", reason))
        return EXIT_USAGE;
    json_auto_t *command =
        json_pack("{sssbss*}", "command", "maintenance", "on", is_on, "reason", reason);
    auto_free char *text = memory_own(json_dumps(command, JSON_COMPACT));
    enum exit_status status = request_tell(request, text, &response);
    if (status != EXIT_DONE)
        return status;
    request_conclude(request, response,
                     is_on ? "this machine is in maintenance"
                           : "this machine is no longer in maintenance");
    machine_warn_uncovered(&request->client, is_on);
    while (request_option(request, WAIT_ALONE) != NULL &&
           !machine_is_confirmed(&request->client, is_on)) {
        if (client_now_ms() >= until_ms) {
            output_say("--wait: not all nodes confirmed the change; see `aurora members --all`");
            return EXIT_DIFFERENT;
        }
        poll(NULL, 0, SURVEY_AGAIN_MS);
    }
    return EXIT_DONE;
}

static enum exit_status maintenance_run(const struct request *request)
{
    const char *state = request->words[request->word_count - 1];
    bool is_machine = request_option(request, "machine") != NULL;
    bool is_on = strcmp(state, "on") == 0;
    bool drains = is_on && request_option(request, WAIT_ALONE) != NULL;
    long delay_ms;

    if (request->word_count + is_machine != 2)
        return request_refuse(request,
                              "expected either a peer's ID or --machine, and then on or off");
    if (!is_on && strcmp(state, "off") != 0)
        return request_refuse(request, "expected on or off, not \"%.40s\"", state);
    if (!drains && request_option(request, "drain-delay") != NULL)
        return request_refuse(request, "--drain-delay requires `on`, and --wait without a value");
    if (!write_read_delay(request, &delay_ms))
        return EXIT_USAGE;
    enum exit_status status =
        is_machine ? machine_set(request, is_on)
                   : health_report_send(request, json_pack("{sb}", "maintenance", is_on),
                                        is_on ? "is in maintenance" : NULL);
    if (is_on && !is_machine && status == EXIT_DONE)
        generated_id_warn(request->words[0]);
    if (!is_on && status == EXIT_NOT_FOUND)
        output_say("a stopped peer keeps its maintenance; start it, and run this command again");
    if (drains && (status == EXIT_DONE || status == EXIT_DIFFERENT))
        poll(NULL, 0, (int)delay_ms);
    return status;
}

#define REPORT_HELP                                                                              \
    "  --reason TEXT    shown by `aurora peers` and `aurora why`; at most 100 bytes\n" WAIT_HELP \
    "\n"                                                                                         \
    "If the peer has a lease token, pass it with --token, or use an administrator's access\n"    \
    "token. If the local node has a --key-file, root and the node's own user get one\n"          \
    "automatically. So on an installed node, use sudo for a service under `aurora run`.\n"       \
    "\n"

const struct command command_health = {
    .name = "health",
    .arguments = "ID healthy|unhealthy",
    .summary = "Report a peer as healthy or unhealthy",
    .help = "An unhealthy peer receives no traffic as long as a healthy one is available. If its\n"
            "health check fails, the peer is unhealthy regardless of what you report.\n"
            "The report lasts until the peer is reported as healthy, or is removed.\n"
            "\n" REPORT_HELP "example: sudo aurora health web-1 unhealthy --reason 'disk full'",
    .options = "reason wait ",
    .words_min = 2,
    .words_max = 2,
    .run = health_run,
};

const struct command command_maintenance = {
    .name = "maintenance",
    .arguments = "ID|--machine on|off",
    .summary = "Take a peer or this machine out of service, or put it back",
    .help =
        "A peer in maintenance stays listed, but gets no traffic or jobs, except requests\n"
        "addressed to its ID. That lasts if it restarts with the same ID within 10 minutes.\n"
        "\n"
        "  --machine        all peers on the local node's machine, including those that start\n"
        "                   later, and after a reboot\n"
        "  --wait           without a value: wait until the peer can be stopped, which is when\n"
        "                   all running nodes have confirmed and --drain-delay has passed. The\n"
        "                   exit status is 7 if one did not confirm\n" DELAY_HELP REPORT_HELP
        "example: sudo aurora maintenance --machine on --reason 'kernel update'\n"
        "example: sudo aurora maintenance web-1 on --wait && sudo systemctl stop web",
    .options = "reason wait drain-delay ",
    .flags = "machine ",
    .words_min = 1,
    .words_max = 2,
    .run = maintenance_run,
};

const struct command command_weight = {
    .name = "weight",
    .arguments = "ID N|default",
    .summary = "Change a running peer's share of the traffic",
    .help =
        "The weight, from 1 to 1000, overrides that of the peer's registration until you set it\n"
        "to default. It lasts if the peer restarts with the same ID within 10 minutes.\n"
        "\n"
        "A peer's share is its weight divided by the sum for its service, and a terminal shows "
        "it.\n"
        "The default is 1, so for a canary, first give the other peers a weight such as 100.\n"
        "\n" REPORT_HELP "example: sudo aurora weight web-canary 10 --reason 'rollout, step 2'",
    .options = "reason wait ",
    .words_min = 2,
    .words_max = 2,
    .run = weight_run,
};

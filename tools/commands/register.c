// SPDX-License-Identifier: Apache-2.0
/* register.c - aurora register, heartbeat and deregister: manage a peer's lease */
#include <unistd.h>

#include "tools/client/command.h"
#include "tools/client/memory.h"
#include "tools/client/mistyped.h"
#include "tools/client/write.h"

static enum exit_status run_register(const struct request *request)
{
    bool is_terminal = isatty(STDOUT_FILENO);
    const struct column columns[] = {
        {"peer", "peer_id"},
        {"address", "address"},
        {"port", "port"},
        {"archetypes", "archetypes"},
        {"home", "home"},
        {is_terminal ? "TTL (seconds)" : "expires in s",
         is_terminal ? "ttl_seconds" : "expires_in"},
        {"lease token", "lease_token"},
    };
    json_auto_t *answer = NULL;
    const char *id = request_option(request, "id");
    if (request->word_count == 0 && id == NULL)
        return request_refuse(request, "an argument is missing");
    if (request->word_count > 0 && id != NULL)
        return request_refuse(request, "give the ID either as an argument or in --id; for the "
                                       "service's name, use --archetype");
    auto_free char *body = request_registration(request, id != NULL ? id : request->words[0], 0, 0);
    if (body == NULL)
        return EXIT_USAGE;
    enum exit_status status = write_send(request, "POST", "/v1/peers", body, &answer);
    if (answer != NULL)
        output_fields(answer, columns, sizeof columns / sizeof *columns);
    return status;
}

static enum exit_status run_heartbeat(const struct request *request)
{
    enum exit_status status = request_change(request, "POST", "/v1/peers", request->words[0],
                                             "/heartbeat", NULL, "has been renewed");
    if (status == EXIT_NOT_FOUND)
        mistyped_peer(&request->client, request->words[0]);
    return status;
}

static enum exit_status run_deregister(const struct request *request)
{
    return write_change_peer(request, "DELETE", "", NULL, "has been deregistered");
}

const struct command command_register = {
    .name = "register",
    .arguments = "ID [OPTION]...",
    .summary = "Register a peer with the cluster",
    .help =
        "  --id ID          another way to give the ID, as for `aurora run`\n" REGISTRATION_HELP
        "  --weight N       the peer's relative share of the traffic; 1 to 1000 (default: 1)\n"
        "  --check PATH     add a health check: the node requests PATH from this machine at the\n"
        "                   peer's port, and a 2xx response counts as a heartbeat. Use `tcp` to\n"
        "                   check only that the port accepts connections\n"
        "  --check-port N   the port to check (default: --port)\n"
        "  --check-interval TIME\n"
        "                   the time between checks; 1s to 2m (default: 5s)\n"
        "  --check-timeout TIME\n"
        "                   how long a check may take; 1s to 10s (default: 2s)\n"
        "  --check-failures N\n"
        "                   consecutive failures that make the peer unhealthy (default: 1)\n"
        "  --check-successes N\n"
        "                   consecutive successes that make the peer healthy (default: 1)\n"
        "  --check-host HOST\n"
        "                   the check's Host header, and the name in the server's certificate\n"
        "  --check-https    use HTTPS for the check\n"
        "  --check-no-verify\n"
        "                   accept any certificate\n"
        "  --permanent      keep the peer listed while its check fails, so that it returns after "
        "an\n"
        "                   outage of any length; only a deregistration or a successor ends it\n"
        "\n"
        "Prints a lease token, which you need for `aurora heartbeat` and `aurora deregister`.\n"
        "\n"
        "example: aurora register printer-1 --archetype printer --port 9100 --ttl 5m",
    .options = "id " CHECK_OPTIONS REGISTRATION_OPTIONS,
    .flags = "permanent " CHECK_FLAGS,
    .words_max = 1,
    .run = run_register,
};

const struct command command_heartbeat = {
    .name = "heartbeat",
    .arguments = "ID --lease-token TOKEN",
    .summary = "Renew a peer's registration",
    .help = "example: aurora heartbeat printer-1 --lease-token TOKEN",
    .options = "",
    .words_min = 1,
    .words_max = 1,
    .run = run_heartbeat,
};

const struct command command_deregister = {
    .name = "deregister",
    .arguments = "ID [--lease-token TOKEN]",
    .summary = "Remove a peer from the registry",
    .help = "If the peer has a lease token, pass it with --lease-token. In a cluster with a key,\n"
            "an administrator can remove a peer without its token; see `aurora help token`.\n"
            "\n" WAIT_HELP "\n"
            "example: aurora deregister printer-1 --lease-token TOKEN",
    .options = "wait ",
    .words_min = 1,
    .words_max = 1,
    .run = run_deregister,
};

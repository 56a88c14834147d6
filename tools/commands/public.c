// SPDX-License-Identifier: Apache-2.0
/* public.c - aurora public: checks the command line, and runs packaging/public/main.bash */
#include <errno.h>
#include <unistd.h>

#include "tools/client/command.h"
#include "tools/client/local.h"
#include "tools/client/memory.h"
#include "tools/client/mistyped.h"
#include "tools/setup/program.h"

#define UP_OPTIONS "can publish origin relay-limit host acme "
#define UP_FLAGS \
    "agree-tos require-token no-require-token publish-peers behind-proxy no-behind-proxy yes "

static const struct action {
    const char *name, *options;
    size_t arguments_min, arguments_max;
} actions[] = {
    {"up", UP_OPTIONS UP_FLAGS, 0, 1}, {"check", "", 0, 0}, {"renew", "", 0, 0},
    {"invite", "host yes ", 1, 1},     {"join", "", 2, 2},  {"down", "", 0, 0},
};

static enum exit_status run_script(const struct request *request)
{
    auto_free char *script = program_beside("../lib/aurora/public/main.bash");
    auto_free char *folder = program_beside("");
    if (access(script, R_OK) != 0) {
        output_say("this command needs an installed node, but %s is missing; see "
                   "docs/operate/install.md",
                   script);
        return EXIT_REFUSED;
    }
    char *options[ARGUMENTS_MAX] = {0};
    const char *words[2 * ARGUMENTS_MAX] = {"bash", script, folder, request->words[0]};
    size_t count = 4;
    for (size_t i = 0; i < request->option_count; i++) {
        options[i] = memory_format("%s=%s", request->options[i].name, request->options[i].value);
        words[count++] = options[i];
    }
    words[count++] = "--";
    for (size_t i = 1; i < request->word_count; i++)
        words[count++] = request->words[i];
    execv("/bin/bash", (char *const *)(void *)words);
    output_say("cannot run /bin/bash: %s", strerror(errno));
    for (size_t i = 0; i < request->option_count; i++)
        free(options[i]);
    return EXIT_REFUSED;
}

static enum exit_status run_public(const struct request *request)
{
    const struct action *action = NULL;
    for (size_t i = 0; i < sizeof actions / sizeof *actions; i++)
        if (strcmp(actions[i].name, request->words[0]) == 0)
            action = &actions[i];
    if (action == NULL)
        return request_refuse(request, "unknown action \"%s\"", request->words[0]);
    if (request->word_count - 1 < action->arguments_min)
        return request_refuse(request, "an argument is missing");
    if (request->word_count - 1 > action->arguments_max)
        return request_refuse(request, "unexpected argument \"%s\"",
                              request->words[action->arguments_max + 1]);
    for (size_t i = 0; i < request->option_count; i++)
        if (!has_option_name(action->options, request->options[i].name))
            return request_refuse(request, "--%s belongs to `aurora public up`",
                                  request->options[i].name);
    if (request_option(request, "publish-peers") != NULL)
        return request_refuse(request, "--publish-peers has been removed; name the archetypes that "
                                       "visitors may see with --publish NAME,NAME");
    if (request->data != NULL && strcmp(request->data, SERVICE_DATA) != 0)
        return request_refuse(request, "--data: %s is not the directory of the installed service",
                              request->data);
    return run_script(request);
}

const struct command command_public = {
    .name = "public",
    .arguments = "up [NAME] | check | renew | invite HOST | down",
    .summary = "Open this machine to browsers on the internet, with HTTPS and TURN",
    .help =
        "On a Debian host, point the DNS name NAME at its IPv4 address, and open TCP ports 80,\n"
        "443 and 3479, and UDP ports 3478, 3479 and 49152-65535. Pages then need only the URL.\n"
        "\n"
        "  up               set up HAProxy, coturn and a certificate, check them, and print the\n"
        "                   URL. Repeat it to change an option, or to repair the site\n"
        "  check            try the address, the certificate, HTTPS, a WebSocket, STUN and each\n"
        "                   relay. A failure gives status 8, and shows in `aurora problems` and\n"
        "                   at /public-health. Warns if the host's own firewall may block a port.\n"
        "                   Shows what the relay has sent and dropped in the last 24 hours\n"
        "  renew            replace the certificate and the token if needed, apply new addresses\n"
        "                   and updates of HAProxy and coturn, and check. A timer does this every\n"
        "                   hour, and every 20 seconds while the check fails\n"
        "  invite           print a line that adds the machine with the DNS name HOST. It ends\n"
        "                   with `aurora public join`, which copies this host's options. While a\n"
        "                   host's node is down, the other A records of NAME take its visitors\n"
        "  down             undo `up`, but keep Debian's packages and the certificate\n"
        "\n"
        "The options of `up` are remembered until `down`:\n"
        "\n"
        "  --agree-tos      accept the certificate authority's terms of service\n"
        "  --can PERMISSION what visitors may do; may be repeated (`aurora help token`). The\n"
        "                   default is read, register, send, rooms and signalling: anybody can\n"
        "                   register, and list the peers that are no services\n"
        "  --publish NAMES  let visitors see these services on all hosts, as in web,api-*. By\n"
        "                   default, all are hidden. `up` refuses a cluster with peers that are\n"
        "                   no services, unless this names their archetypes too\n"
        "  --require-token  refuse requests without an access token\n"
        "  --no-require-token\n"
        "                   admit them again\n"
        "  --origin ORIGIN  allow only this site's pages; may be repeated (default: all)\n"
        "  --relay-limit N  the most that this host relays, in Mbit/s (default: 20)\n"
        "  --behind-proxy   leave ports 80 and 443 and the certificate to your web server, which\n"
        "                   forwards to 127.0.0.1:4779. There is then no TURN on port 443\n"
        "  --no-behind-proxy\n"
        "                   serve ports 80 and 443 again\n"
        "  --host HOST      this host's own DNS name, if several share NAME; also for `invite`\n"
        "  --acme URL       the certificate authority's directory (default: Let's Encrypt)\n"
        "\n"
        "If a new name or fewer permissions would stop pages, `up` lists them, and asks first:\n"
        "\n"
        "  --yes            skip the confirmation; required without a terminal\n"
        "\n"
        "example: sudo aurora public up p2p.example.net --agree-tos\n"
        "example: sudo aurora public up --relay-limit 5\n"
        "example: sudo aurora public invite two.example.net --host one.example.net",
    .options = UP_OPTIONS,
    .flags = UP_FLAGS,
    .words_min = 1,
    .words_max = 3,
    .run = run_public,
};

// SPDX-License-Identifier: Apache-2.0
/* serve_warning.c - warns if `aurora serve` offers more than its user probably intends */
#include "addons/jobs/proxy/serve_warning.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "tools/client/json_text.h"

/* Jobs wait while we ask the node, so give up soon. */
#define STATUS_MS 2000

/* Returns the member `open_to` of GET /v1/status, or NULL. */
static json_t *node_open_to(const struct session *session)
{
    const struct client client = {.timeout_ms = STATUS_MS};
    struct client_said said;
    client_ask(&client, session->url, "GET", "/v1/status", NULL, &said);
    json_auto_t *status = said.http == 200 ? json_text_read(said.text, 0) : NULL;
    free(said.text);
    return json_incref(json_object_get(status, "open_to"));
}

void serve_warning_print(const struct session *session)
{
    static bool has_warned;
    if (has_warned)
        return;
    has_warned = true;
    bool runs_command = session->request->word_count > 0;
    const char *use = runs_command ? "run this command" : "use this server";
    json_auto_t *open_to = node_open_to(session);
    const char *who = json_is_string(open_to) ? json_string_value(open_to) : "";
    if (strcmp(who, "network") == 0)
        output_say("WARNING: anyone who can reach this cluster over the network can %s. Start "
                   "every node with --key-file and --access all (`aurora help token`)",
                   use);
    else if (strcmp(who, "machine") == 0 && isatty(STDERR_FILENO))
        output_say("every user of this machine can %s; on a shared machine, start the node with "
                   "--key-file and --access all",
                   use);
    if (runs_command && geteuid() == 0)
        output_say("WARNING: the command runs as root, for everyone who can send it a job. Run "
                   "`aurora serve` as an ordinary user, with a token in " CLIENT_API_KEY
                   " (`aurora help token`)");
}

// SPDX-License-Identifier: Apache-2.0
/* listen.c - aurora listen: registers a peer, and prints the messages that it receives */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "tools/client/json_text.h"
#include "tools/client/memory.h"
#include "tools/client/session.h"
#include "tools/commands/message.h"

/* --- Groups --- */

/* Rejoins the groups after each reconnection, since memberships end with the connection. */
static void join_groups(struct session *session)
{
    const struct request *request = session->request;
    for (size_t i = 0; i < request->option_count; i++) {
        if (strcmp(request->options[i].name, "group") != 0)
            continue;
        json_auto_t *join =
            json_pack("{s:s, s:s}", "type", "join", "group", request->options[i].value);
        auto_free char *text = memory_own(json_dumps(join, JSON_COMPACT));
        session_send(session, text);
    }
}

static void show_missed(const json_t *missed)
{
    auto_free char *group = output_cell(json_object_get(missed, "group"));
    output_say("%lld messages to %s are missing here",
               (long long)json_integer_value(json_object_get(missed, "count")), group);
}

/* --- Session callbacks --- */

static void listen_on_ready(struct session *session, const char *text, const json_t *registered)
{
    auto_free char *id = output_cell(json_object_get(registered, "peer_id"));
    output_say("%s listens at %s", id, session->url);
    if (session->request->wants_json)
        output_line(text);
    fflush(stdout);
    join_groups(session);
}

static void listen_on_hear(struct session *session, const char *text, const json_t *said)
{
    const char *type = json_text_of(said, "type");
    if (strcmp(type, "missed") == 0)
        show_missed(said);
    if (strcmp(type, "message") != 0)
        return;
    if (session->request->wants_json)
        output_line(text);
    else
        message_show(text, said);
    /* Ending the session leaves this message and all later ones unacknowledged. */
    if (fflush(stdout) != 0 || ferror(stdout))
        session_end(session, EXIT_REFUSED);
}

static enum exit_status listen_run(const struct request *request)
{
    static const struct session_functions functions = {.ready = listen_on_ready,
                                                       .hear = listen_on_hear};
    char name[SESSION_NAME_SIZE];
    struct session session = {.request = request, .functions = &functions, .takes_messages = true};
    for (size_t i = 0; i < request->option_count; i++)
        if (strcmp(request->options[i].name, "group") == 0 &&
            !request_is_text(request, "--group", request->options[i].value))
            return EXIT_USAGE;
    session_name(name);
    session.registration = request_registration(
        request, request->word_count > 0 ? request->words[0] : name, SESSION_TTL_S, 0);
    if (session.registration == NULL)
        return EXIT_USAGE;
    session_take_token(&session, request->word_count > 0 ? request->words[0] : NULL);
    session_recall(&session, request->word_count > 0 ? request->words[0] : NULL);
    return session_run(&session);
}

const struct command command_listen = {
    .name = "listen",
    .arguments = "[ID] [OPTION]...",
    .summary = "Be a peer, and print what others send it",
    .help =
        "Registers the peer ID (default: a random name, printed on standard error), keeps it\n"
        "registered, and removes it after Ctrl-C. If this program is killed, you can be the same "
        "peer\n"
        "again at once. For others it is gone within 15 s, or as --ttl says. Each message is a "
        "line\n"
        "with its time, its sender and its text. A message is acknowledged once it has been\n"
        "written out. After a write error, the command exits with 3, and the rest stay queued.\n"
        "Others write to the peer with `aurora send`, in a browser or in Python.\n"
        "\n"
        "  --group NAME     also print what is published in this group; may be "
        "repeated\n" REGISTRATION_HELP
        "  --node URL       repeat it, and the next node takes over when one is gone; nobody sees\n"
        "                   the peer as gone, and messages wait 5 s for it\n"
        "  --token TOKEN    the peer is registered already, with this token\n"
        "  --json           print each message as one line of JSON with `from` and `data`; before\n"
        "                   them, and after each change of the node, one with the type registered\n"
        "\n"
        "example: aurora listen alice\n"
        "         aurora send alice 'Hello!'                            (in another terminal)\n"
        "example: aurora listen --json | jq --unbuffered 'select(.type == \"message\").data'",
    .options = "group " REGISTRATION_OPTIONS,
    .words_max = 1,
    .run = listen_run,
};

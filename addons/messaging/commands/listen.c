// SPDX-License-Identifier: Apache-2.0
/* listen.c - aurora listen: registers a peer, and prints the messages that it receives */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "addons/messaging/commands/message.h"
#include "tools/client/json_text.h"
#include "tools/client/memory.h"
#include "tools/client/session.h"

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
    output_say("missed %lld messages published to %s",
               (long long)json_integer_value(json_object_get(missed, "count")), group);
}

/* --- Session callbacks --- */

static void listen_on_ready(struct session *session, const char *text, const json_t *registered)
{
    auto_free char *id = output_cell(json_object_get(registered, "peer_id"));
    /* The session has printed this warning. No message would ever arrive. */
    if (strstr(json_text_in(registered, "warning"), "(--messages off)") != NULL) {
        session_end(session, EXIT_NOT_FOUND);
        return;
    }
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

/* --- The command line --- */

/* Returns true if the peer is a service, unless it may be an earlier run of this command. */
static bool would_replace(const json_t *peer, const char *registration)
{
    json_auto_t *own = json_text_read(registration, 0);
    json_auto_t *reader = json_pack("[s]", "agent"); /* the listing of a mailbox's reader */
    const json_t *archetypes = json_object_get(peer, "archetypes");
    json_int_t port = json_integer_value(json_object_get(peer, "port"));
    bool has_archetypes = json_array_size(archetypes) > 0 && !json_equal(archetypes, reader);
    const json_t *metadata = json_object_get(peer, "metadata");
    bool has_metadata = json_array_size(archetypes) == 0 && json_object_size(metadata) > 0 &&
                        json_object_get(metadata, "client") == NULL; /* Python's default */
    if (port == 0 && !has_archetypes && !has_metadata)
        return false;
    for (size_t i = 0; has_archetypes && i < json_array_size(archetypes); i++)
        if (!json_equal(json_array_get(archetypes, i),
                        json_array_get(json_object_get(own, "archetypes"), i)))
            return true;
    return !json_equal(json_object_get(peer, "ttl_seconds"), json_object_get(own, "ttl_seconds")) ||
           json_object_get(peer, "check") != NULL ||
           port != json_integer_value(json_object_get(own, "port"));
}

/* A peer is the user's own if the user has its token, which the node checks. That may also be the
 * token from the user's lease key. The Python library's peers have none by default. */
static bool is_claimed(const struct request *request, const json_t *peer)
{
    bool is_described =
        request_option(request, "archetype") != NULL || request_option(request, "port") != NULL;
    return request->client.token != NULL ||
           (is_described && (json_is_true(json_object_get(peer, "has_token")) ||
                             json_object_get(json_object_get(peer, "metadata"), "client") != NULL));
}

static bool names_service(const struct request *request, const char *registration)
{
    const struct client *client = &request->client;
    auto_free char *id = client_escape(request->words[0]);
    json_auto_t *peer = NULL;
    auto_free char *path = memory_format("/v1/peers/%s", id);
    for (size_t i = 0; i < client->nodes.count && peer == NULL; i++)
        peer = client_look(client, client->nodes.urls[i], path);
    return !is_claimed(request, peer) && would_replace(peer, registration);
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
    session.wait = request_option(request, "wait");
    session.registration = request_registration(
        request, request->word_count > 0 ? request->words[0] : name, SESSION_TTL_S, 0);
    if (session.registration == NULL)
        return EXIT_USAGE;
    if (request->word_count > 0 && names_service(request, session.registration)) {
        output_say("%s is a registered service, which this command would replace; use `aurora "
                   "read` for its messages, choose a different ID, or confirm with its --token",
                   request->words[0]);
        free(session.registration);
        return EXIT_REFUSED;
    }
    session_take_token(&session, request->word_count > 0 ? request->words[0] : NULL);
    session_recall(&session, request->word_count > 0 ? request->words[0] : NULL);
    return session_run(&session);
}

const struct command command_listen = {
    .name = "listen",
    .arguments = "[ID] [OPTION]...",
    .summary = "Register as a peer and print incoming messages",
    .help =
        "Registers a peer and keeps it registered until you press Ctrl-C. Without ID, a random ID\n"
        "is chosen and printed on standard error. Other peers can send it messages with\n"
        "`aurora send` or a client library. Each message is printed as one line with its time,\n"
        "sender and text, and is then acknowledged. After a write error, the command exits with\n"
        "status 3, and the remaining messages stay queued.\n"
        "\n"
        "If this program is killed, you can restart it with the same ID immediately. Otherwise\n"
        "the peer expires within 15 s, or after --ttl. To replace a registered service, pass its\n"
        "--token (any text if it has none), or for one of your own, --archetype or --port.\n"
        "\n"
        "  --group NAME     also print messages published to this group; may be "
        "repeated\n" REGISTRATION_HELP
        "  --node URL       may be repeated; if a node fails, the next one takes over. The peer\n"
        "                   stays registered, and its messages are held for 5 s in the meantime\n"
        "  --token TOKEN    the lease token, if the peer is already registered (also "
        "--lease-token)\n"
        "  --json           print each message as one line of JSON with `from` and `data`. A line\n"
        "                   of type `registered` is printed on each connection to a node\n"
        "\n"
        "example: aurora listen alice\n"
        "         aurora send alice 'Hello!'                            # in another terminal\n"
        "example: aurora listen --json | jq --unbuffered 'select(.type == \"message\").data'",
    .options = "group " REGISTRATION_OPTIONS,
    .words_max = 1,
    .run = listen_run,
};

// SPDX-License-Identifier: Apache-2.0
/* token.c - aurora token: creates, lists, shows and revokes access tokens */
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "crypto/jws.h"
#include "tools/client/admin.h"
#include "tools/client/command.h"
#include "tools/client/json_text.h"
#include "tools/client/memory.h"
#include "tools/client/mistyped.h"

/* --- aurora token new --- */

/* Converts --for to the token's lifetime. Prints an error and returns false if it is invalid. */
static bool read_duration(const struct request *request, json_t *grant)
{
    long seconds = 0;
    /* The node has a lower limit, and explains it. */
    if (!request_seconds(request, "for", 1, INT32_MAX, &seconds))
        return false;
    if (seconds != 0)
        json_object_set_new(grant, "for_seconds", json_integer(seconds));
    return true;
}

static json_t *read_grant(const struct request *request)
{
    json_t *grant = json_object(), *can = json_array();
    json_object_set_new(grant, "can", can);
    for (size_t i = 0; i < request->option_count; i++)
        if (strcmp(request->options[i].name, "can") == 0)
            json_array_append_new(can, json_string(request->options[i].value));
    if (request_option(request, "name") != NULL)
        json_object_set_new(grant, "name", json_string(request_option(request, "name")));
    if (json_array_size(can) > 0 && read_duration(request, grant))
        return grant;
    if (json_array_size(can) == 0)
        request_refuse(request, "--can is missing: specify at least one permission");
    json_decref(grant);
    return NULL;
}

/* Requests a new token: from any node if the user has an administrator's token, or else from the
 * local node. */
static enum exit_status ask_for_token(const struct request *request, json_t *grant, char **text)
{
    auto_free char *line = NULL;
    json_auto_t *answer = NULL, *command = NULL;
    enum exit_status status;
    if (!admin_has_token() && request->data != NULL) {
        command = json_pack("{s:s, s:O}", "command", "token", "grant", grant);
        line = json_dumps(command, JSON_COMPACT);
        status = request_tell(request, line, text);
    } else {
        line = json_dumps(grant, JSON_COMPACT);
        status = client_call(&request->client, "POST", "/v1/tokens", line, text, &answer);
    }
    return status;
}

static enum exit_status token_run_new(const struct request *request)
{
    auto_free char *text = NULL;
    json_auto_t *grant = read_grant(request);
    if (grant == NULL)
        return EXIT_USAGE;
    enum exit_status status = ask_for_token(request, grant, &text);
    if (status != EXIT_DONE)
        return status;
    json_auto_t *answer = json_text_read(text, 0);
    const char *token = json_text_of(answer, "token");
    if (token == NULL) {
        output_say("the node's response contains no token");
        return EXIT_NO_NODE;
    }
    if (json_text_of(answer, "warning") != NULL)
        output_say("warning: %s", json_text_of(answer, "warning"));
    if (request->wants_json)
        output_json(text);
    else
        output_tell("%s", token);
    return EXIT_DONE;
}

/* --- aurora token show --- */

/* Decodes a token's claims, without verifying it. Returns NULL if the text is not a token. */
static json_t *claims_of(const char *token)
{
    char payload[JWS_PAYLOAD_MAX_BYTES + 1];
    size_t len;
    if (!jws_read(token, strlen(token), payload, &len))
        return NULL;
    payload[len] = '\0';
    json_t *claims = json_text_read(payload, 0);
    if (json_is_string(json_object_get(claims, "jti")))
        return claims;
    json_decref(claims);
    return NULL;
}

static void set_time(json_t *shown, const char *key, const json_t *claims, const char *claim)
{
    char text[64] = "";
    time_t time = (time_t)json_integer_value(json_object_get(claims, claim));
    struct tm parts;
    if (gmtime_r(&time, &parts) != NULL)
        strftime(text, sizeof text, "%Y-%m-%d %H:%M:%S UTC", &parts);
    json_object_set_new(shown, key, json_string(text));
}

static enum exit_status run_show(const struct request *request)
{
    static const struct column columns[] = {
        {"name", "name"},    {"cluster", "cluster"}, {"permissions", "rights"},
        {"created", "made"}, {"expires", "ends"},    {"expired", "is_over"},
        {"id", "id"},
    };
    json_auto_t *claims = claims_of(request->words[1]), *shown = json_object();
    if (claims == NULL) {
        return request_refuse(request, "this is not an access token");
    }
    json_object_set(shown, "name", json_object_get(claims, "sub"));
    json_object_set(shown, "cluster", json_object_get(claims, "aud"));
    json_t *public_scope = json_object_get(claims, "public_scope");
    json_object_set(shown, "rights",
                    public_scope != NULL ? public_scope : json_object_get(claims, "scope"));
    json_object_set(shown, "id", json_object_get(claims, "jti"));
    set_time(shown, "made", claims, "iat");
    set_time(shown, "ends", claims, "exp");
    json_object_set_new(
        shown, "is_over",
        json_boolean(json_integer_value(json_object_get(claims, "exp")) <= time(NULL)));
    auto_free char *text = json_dumps(shown, JSON_COMPACT);
    if (request->wants_json)
        output_json(text);
    else
        output_fields(shown, columns, sizeof columns / sizeof *columns);
    return EXIT_DONE;
}

/* --- aurora token list --- */

/* Shortens a time to minutes, and drops the time zone, which the column's title shows. */
static void set_minute(json_t *token, const char *key)
{
    const char *time = json_string_value(json_object_get(token, key));
    if (time != NULL && strlen(time) >= 16)
        json_object_set_new(token, key, json_sprintf("%.10s %.5s", time, time + 11));
}

static const char *state_of(const json_t *token)
{
    if (json_is_true(json_object_get(token, "revoked")))
        return "revoked";
    if (json_is_true(json_object_get(token, "expired")))
        return "expired";
    return json_is_true(json_object_get(token, "outlives_key")) ? "good" : "expires with its key";
}

static enum exit_status run_list(const struct request *request)
{
    static const struct column columns[] = {
        {"NAME", "name"},       {"STATE", "state"}, {"MADE (UTC)", "made"},
        {"ENDS (UTC)", "ends"}, {"ID", "id"},       {"RIGHTS", "rights"},
    };
    /* Pipes keep the titles above, since scripts may rely on them. */
    static const struct column readable[] = {
        {"NAME", "name"},          {"STATE", "state"}, {"CREATED (UTC)", "made"},
        {"EXPIRES (UTC)", "ends"}, {"ID", "id"},       {"PERMISSIONS", "rights"},
    };
    json_t *answer, *token;
    size_t index;
    enum exit_status status = request_ask(request, "GET", "/v1/tokens", NULL, &answer);
    json_array_foreach(json_object_get(answer, "tokens"), index, token) {
        json_object_set_new(token, "state", json_string(state_of(token)));
        set_minute(token, "made");
        set_minute(token, "ends");
    }
    if (answer != NULL)
        output_table(json_object_get(answer, "tokens"), isatty(STDOUT_FILENO) ? readable : columns,
                     sizeof columns / sizeof *columns);
    json_decref(answer);
    return status;
}

/* --- aurora token --- */

/* Returns true if the node's list of tokens is available, and lacks this ID. */
static bool id_is_unlisted(const struct client *client, const char *id)
{
    const struct nodes *nodes = &client->nodes;
    if (nodes->last >= nodes->count)
        return false;
    json_auto_t *answer = client_look(client, nodes->urls[nodes->last], "/v1/tokens");
    json_t *token;
    size_t index;
    json_array_foreach(json_object_get(answer, "tokens"), index, token) {
        const char *listed = json_text_of(token, "id");
        if (listed != NULL && strcmp(listed, id) == 0)
            return false;
    }
    return answer != NULL;
}

static enum exit_status run_revoke(const struct request *request)
{
    json_auto_t *claims = claims_of(request->words[1]);
    const char *id = json_text_of(claims, "jti");
    bool is_unlisted = id == NULL && id_is_unlisted(&request->client, request->words[1]);
    enum exit_status status =
        request_change(request, "DELETE", "/v1/tokens", id != NULL ? id : request->words[1], "",
                       NULL, "has been revoked");
    if (status == EXIT_DONE && is_unlisted)
        output_say("warning: this ID was not in `aurora token list`; if you mistyped it, the token "
                   "that you meant is still valid");
    return status;
}

static enum exit_status run_token(const struct request *request)
{
    const char *what = request->words[0];
    if (strcmp(what, "new") == 0 && request->word_count == 1)
        return token_run_new(request);
    if (strcmp(what, "show") == 0 && request->word_count == 2)
        return run_show(request);
    if (strcmp(what, "revoke") == 0 && request->word_count == 2)
        return run_revoke(request);
    if (strcmp(what, "list") == 0 && request->word_count == 1)
        return run_list(request);
    if (has_option_name("new list", what))
        return request_refuse(request, "`aurora token %s` takes no arguments", what);
    if (has_option_name("show revoke", what))
        return request_refuse(request, "`aurora token %s` requires a token", what);
    return mistyped_subcommand(request, "new list show revoke");
}

const struct command command_token = {
    .name = "token",
    .arguments = "new --can PERMISSION... | list | show TOKEN | revoke TOKEN",
    .summary = "Create, list, inspect or revoke access tokens",
    .help =
        "  --can PERMISSION what the token allows; may be repeated:\n"
        "                     read                    list and watch peers and nodes\n"
        "                     register                register, renew and remove peers\n"
        "                     register:ARCHETYPE      only matching peers; * matches anything\n"
        "                     register:ARCHETYPE/ID   only those with a matching id\n"
        "                     register:turn, register:stun\n"
        "                                             servers that browsers are sent to; neither\n"
        "                                             register nor * includes these\n"
        "                     send                    messages and jobs to all peers and groups\n"
        "                     send:ARCHETYPE          only to peers with this archetype\n"
        "                     send:ARCHETYPE/ID       and a matching id; send:*/kai is only kai\n"
        "                     rooms                   join rooms, and publish only to those\n"
        "                     signalling              PeerJS, y-webrtc, Trystero, WebTorrent\n"
        "                     admin                   everything, including managing tokens\n"
        "                     public                  restricts the other permissions, so that a\n"
        "                                             web page can publish the token\n"
        "  --for TIME       the token's lifetime, such as 30d, 12h or 90m (default: 30d)\n"
        "  --name NAME      the token's owner, shown in the list and in logs\n"
        "\n"
        "Nodes with --access require tokens, and every node of the cluster accepts them. To "
        "create\n"
        "one, run this command on a node's machine, or set AURORA_API_KEY to a token with the "
        "admin\n"
        "permission. Members of the group aurora-users can create all but admin, register:turn "
        "and\n"
        "register:stun tokens. A revoked token is rejected by all nodes immediately.\n"
        "\n"
        "`aurora token list` shows the tokens of all nodes. It never shows a token itself, so\n"
        "revoke one by its id. Tokens in the state `good` survive a key rotation (`aurora help\n"
        "key`). A token that lasts more than a day stays listed for a week after its expiry;\n"
        "revoking it ends the warning about its use.\n"
        "\n"
        "example: aurora token new --data /var/lib/aurora --can read --can 'register:agent*'\n"
        "example: aurora token new --can public --can read --can 'register:browser/visitor-*'\n"
        "example: aurora token new --can send:gpu       (an API key for a model's client)",
    .options = "can for name ",
    .words_min = 1,
    .words_max = 2,
    .run = run_token,
};

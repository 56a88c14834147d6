// SPDX-License-Identifier: Apache-2.0
/* accept.c - aurora accept: configures a new node from an invitation */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/base64.h"
#include "crypto/key.h"
#include "tools/client/command.h"
#include "tools/client/json_text.h"
#include "tools/setup/new_node.h"
#include "tools/setup/welcome.h"

#define WELCOME_MAX_BYTES    65536
#define INVITATION_MAX_BYTES 4096

/* --- Requesting the configuration --- */

/* Everything needed to redeem an invitation: its secret, our private key to decrypt the response,
 * and the request to send (crypto/invitation.h). */
struct exchange {
    uint8_t secret[INVITATION_SECRET_BYTES], own[INVITATION_KEY_BYTES];
    uint8_t question[INVITATION_QUESTION_BYTES];
};

/* Tries the invitation's addresses in turn until a node accepts the request, and returns the
 * response. On failure, prints an error and returns NULL. */
static json_t *question_send(const struct client *client, const struct exchange *exchange,
                             enum exit_status *status)
{
    char question[BASE64_SIZE(INVITATION_QUESTION_BYTES)], body[sizeof question + 20];
    base64_encode(BASE64_URL, exchange->question, sizeof exchange->question, question,
                  sizeof question);
    snprintf(body, sizeof body, "{\"question\":\"%s\"}", question);
    for (size_t i = 0; i < client->nodes.count; i++) {
        const char *url = client->nodes.urls[i];
        struct client_said said;
        client_ask(client, url, "POST", "/v1/accept", body, &said);
        json_t *answer = said.code == CURLE_OK ? json_text_read(said.text, 0) : NULL;
        free(said.text);
        *status = said.code == CURLE_OK ? client_status(said.http) : EXIT_NO_NODE;
        if (*status == EXIT_DONE && answer != NULL)
            return answer;
        const char *error = json_text_of(answer, "error");
        output_say("%s: %s", url,
                   said.code != CURLE_OK ? client_fault(url, said.code, said.fault)
                   : error != NULL       ? error
                                         : "no node of Aurora answers there");
        json_decref(answer);
        if (said.http == 410)
            break;
    }
    return NULL;
}

/* Parses a decrypted answer. Its first line has the cluster's settings, and its second the new
 * node's name. If that differs from the requested name `wish`, adds it to the result as "name". */
static json_t *welcome_parse(char *plain, const char *wish)
{
    char *settings = strsep(&plain, "\n");
    json_t *welcome = json_text_read(settings, 0);
    if (welcome != NULL && plain != NULL && strcmp(plain, wish) != 0)
        json_object_set_new(welcome, "name", json_string(plain));
    return welcome;
}

static json_t *answer_open(const struct exchange *exchange, const json_t *answer, const char *wish)
{
    const char *text = json_text_in(answer, "answer");
    uint8_t *sealed = memory_own(malloc(WELCOME_MAX_BYTES));
    char *plain = memory_own(calloc(1, WELCOME_MAX_BYTES + 1));
    size_t len;
    json_t *welcome = NULL;
    if (base64_decode(BASE64_URL, text, strlen(text), sealed, WELCOME_MAX_BYTES, &len) &&
        invitation_read(exchange->secret, exchange->own, exchange->question, sealed, len,
                        (uint8_t *)plain, WELCOME_MAX_BYTES, &len))
        welcome = welcome_parse(plain, wish);
    key_wipe(plain, WELCOME_MAX_BYTES);
    free(plain);
    free(sealed);
    return welcome;
}

/* Returns the cluster's name, keys and seeds, and another name for the new node if `wish` is taken.
 * On failure, prints an error and returns NULL. */
static json_t *welcome_fetch(const struct request *request, const char *wish,
                             enum exit_status *status)
{
    struct client client = {.timeout_ms = request->client.timeout_ms};
    struct exchange exchange;
    json_t *welcome = NULL;
    char line[INVITATION_MAX_BYTES] = "";
    bool is_piped = strcmp(request->words[0], "-") == 0;
    if (is_piped && fgets(line, sizeof line, stdin) != NULL)
        line[strcspn(line, " \r\n")] = '\0';
    if (!welcome_read_invitation(is_piped ? line : request->words[0], &client.nodes,
                                 exchange.secret)) {
        *status = request_refuse(request, "this is no invitation; `aurora invite` prints one");
    } else {
        invitation_ask(exchange.secret, wish, exchange.own, exchange.question);
        json_auto_t *answer = question_send(&client, &exchange, status);
        welcome = answer != NULL ? answer_open(&exchange, answer, wish) : NULL;
        if (answer != NULL && welcome == NULL) {
            output_say("the answer was changed on its way; make a new invitation");
            *status = EXIT_REFUSED;
        }
    }
    key_wipe(&exchange, sizeof exchange);
    nodes_free(&client.nodes);
    return welcome;
}

/* --- aurora accept --- */

static enum exit_status run_accept(const struct request *request)
{
    enum exit_status status = EXIT_REFUSED;
    struct new_node node;
    /* Check that the node can be configured before using the invitation, which works only once. */
    if (new_node_choose(&node, request->data) && key_library_init()) {
        json_auto_t *welcome = welcome_fetch(request, node.name, &status);
        if (welcome != NULL)
            status = new_node_configure(&node, welcome) ? EXIT_DONE : EXIT_REFUSED;
        if (welcome != NULL && status == EXIT_DONE && !new_node_start(&node))
            status = EXIT_NOT_READY;
    }
    new_node_free(&node);
    return status;
}

const struct command command_accept = {
    .name = "accept",
    .arguments = "INVITATION",
    .summary = "Configure a new node on this machine with an invitation",
    .help =
        "`aurora invite` on a member's machine prints the whole command. It gets the cluster's\n"
        "name, keys and seeds, and writes them to the new node's configuration:\n"
        "\n"
        "  with sudo, for the service of the packages: to /etc/aurora, and restarts it\n"
        "  with --data DIR, for a node of your own: to DIR, and prints how to start it\n"
        "\n"
        "Without packages, DIR may be missing (default: ~/.local/share/aurora). A node that has\n"
        "a cluster stays as it is. If another node has this machine's host name, the new one is\n"
        "called HOST-2, or HOST-3, and so on.\n"
        "\n"
        "This program hides INVITATION from `ps`, but sudo shows and logs its own arguments. On a\n"
        "shared machine, write - instead, and paste the invitation on standard input.\n"
        "\n"
        "example: aurora accept 10.0.0.1:4780/Zk1vPqTq2bYc0H5x3nR7Ag --data DIR",
    .options = "",
    .words_min = 1,
    .words_max = 1,
    .run = run_accept,
};

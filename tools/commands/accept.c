// SPDX-License-Identifier: Apache-2.0
/* accept.c - aurora accept: configures a new node from an invitation */
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/base64.h"
#include "base/service_names.h"
#include "crypto/key.h"
#include "tools/client/command.h"
#include "tools/client/control.h"
#include "tools/client/json_text.h"
#include "tools/client/memory.h"
#include "tools/setup/new_node.h"
#include "tools/setup/program.h"
#include "tools/setup/welcome.h"

#define WELCOME_MAX_BYTES    65536
#define INVITATION_MAX_BYTES 8192
/* Some of an invitation's addresses are usually unreachable from here. */
#define CONNECT_MS    3000
#define LOOK_AGAIN_US 50000

/* --- Requesting the configuration --- */

/* Everything needed to redeem an invitation: its secret, our private key to decrypt the response,
 * and the request to send (crypto/invitation.h). */
struct exchange {
    uint8_t secret[INVITATION_SECRET_BYTES], own[INVITATION_KEY_BYTES];
    uint8_t question[INVITATION_QUESTION_BYTES];
};

/* Needs no valid certificate, because the invitation's secret authenticates both sides. Uses no
 * proxy, because the two nodes must reach each other directly anyway. */
static void question_post(const struct client *client, const char *url, const char *body,
                          struct client_said *said)
{
    size_t len;
    *said = (struct client_said){.code = CURLE_OK};
    CURL *curl = client_handle(url, "/v1/accept");
    struct curl_slist *headers = curl_slist_append(NULL, "Content-Type: application/json");
    FILE *received = memory_own(open_memstream(&said->text, &len));
    curl_easy_setopt(curl, CURLOPT_ERRORBUFFER, said->fault);
    curl_easy_setopt(curl, CURLOPT_HTTPHEADER, headers);
    curl_easy_setopt(curl, CURLOPT_POSTFIELDS, body);
    curl_easy_setopt(curl, CURLOPT_TIMEOUT_MS, client->timeout_ms);
    curl_easy_setopt(curl, CURLOPT_CONNECTTIMEOUT_MS, (long)CONNECT_MS);
    curl_easy_setopt(curl, CURLOPT_NOPROXY, "*");
    curl_easy_setopt(curl, CURLOPT_SSL_VERIFYPEER, 0L);
    curl_easy_setopt(curl, CURLOPT_SSL_VERIFYHOST, 0L);
    client_collect(curl, received);
    said->code = curl_easy_perform(curl);
    curl_easy_getinfo(curl, CURLINFO_RESPONSE_CODE, &said->http);
    curl_slist_free_all(headers);
    curl_easy_cleanup(curl);
    fclose(received);
}

/* Tries the invitation's addresses in turn until a node accepts the request, and returns the
 * response. On failure, prints an error and returns NULL. */
static json_t *question_send(const struct client *client, const struct exchange *exchange,
                             enum exit_status *status)
{
    char question[BASE64_SIZE(INVITATION_QUESTION_BYTES)], body[sizeof question + 20];
    base64_encode(BASE64_URL, exchange->question, sizeof exchange->question, question,
                  sizeof question);
    snprintf(body, sizeof body, "{\"question\":\"%s\"}", question);
    *status = EXIT_NO_NODE;
    for (size_t i = 0; i < client->nodes.count; i++) {
        const char *url = client->nodes.urls[i];
        struct client_said said;
        question_post(client, url, body, &said);
        json_t *answer = said.code == CURLE_OK ? json_text_read(said.text, 0) : NULL;
        free(said.text);
        if (said.http == 200 && json_text_of(answer, "answer") != NULL)
            return answer;
        const char *error = said.http >= 400 ? json_text_of(answer, "error") : NULL;
        if (error != NULL)
            *status = client_status(said.http);
        output_say("%s: %s", url,
                   said.code != CURLE_OK ? client_fault(url, said.code, said.fault)
                   : error != NULL       ? client_reason(url, error)
                                         : "this is not an Aurora node");
        json_decref(answer);
        if (said.http == 410)
            break;
    }
    if (*status == EXIT_NO_NODE)
        output_say("cannot reach the inviting node; check that it is running, and that its TCP "
                   "port is open or forwarded");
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

static bool invitation_parse(const char *word, struct nodes *nodes, struct exchange *exchange)
{
    char line[INVITATION_MAX_BYTES] = "";
    bool is_piped = strcmp(word, "-") == 0;
    if (is_piped && fgets(line, sizeof line, stdin) != NULL) {
        char *start = line + strspn(line, " \t");
        start[strcspn(start, " \r\n")] = '\0';
    }
    /* An invitation has no white space, but mail programs and editors add some. */
    for (size_t len = 0; !is_piped && *word != '\0'; word++) {
        if (len + 1 == sizeof line)
            return false;
        if (strchr(" \t\r\n", *word) == NULL)
            line[len++] = *word;
    }
    return welcome_read_invitation(line, nodes, exchange->secret);
}

/* Returns the cluster's name, keys and seeds, and another name for the new node if `wish` is taken.
 * On failure, prints an error and returns NULL. */
static json_t *welcome_fetch(const struct client *client, struct exchange *exchange,
                             const char *wish, enum exit_status *status)
{
    invitation_ask(exchange->secret, wish, exchange->own, exchange->question);
    json_auto_t *answer = question_send(client, exchange, status);
    json_t *welcome = answer != NULL ? answer_open(exchange, answer, wish) : NULL;
    if (answer != NULL && welcome == NULL) {
        output_say("the response was changed in transit; create a new invitation");
        *status = EXIT_REFUSED;
    }
    return welcome;
}

/* --- aurora accept --- */

/* `welcome` is NULL if an earlier run has configured the node. */
static void join_report_failure(bool runs, const json_t *welcome)
{
    auto_free char *seeds = output_cell(json_object_get(welcome, "seeds"));
    if (runs)
        output_say("the node has not joined: no response over UDP from %s. Open or forward that "
                   "UDP port",
                   welcome != NULL ? seeds : "its seeds");
    else
        output_say("the node has not joined, because it is not running");
}

static bool join_await(const struct request *request, const char *data, const json_t *welcome)
{
    long end_ms = client_now_ms() + request->client.timeout_ms;
    bool runs = false;
    do {
        json_auto_t *status = control_look(data, "status");
        if (json_integer_value(json_object_get(status, "members")) > 1)
            return true;
        runs = status != NULL;
        usleep(LOOK_AGAIN_US);
    } while (client_now_ms() < end_ms && !program_is_interrupted());
    join_report_failure(runs, welcome);
    return false;
}

/* Returns true if the node has joined in a test run. It has stopped again in any case. */
static bool join_try(const struct request *request, const struct new_node *node,
                     const json_t *welcome)
{
    long end_ms = client_now_ms() + request->client.timeout_ms;
    int status = -1;
    pid_t trial = new_node_try(node), ended;
    if (trial < 0)
        return false;
    while ((ended = waitpid(trial, &status, WNOHANG)) == 0 && client_now_ms() < end_ms &&
           !program_is_interrupted())
        usleep(LOOK_AGAIN_US);
    if (ended == 0 && kill(trial, SIGTERM) == 0)
        waitpid(trial, &status, 0);
    if (status != 0)
        join_report_failure(ended == 0, welcome);
    return status == 0;
}

/* Keeps the configuration on failure: the invitation is used up, and the node joins by itself once
 * the network lets it. */
static enum exit_status join_service(const struct request *request, const json_t *welcome)
{
    if (join_await(request, SERVICE_DATA, welcome)) {
        puts("This machine has joined the cluster. `aurora members` lists its nodes.");
        return EXIT_DONE;
    }
    json_auto_t *running = control_look(SERVICE_DATA, "status");
    output_say("%s. To give up, run `sudo aurora reset`",
               running != NULL ? "the service keeps trying, and `aurora status` shows its progress"
                               : "`sudo journalctl -u aurora` shows why");
    return EXIT_NOT_READY;
}

/* Nothing keeps a separate node running, so this only proves that it can join. */
static enum exit_status join_own(const struct request *request, const struct new_node *node,
                                 const json_t *welcome)
{
    json_auto_t *running = control_look(node->folder, "status");
    program_hold_signals(true);
    bool has_joined = running != NULL ? join_await(request, node->folder, welcome)
                                      : join_try(request, node, welcome);
    program_hold_signals(false);
    auto_free char *quoted = memory_shell_word(node->config_file);
    if (has_joined && running != NULL)
        puts("The node is running, and has joined the cluster.");
    else if (has_joined)
        output_tell("The node has joined in a test run, and stopped again. Start it with: "
                    "aurora-node --config %s",
                    quoted);
    else
        output_say("the configuration is saved. Repeat this command, or start the node with: "
                   "aurora-node --config %s",
                   quoted);
    return has_joined ? EXIT_DONE : EXIT_NOT_READY;
}

static enum exit_status run_accept(const struct request *request)
{
    enum exit_status status = EXIT_REFUSED;
    struct client client = {.timeout_ms = request->client.timeout_ms};
    struct exchange exchange;
    json_auto_t *welcome = NULL;
    struct new_node node = {.service = NULL};
    if (!invitation_parse(request->words[0], &client.nodes, &exchange))
        status =
            request_refuse(request, "this is not an invitation; create one with `aurora invite`");
    /* Check that the node can be configured before using the invitation, which works only once. */
    else if (new_node_choose(&node, request->data, exchange.secret) && !node.is_configured &&
             key_library_init())
        welcome = welcome_fetch(&client, &exchange, node.name, &status);
    key_wipe(&exchange, sizeof exchange);
    nodes_free(&client.nodes);
    program_hold_signals(true);
    if (welcome != NULL)
        status = new_node_configure(&node, welcome);
    program_hold_signals(false);
    if (status == EXIT_DONE || node.is_configured)
        status = node.service != NULL ? join_service(request, welcome)
                                      : join_own(request, &node, welcome);
    new_node_free(&node);
    return status;
}

const struct command command_accept = {
    .name = "accept",
    .arguments = "INVITATION",
    .summary = "Join a cluster with an invitation",
    .help =
        "Run `aurora invite` on a machine in the cluster to get the complete command. It fetches\n"
        "the cluster's name, keys and seeds, and saves them in this machine's configuration:\n"
        "\n"
        "  - With sudo, it configures the service in /etc/aurora, restarts it, and waits for the\n"
        "    node to join.\n"
        "  - With --data DIR, it configures a node in DIR, runs it until it has joined, and\n"
        "    prints the command to start it again.\n"
        "\n"
        "The exit status is 5 if the node has not joined within --timeout. After a failure or an\n"
        "interruption, you can repeat the command with the same invitation.\n"
        "\n"
        "If the service is not installed, DIR defaults to ~/.local/share/aurora. A machine that\n"
        "already belongs to a cluster must leave it first, with `aurora reset`. If another node\n"
        "already uses this machine's hostname, the new node is named HOST-2, HOST-3, and so on.\n"
        "\n"
        "This program hides INVITATION from `ps`, but sudo shows and logs its own arguments. On a\n"
        "shared machine, pass - instead, and paste the invitation on standard input.\n"
        "\n"
        "example: sudo aurora accept 10.0.0.1:4780/Zk1vPqTq2bYc0H5x3nR7Ag",
    .options = "",
    .words_min = 1,
    .words_max = 1,
    .run = run_accept,
};

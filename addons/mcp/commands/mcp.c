// SPDX-License-Identifier: Apache-2.0
/* mcp.c - aurora mcp: connects an MCP client on standard input and output to a node
 *
 * The node keeps all state. This program only forwards messages, keeps the agent listed, and
 * switches to the next node if one does not answer. It never sends a request again that a node may
 * have received, unless that request has no effect. */
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/queue.h>
#include <unistd.h>

#include "addons/mcp/commands/mcp_message.h"
#include "addons/mcp/commands/mcp_offline.h"
#include "base/json_input.h"
#include "crypto/key.h"
#include "tools/client/admin.h"
#include "tools/client/command.h"
#include "tools/client/failover.h"
#include "tools/client/json_text.h"
#include "tools/client/memory.h"
#include "tools/client/secrets.h"
#include "tools/client/sse.h"
#include "tools/client/stop.h"

#define ALIVE_MS       60000
#define LAST_MS        1000 /* how long an open-ended call may continue after the input ends */
#define INPUT_MAX      (4u << 20)
#define NAME_MAX_BYTES 64
#define HAD_MAX_BYTES  4096
#define RETRY_MS       250 /* pause after all nodes have been tried */
/* How long a node may be silent beyond --timeout once it works on a request: the interval of its
 * keep-alives, and the time in which it tries to deliver a message before it queues it. */
#define WORKING_MS 5000
/* How long a node has for a request that mcp_offline.c can answer. Codex gives a server 10 s to
 * start, which takes up to three such requests. */
#define OPENING_MS 2000

/* A client's message that is being sent to a node, and the node's response. */
struct passing {
    LIST_ENTRY(passing) next;
    struct session *session;
    char *text; /* the client's message */
    json_t *id; /* the message's id, or NULL for a notification */
    CURL *curl; /* NULL during a pause between attempts */
    struct curl_slist *headers;
    size_t node;  /* index of the node that is asked */
    size_t tried; /* number of nodes that did not answer */
    struct sse sse;
    FILE *out; /* collects a response that is not an event stream */
    char *answer;
    size_t answer_len;
    json_t *offline; /* the result if no node is reachable, or NULL */
    long begun_ms;
    long due_ms;         /* when the node counts as silent, or when the pause ends */
    const char *if_lost; /* advice if the response is lost, or NULL if repeating is harmless */
    bool is_open_ended;  /* it waits for a worker or a message, beyond --timeout */
    bool is_silent;      /* the response is not passed on to the client */
    bool was_refused;    /* the node has demanded an access token */
    bool is_answered;    /* the client has received the response */
};

struct session {
    const struct request *request;
    const char *name;
    char *path;
    CURLM *multi;
    LIST_HEAD(, passing) all;
    /* Comma-separated ids of the latest messages. Requests contain them, so that no other node
     * delivers these messages again. */
    char had[HAD_MAX_BYTES];
    struct failover failover;
    char *input;
    size_t input_len;
    long alive_ms;
    bool has_input_ended;
    bool is_paged; /* every request states this, because another node would not know the client */
};

/* --- Writing to the client --- */

static void say_line(const char *text)
{
    fputs(text, stdout);
    putchar('\n');
    fflush(stdout);
}

/* Returns false if nobody can receive our output, so that a request would consume messages in
 * vain. */
static bool output_is_open(void)
{
    struct pollfd output = {.fd = STDOUT_FILENO};
    return !ferror(stdout) && (fcntl(STDOUT_FILENO, F_GETFL) & O_ACCMODE) != O_RDONLY &&
           poll(&output, 1, 0) <= 0;
}

static void say_result(json_t *id, json_t *result)
{
    json_auto_t *answer =
        json_pack("{s:s, s:O, s:O}", "jsonrpc", "2.0", "id", id, "result", result);
    auto_free char *text = memory_own(json_dumps(answer, JSON_COMPACT));
    say_line(text);
}

static void say_error(const json_t *id, int code, const char *message)
{
    json_auto_t *answer = json_pack("{s:s, s:O?, s:{s:i, s:s}}", "jsonrpc", "2.0", "id", id,
                                    "error", "code", code, "message", message);
    if (json_object_get(answer, "id") == NULL)
        json_object_set_new(answer, "id", json_null());
    auto_free char *text = memory_own(json_dumps(answer, JSON_COMPACT));
    say_line(text);
}

/* Passes the node's response on to the client. If it contains messages, remembers their ids for the
 * next request: if the node crashes now, another one may have the messages, too. */
static void say_answer(struct session *session, const char *text)
{
    static const char member[] = "\"aurora/messages\":[";
    const char *ids = strstr(text, member);
    size_t len = 0;
    say_line(text);
    if (ids == NULL)
        return;
    auto_free char *quoted = memory_shell_word(session->name);
    if (ferror(stdout))
        output_say("some messages were marked as read but did not reach the agent; to see them, "
                   "run `aurora read %s --recent` on the same node within an hour",
                   quoted);
    for (ids += sizeof member - 1; *ids != '\0' && *ids != ']' && len < HAD_MAX_BYTES - 1; ids++)
        if (*ids != '"')
            session->had[len++] = *ids;
    session->had[len] = '\0';
}

/* --- Forwarding a message --- */

static size_t passing_on_bytes(char *bytes, size_t size, size_t count, void *context)
{
    struct passing *passing = context;
    const char *type = NULL, *at = bytes;
    size_t len = size * count;
    passing->due_ms = client_now_ms() + passing->session->request->client.timeout_ms + WORKING_MS;
    curl_easy_getinfo(passing->curl, CURLINFO_CONTENT_TYPE, &type);
    if (type == NULL || strstr(type, "event-stream") == NULL)
        return fwrite(bytes, 1, len, passing->out);
    while (sse_feed(&passing->sse, &at, &len) == SSE_EVENT) {
        json_auto_t *event = json_text_read(passing->sse.data, 0);
        passing->is_answered |= json_object_get(event, "method") == NULL;
        if (!passing->is_silent)
            say_answer(passing->session, passing->sse.data);
    }
    return size * count;
}

/* Gives a message a key, so that it is queued only once even if a proxy repeats the request. */
static struct curl_slist *with_idempotency_key(struct curl_slist *headers)
{
    auto_free char *key = secret_random(16);
    auto_free char *line = memory_format("Idempotency-Key: %s", key);
    return curl_slist_append(headers, line);
}

/* Copies the message's method and name to HTTP headers, as newer versions of MCP require. */
static struct curl_slist *passing_headers(const json_t *message)
{
    struct curl_slist *headers = curl_slist_append(NULL, "Content-Type: application/json");
    const json_t *params = json_object_get(message, "params");
    const char *version =
        json_text_of(json_object_get(params, "_meta"), MCP_META "protocolVersion");
    char line[CLIENT_KEY_BYTES];
    headers = curl_slist_append(headers, "Accept: application/json, text/event-stream");
    headers = curl_slist_append(headers, "Expect:");
    if (client_key_header(line, "")[0] != '\0')
        headers = curl_slist_append(headers, line);
    if (strcmp(json_text_in(params, "name"), "send_message") == 0)
        headers = with_idempotency_key(headers);
    if (version == NULL)
        return headers;
    snprintf(line, sizeof line, "MCP-Protocol-Version: %s", version);
    headers = curl_slist_append(headers, line);
    snprintf(line, sizeof line, "Mcp-Method: %s", json_text_in(message, "method"));
    headers = curl_slist_append(headers, line);
    snprintf(line, sizeof line, "Mcp-Name: %s", json_text_in(params, "name"));
    return json_text_of(params, "name") != NULL ? curl_slist_append(headers, line) : headers;
}

static void passing_send(struct session *session, struct passing *passing)
{
    const struct nodes *nodes = &session->request->client.nodes;
    const char *url = nodes->urls[passing->node];
    auto_free char *path =
        memory_format("%s?paged=%s%s%s", session->path, session->is_paged ? "true" : "false",
                      session->had[0] != '\0' ? "&had=" : "", session->had);
    CURL *curl = passing->curl = client_handle(url, path);
    long timeout_ms = session->request->client.timeout_ms;
    if (passing->offline != NULL && timeout_ms > OPENING_MS)
        timeout_ms = OPENING_MS;
    passing->due_ms = client_now_ms() + timeout_ms + (passing->if_lost != NULL ? WORKING_MS : 0);
    passing->out = memory_own(open_memstream(&passing->answer, &passing->answer_len));
    /* curl sends a request again, unasked, if a reused connection closes without a response. */
    curl_easy_setopt(curl, CURLOPT_FRESH_CONNECT, (long)(passing->if_lost != NULL));
    curl_easy_setopt(curl, CURLOPT_HTTPHEADER, passing->headers);
    curl_easy_setopt(curl, CURLOPT_POSTFIELDS, passing->text);
    curl_easy_setopt(curl, CURLOPT_POSTFIELDSIZE, (long)strlen(passing->text));
    curl_easy_setopt(curl, CURLOPT_CONNECTTIMEOUT_MS, timeout_ms);
    curl_easy_setopt(curl, CURLOPT_WRITEFUNCTION, passing_on_bytes);
    curl_easy_setopt(curl, CURLOPT_WRITEDATA, passing);
    curl_easy_setopt(curl, CURLOPT_PRIVATE, passing);
    curl_multi_add_handle(session->multi, curl);
}

/* Closes the request to the current node, and drops its response. */
static void passing_close(struct session *session, struct passing *passing)
{
    if (passing->curl == NULL)
        return;
    curl_multi_remove_handle(session->multi, passing->curl);
    curl_easy_cleanup(passing->curl);
    passing->curl = NULL;
    sse_free(&passing->sse);
    passing->sse = (struct sse){0};
    fclose(passing->out);
    free(passing->answer);
}

static void passing_free(struct session *session, struct passing *passing)
{
    LIST_REMOVE(passing, next);
    passing_close(session, passing);
    curl_slist_free_all(passing->headers);
    json_decref(passing->id);
    json_decref(passing->offline);
    free(passing->text);
    free(passing);
}

static void passing_begin(struct session *session, const char *text, json_t *message,
                          bool is_silent)
{
    struct passing *passing = memory_own(calloc(1, sizeof *passing));
    passing->session = session;
    passing->node = failover_choose(&session->failover, &session->request->client.nodes);
    passing->text = memory_own(strdup(text));
    passing->id = json_incref(json_object_get(message, "id"));
    passing->headers = passing_headers(message);
    passing->is_silent = is_silent;
    passing->offline = passing->id != NULL ? mcp_offline_result(message, session->name) : NULL;
    passing->if_lost = mcp_message_advice_if_lost(message);
    passing->is_open_ended = mcp_message_is_open_ended(message);
    passing->begun_ms = client_now_ms();
    LIST_INSERT_HEAD(&session->all, passing, next);
    passing_send(session, passing);
}

/* Cancels a request by closing its connection to the node. */
static void passing_cancel(struct session *session, const json_t *id)
{
    struct passing *passing;
    LIST_FOREACH(passing, &session->all, next)
        if (passing->id != NULL && json_equal(passing->id, id)) {
            passing_free(session, passing);
            return;
        }
}

static long http_status(const struct passing *passing)
{
    long status = 0;
    curl_easy_getinfo(passing->curl, CURLINFO_RESPONSE_CODE, &status);
    return status;
}

/* Returns true if the node has certainly not acted on the request: it was never sent, or the node
 * has refused it because it is starting or stopping. A proxy's 503 proves nothing. */
static bool is_unreceived(const struct passing *passing, const json_t *answer)
{
    long sent_bytes = 0;
    curl_easy_getinfo(passing->curl, CURLINFO_REQUEST_SIZE, &sent_bytes);
    return sent_bytes == 0 ||
           (http_status(passing) == 503 && json_text_of(answer, "error") != NULL);
}

/* Sends the message to the next node. Once all have been tried, starts over after a pause, until
 * --timeout has passed. Returns false if it gives up. */
static bool passing_retry(struct session *session, struct passing *passing)
{
    const struct client *client = &session->request->client;
    bool has_tried_all = ++passing->tried % client->nodes.count == 0;
    if (has_tried_all &&
        (passing->offline != NULL || passing->is_silent || passing->id == NULL ||
         session->has_input_ended || client_now_ms() >= passing->begun_ms + client->timeout_ms))
        return false;
    passing_close(session, passing);
    passing->node = failover_choose(&session->failover, &client->nodes);
    if (has_tried_all)
        passing->due_ms = client_now_ms() + RETRY_MS;
    else
        passing_send(session, passing);
    return true;
}

/* Tells the client why there is no JSON-RPC response: a failed connection, an error from the
 * node's HTTP API, or what a proxy says. */
static void passing_fail(const struct passing *passing, CURLcode code, const json_t *answer)
{
    const struct nodes *nodes = &passing->session->request->client.nodes;
    const char *url = nodes->urls[passing->node];
    const char *error = json_text_of(answer, "error");
    bool is_lost = passing->if_lost != NULL && error == NULL && !is_unreceived(passing, answer);
    char text[1024];
    if (error != NULL)
        snprintf(text, sizeof text, "%s", error);
    else if (code != CURLE_OK)
        snprintf(text, sizeof text, "no response from the Aurora node at %s: %s", url,
                 client_fault(url, code, ""));
    else
        snprintf(text, sizeof text, "no result from the Aurora node at %s: HTTP status %ld", url,
                 http_status(passing));
    if (passing->offline != NULL && (code != CURLE_OK || http_status(passing) == 503)) {
        output_say("%s; the tools will work once it is reachable", text);
        say_result(passing->id, passing->offline);
        return;
    }
    if (is_lost)
        snprintf(text + strlen(text), sizeof text - strlen(text), ". %s.", passing->if_lost);
    say_error(passing->id, -32603, error != NULL ? error : text);
}

/* Sends the message again with a token from the local node. The node has not acted on it. Another
 * message may have fetched the token a moment ago, so it need not be a new one. */
static bool passing_authorise(struct session *session, struct passing *passing)
{
    if (passing->was_refused || admin_has_token() ||
        (!admin_renew_token(ADMIN_STREAM) && admin_token() == NULL))
        return false;
    json_auto_t *message = json_text_read(passing->text, 0);
    passing->was_refused = true;
    passing_close(session, passing);
    curl_slist_free_all(passing->headers);
    passing->headers = passing_headers(message);
    passing_send(session, passing);
    return true;
}

static void passing_end(struct session *session, struct passing *passing, CURLcode code)
{
    fflush(passing->out);
    json_auto_t *answer = passing->answer_len > 0 ? json_text_read(passing->answer, 0) : NULL;
    if (admin_is_refused(http_status(passing), json_text_of(answer, "error")) &&
        passing_authorise(session, passing))
        return;
    bool has_failed = code != CURLE_OK || http_status(passing) == 503;
    if (has_failed)
        failover_on_failure(&session->failover, passing->node);
    else
        failover_on_success(&session->failover, passing->node);
    if (has_failed && !passing->is_answered &&
        (passing->if_lost == NULL || is_unreceived(passing, answer)) &&
        passing_retry(session, passing))
        return;
    if (passing->is_silent || passing->is_answered) {
        /* the client expects nothing more */
    } else if (code == CURLE_OK && json_object_get(answer, "jsonrpc") != NULL) {
        say_answer(session, passing->answer);
    } else if (passing->id != NULL && http_status(passing) != 202) {
        passing_fail(passing, code, answer);
    }
    passing_free(session, passing);
}

/* --- The main loop --- */

static void hear_line(struct session *session, const char *text)
{
    char error[JSON_INPUT_ERROR_BYTES];
    json_auto_t *message = json_text_read_input(&text, 0, error);
    session->is_paged |= mcp_message_is_from_coding_agent(message);
    if (message == NULL)
        say_error(NULL, -32700, error);
    else if (!json_is_object(message) && !json_is_array(message))
        say_error(NULL, -32700, "the message is not a JSON object");
    else if (strcmp(json_text_in(message, "method"), "notifications/cancelled") == 0)
        passing_cancel(session, json_object_get(json_object_get(message, "params"), "requestId"));
    else
        passing_begin(session, text, message, false);
}

/* Reads the client's messages from standard input. Returns false at the end of the input. */
static bool hear_client(struct session *session)
{
    if (session->input_len == INPUT_MAX) {
        say_error(NULL, -32700, "the message is too long: the limit is 4 MiB");
        session->input_len = 0;
    }
    ssize_t got =
        read(STDIN_FILENO, session->input + session->input_len, INPUT_MAX - session->input_len);
    if (got < 0)
        return errno == EAGAIN || errno == EINTR;
    if (got == 0) /* the last line may lack a newline */
        session->input[session->input_len++] = '\n';
    session->input_len += (size_t)got;
    char *begin = session->input, *end = session->input + session->input_len, *line_end;
    while ((line_end = memchr(begin, '\n', (size_t)(end - begin))) != NULL) {
        *line_end = '\0';
        if (begin[strspn(begin, " \t\r")] != '\0')
            hear_line(session, begin);
        begin = line_end + 1;
    }
    session->input_len = (size_t)(end - begin);
    memmove(session->input, begin, session->input_len);
    return got > 0;
}

static void hear_nodes(struct session *session)
{
    CURLMsg *message;
    int running, left;
    curl_multi_perform(session->multi, &running);
    while ((message = curl_multi_info_read(session->multi, &left)) != NULL) {
        struct passing *passing;
        curl_easy_getinfo(message->easy_handle, CURLINFO_PRIVATE, &passing);
        if (message->msg == CURLMSG_DONE)
            passing_end(session, passing, message->data.result);
    }
}

/* Sends a ping once a minute, since nodes drop an agent from their list five minutes after its last
 * request. */
static void stay_listed(struct session *session)
{
    static const char ping[] = "{\"jsonrpc\":\"2.0\",\"id\":0,\"method\":\"ping\"}";
    if (client_now_ms() < session->alive_ms)
        return;
    session->alive_ms = client_now_ms() + ALIVE_MS;
    json_auto_t *message = json_loads(ping, 0, NULL);
    passing_begin(session, ping, message, true);
}

/* Ends the requests whose node has been silent for too long, and the pauses that are over. */
static void on_time(struct session *session)
{
    struct passing *passing, *next;
    for (passing = LIST_FIRST(&session->all); passing != NULL; passing = next) {
        next = LIST_NEXT(passing, next);
        if (passing->curl == NULL &&
            (client_now_ms() >= passing->due_ms || session->has_input_ended))
            passing_send(session, passing);
        else if (client_now_ms() >= passing->due_ms)
            passing_end(session, passing, CURLE_OPERATION_TIMEDOUT);
    }
}

/* Cancels the requests that would keep this program running after its client has gone. */
static void cancel_open_ended(struct session *session)
{
    struct passing *passing, *next;
    for (passing = LIST_FIRST(&session->all); passing != NULL; passing = next) {
        next = LIST_NEXT(passing, next);
        if (passing->is_open_ended && passing->id != NULL && !passing->is_answered)
            say_error(passing->id, -32603,
                      "the call was cancelled, because the input has ended; keep it open until "
                      "the response arrives");
        if (passing->is_open_ended || passing->is_silent)
            passing_free(session, passing);
    }
}

static void run(struct session *session)
{
    struct curl_waitfd waits[] = {{.fd = STDIN_FILENO, .events = CURL_WAIT_POLLIN},
                                  {.fd = stop_fd(), .events = CURL_WAIT_POLLIN}};
    while (!session->has_input_ended && !stop_wait(0) && output_is_open()) {
        stay_listed(session);
        hear_nodes(session);
        on_time(session);
        curl_multi_poll(session->multi, waits, 2, LIST_EMPTY(&session->all) ? 1000 : RETRY_MS,
                        NULL);
        struct pollfd input = {.fd = STDIN_FILENO, .events = POLLIN};
        if (poll(&input, 1, 0) > 0 && output_is_open())
            session->has_input_ended = !hear_client(session);
    }
    /* A script may close our input right after its last request, and still expects responses. */
    long cancel_at_ms = client_now_ms() + LAST_MS;
    while (!LIST_EMPTY(&session->all) && !stop_wait(0) && output_is_open()) {
        on_time(session);
        curl_multi_poll(session->multi, waits + 1, 1, 100, NULL);
        hear_nodes(session);
        if (client_now_ms() >= cancel_at_ms)
            cancel_open_ended(session);
    }
}

/* Returns the text's length, limited to NAME_MAX_BYTES without splitting a UTF-8 character. */
static int name_length(const char *text)
{
    size_t len = strnlen(text, NAME_MAX_BYTES + 1);
    if (len > NAME_MAX_BYTES)
        for (len = NAME_MAX_BYTES; len > 0 && ((unsigned char)text[len] & 0xc0) == 0x80; len--)
            continue;
    return (int)len;
}

/* Returns the names of this machine and the current directory, such as "laptop-web". */
static char *default_name(void)
{
    char host[NAME_MAX_BYTES + 1] = "agent";
    auto_free char *folder = getcwd(NULL, 0);
    const char *slash = folder != NULL ? strrchr(folder, '/') : NULL;
    gethostname(host, sizeof host - 1);
    host[strcspn(host, ".")] = '\0';
    bool has_folder = slash != NULL && slash[1] != '\0';
    const char *end = has_folder ? slash + 1 : "";
    return memory_format("%s%s%.*s", host, has_folder ? "-" : "", name_length(end), end);
}

static enum exit_status mcp(const struct request *request)
{
    struct session session = {.request = request, .failover.first = request->client.nodes.last};
    auto_free char *own = default_name();
    const char *given = request_option(request, "name");
    session.name = given != NULL ? given : own;
    session.is_paged = request_option(request, "paged") != NULL;
    if (!request_is_text(request, "--name", session.name))
        return EXIT_USAGE;
    auto_free char *name = client_escape(session.name);
    if (!key_library_init() || !stop_catch() || asprintf(&session.path, "/mcp/%s", name) < 0)
        return EXIT_REFUSED;
    session.input = memory_own(malloc(INPUT_MAX + 1));
    session.multi = memory_own(curl_multi_init());
    if (isatty(STDIN_FILENO))
        output_say("this command is an MCP server, and is meant to be started by an agent; see "
                   "`aurora help mcp`");
    run(&session);
    while (!LIST_EMPTY(&session.all))
        passing_free(&session, LIST_FIRST(&session.all));
    curl_multi_cleanup(session.multi);
    free(session.input);
    free(session.path);
    return EXIT_DONE;
}

const struct command command_mcp = {
    .name = "mcp",
    .arguments = "[--name NAME] [--paged]",
    .summary = "Connect a coding agent to the cluster (MCP over stdio)",
    .help =
        "Runs an MCP server on standard input and output, and forwards its requests to a node.\n"
        "Agents that support MCP over HTTP can use http://NODE:4780/mcp/NAME instead. The access\n"
        "token is read from AURORA_API_KEY.\n"
        "\n"
        "  --name NAME      the agent's name (default: the hostname and the name of the current\n"
        "                   directory, such as laptop-web)\n"
        "  --paged          split long results into pages. This is automatic for Claude Code,\n"
        "                   Codex, Gemini CLI and opencode\n"
        "  --node URL,URL   fail over to the next node if one stops responding. A task or\n"
        "                   message that a node may have received is never sent again\n"
        "  --timeout TIME   how long a tool call waits for a node that is down (default: 10)\n"
        "\n"
        "example: claude mcp add aurora -- aurora mcp --name kai\n"
        "example: claude mcp add --transport http aurora http://127.0.0.1:4780/mcp/kai",
    .options = "name ",
    .flags = "paged ",
    .words_max = 0,
    .run = mcp,
};

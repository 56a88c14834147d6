// SPDX-License-Identifier: Apache-2.0
/* mcp.c - aurora mcp: connects an MCP client on standard input and output to a node
 *
 * The node keeps all state. This program only forwards messages, keeps the agent listed, and
 * switches to the next node if one does not answer. */
#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/queue.h>
#include <unistd.h>

#include "tools/command.h"
#include "tools/json_text.h"
#include "tools/memory.h"
#include "tools/sse.h"
#include "tools/stop.h"

#define META           "io.modelcontextprotocol/"
#define ALIVE_MS       60000
#define LAST_MS        1000 /* how long to wait for responses after the input ends */
#define INPUT_MAX      (4u << 20)
#define NAME_MAX_BYTES 64
#define HAD_MAX_BYTES  4096

/* A client's message that is being sent to a node, and the node's response. */
struct passing {
    LIST_ENTRY(passing) next;
    struct session *session;
    char *text; /* the client's message */
    json_t *id; /* the message's id, or NULL for a notification */
    CURL *curl;
    struct curl_slist *headers;
    size_t node;  /* index of the node that is asked */
    size_t tried; /* number of nodes that did not answer */
    struct sse sse;
    FILE *out; /* collects a response that is not an event stream */
    char *answer;
    size_t answer_len;
    /* `is_heard`: the node has begun to respond. `is_silent`: the response is not passed on to the
     * client. */
    bool is_heard, is_silent;
};

struct session {
    const struct request *request;
    char *path;
    CURLM *multi;
    LIST_HEAD(, passing) all;
    /* Comma-separated ids of the latest messages. Requests contain them, so that no other node
     * delivers these messages again. */
    char had[HAD_MAX_BYTES];
    size_t node; /* index of the node that answered last */
    char *input;
    size_t input_len;
    long alive_ms;
};

/* --- Writing to the client --- */

static void say_line(const char *text)
{
    fputs(text, stdout);
    putchar('\n');
    fflush(stdout);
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
    passing->is_heard = true;
    curl_easy_getinfo(passing->curl, CURLINFO_CONTENT_TYPE, &type);
    if (type == NULL || strstr(type, "event-stream") == NULL)
        return fwrite(bytes, 1, len, passing->out);
    while (sse_feed(&passing->sse, &at, &len) == SSE_EVENT)
        if (!passing->is_silent)
            say_answer(passing->session, passing->sse.data);
    return size * count;
}

/* Copies the message's method and name to HTTP headers, as newer versions of MCP require. */
static struct curl_slist *passing_headers(const json_t *message)
{
    struct curl_slist *headers = curl_slist_append(NULL, "Content-Type: application/json");
    const json_t *params = json_object_get(message, "params");
    const char *version = json_text_of(json_object_get(params, "_meta"), META "protocolVersion");
    char line[CLIENT_KEY_BYTES];
    headers = curl_slist_append(headers, "Accept: application/json, text/event-stream");
    headers = curl_slist_append(headers, "Expect:");
    if (client_key_header(line, "")[0] != '\0')
        headers = curl_slist_append(headers, line);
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
    const char *url = nodes->urls[passing->node % nodes->count];
    auto_free char *path = NULL;
    if (asprintf(&path, "%s%s%s", session->path, session->had[0] != '\0' ? "?had=" : "",
                 session->had) < 0)
        abort();
    CURL *curl = passing->curl = client_handle(url, path);
    curl_easy_setopt(curl, CURLOPT_HTTPHEADER, passing->headers);
    curl_easy_setopt(curl, CURLOPT_POSTFIELDS, passing->text);
    curl_easy_setopt(curl, CURLOPT_POSTFIELDSIZE, (long)strlen(passing->text));
    curl_easy_setopt(curl, CURLOPT_CONNECTTIMEOUT_MS, session->request->client.timeout_ms);
    curl_easy_setopt(curl, CURLOPT_WRITEFUNCTION, passing_on_bytes);
    curl_easy_setopt(curl, CURLOPT_WRITEDATA, passing);
    curl_easy_setopt(curl, CURLOPT_PRIVATE, passing);
    curl_multi_add_handle(session->multi, curl);
}

static void passing_free(struct session *session, struct passing *passing)
{
    LIST_REMOVE(passing, next);
    curl_multi_remove_handle(session->multi, passing->curl);
    curl_easy_cleanup(passing->curl);
    curl_slist_free_all(passing->headers);
    sse_free(&passing->sse);
    json_decref(passing->id);
    fclose(passing->out);
    free(passing->answer);
    free(passing->text);
    free(passing);
}

static void passing_begin(struct session *session, const char *text, json_t *message,
                          bool is_silent)
{
    struct passing *passing = memory_own(calloc(1, sizeof *passing));
    passing->session = session;
    passing->node = session->node;
    passing->text = memory_own(strdup(text));
    passing->id = json_incref(json_object_get(message, "id"));
    passing->headers = passing_headers(message);
    passing->is_silent = is_silent;
    passing->out = memory_own(open_memstream(&passing->answer, &passing->answer_len));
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

/* Sends the message to the next node. */
static void passing_go_on(struct session *session, struct passing *passing)
{
    curl_multi_remove_handle(session->multi, passing->curl);
    curl_easy_cleanup(passing->curl);
    fclose(passing->out);
    free(passing->answer);
    passing->out = memory_own(open_memstream(&passing->answer, &passing->answer_len));
    passing->is_heard = false;
    passing->node++;
    passing_send(session, passing);
}

/* Tells the client why there is no JSON-RPC response: an error from the node's HTTP API, or what a
 * proxy says. */
static void say_http_error(const struct passing *passing, const json_t *answer)
{
    char text[64];
    long status = http_status(passing);
    snprintf(text, sizeof text, "the node answers with HTTP status %ld", status);
    const char *error = json_text_of(answer, "error");
    say_error(passing->id, -32603, error != NULL ? error : text);
}

static void passing_end(struct session *session, struct passing *passing, CURLcode code)
{
    const struct nodes *nodes = &session->request->client.nodes;
    fflush(passing->out);
    /* A node that is stopping or still starting answers with 503, and has not done anything. */
    bool is_in_vain = http_status(passing) == 503 || (code != CURLE_OK && !passing->is_heard);
    if (is_in_vain && ++passing->tried < nodes->count) {
        passing_go_on(session, passing);
        return;
    }
    if (code == CURLE_OK)
        session->node = passing->node % nodes->count;
    json_auto_t *answer = passing->answer_len > 0 ? json_text_read(passing->answer, 0) : NULL;
    if (passing->is_silent) {
        /* the client does not expect a response */
    } else if (code == CURLE_OK && json_object_get(answer, "jsonrpc") != NULL) {
        say_answer(session, passing->answer);
    } else if (passing->id == NULL) {
        /* the client expects no response to a notification, not even an error */
    } else if (code != CURLE_OK) {
        say_error(passing->id, -32603, client_fault("the node", code, ""));
    } else if (passing->answer_len > 0) {
        say_http_error(passing, answer);
    }
    passing_free(session, passing);
}

/* --- The main loop --- */

static void hear_line(struct session *session, const char *text)
{
    json_auto_t *message = json_text_read(text, 0);
    if (message == NULL)
        say_error(NULL, -32700, "This is no JSON");
    else if (strcmp(json_text_in(message, "method"), "notifications/cancelled") == 0)
        passing_cancel(session, json_object_get(json_object_get(message, "params"), "requestId"));
    else
        passing_begin(session, text, message, false);
}

/* Reads the client's messages from standard input. Returns false at the end of the input. */
static bool hear_client(struct session *session)
{
    if (session->input_len == INPUT_MAX) {
        say_error(NULL, -32700, "a message has at most 4 MiB");
        session->input_len = 0;
    }
    ssize_t got =
        read(STDIN_FILENO, session->input + session->input_len, INPUT_MAX - session->input_len);
    if (got <= 0)
        return got < 0 && (errno == EAGAIN || errno == EINTR);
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
    return true;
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

static void run(struct session *session)
{
    struct curl_waitfd waits[] = {{.fd = STDIN_FILENO, .events = CURL_WAIT_POLLIN},
                                  {.fd = stop_fd(), .events = CURL_WAIT_POLLIN}};
    bool is_open = true;
    while (is_open && !stop_wait(0)) {
        stay_listed(session);
        hear_nodes(session);
        curl_multi_poll(session->multi, waits, 2, 1000, NULL);
        struct pollfd input = {.fd = STDIN_FILENO, .events = POLLIN};
        if (poll(&input, 1, 0) > 0)
            is_open = hear_client(session);
    }
    /* A script may close our input right after its last request, so give the responses a moment to
     * arrive. */
    long until_ms = client_now_ms() + LAST_MS;
    while (!LIST_EMPTY(&session->all) && client_now_ms() < until_ms && !stop_wait(0)) {
        curl_multi_poll(session->multi, waits + 1, 1, 100, NULL);
        hear_nodes(session);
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
    char host[NAME_MAX_BYTES + 1] = "agent", *name;
    auto_free char *folder = getcwd(NULL, 0);
    const char *slash = folder != NULL ? strrchr(folder, '/') : NULL;
    gethostname(host, sizeof host - 1);
    host[strcspn(host, ".")] = '\0';
    bool has_folder = slash != NULL && slash[1] != '\0';
    const char *end = has_folder ? slash + 1 : "";
    if (asprintf(&name, "%s%s%.*s", host, has_folder ? "-" : "", name_length(end), end) < 0)
        abort();
    return name;
}

static enum exit_status mcp(const struct request *request)
{
    struct session session = {.request = request, .node = request->client.nodes.last};
    auto_free char *own = default_name();
    const char *given = request_option(request, "name");
    if (!request_is_text(request, "--name", given != NULL ? given : own))
        return EXIT_USAGE;
    auto_free char *name = client_escape(given != NULL ? given : own);
    if (!stop_catch() || asprintf(&session.path, "/mcp/%s", name) < 0)
        return EXIT_REFUSED;
    session.input = memory_own(malloc(INPUT_MAX + 1));
    session.multi = memory_own(curl_multi_init());
    if (isatty(STDIN_FILENO))
        output_say("this is for an agent, which writes to it; see `aurora help mcp`");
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
    .arguments = "[--name NAME]",
    .summary = "Let a coding agent find, ask and write to others (MCP over stdio)",
    .help =
        "Agents that speak MCP over HTTP need no program: their server is "
        "http://NODE:4780/mcp/NAME.\n"
        "This command is for those that start one. The agent then has tools to list who is there,\n"
        "to have others do something, to write and read messages, and to say what it is doing.\n"
        "\n"
        "  --name NAME      how others call the agent (default: the names of this machine and\n"
        "                   of the folder, such as laptop-web)\n"
        "  --node URL       repeat it, and the next node takes over when one is gone\n"
        "\n"
        "example: claude mcp add aurora -- aurora mcp --name kai\n"
        "example: claude mcp add --transport http aurora http://127.0.0.1:4780/mcp/kai",
    .options = "name ",
    .words_max = 0,
    .run = mcp,
};

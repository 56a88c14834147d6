// SPDX-License-Identifier: Apache-2.0
/* read.c - aurora read: prints the user's unread messages, and then acknowledges them */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "addons/messaging/commands/message.h"
#include "base/json_scan.h"
#include "tools/client/command.h"
#include "tools/client/handled.h"
#include "tools/client/json_text.h"
#include "tools/client/lease_key.h"
#include "tools/client/memory.h"
#include "tools/client/own_name.h"
#include "tools/client/stop.h"

#define WAIT_MAX_S         (365L * 86400)
#define REQUEST_WAIT_MAX_S 60 /* the longest wait that nodes allow in one request */
/* Shortest wait. Other nodes may also hold messages for the user, and need time to forward them. */
#define WAIT_LEAST_S 2
/* Pause before checking whether other nodes have forwarded more messages. */
#define SETTLE_MS    200
#define RETRY_MAX_MS 30000
/* Messages per request, so that their ids fit in the body of one acknowledgement. */
#define PAGE_MAX 1000

struct reading {
    const struct request *request;
    struct client client;
    char *path; /* /v1/peers/ID/messages */
    bool is_peek, is_recent;
    struct handled handled;
    struct handled shown;        /* what --peek has printed */
    size_t count;                /* messages printed */
    char first[HANDLED_ID_SIZE]; /* the first id in the previous acknowledgement */
    long began_ms;
    char began[32]; /* UTC, in the format of a message's `sent` */
};

/* What one response contained. */
struct page {
    size_t printed, acknowledged;
    bool has_more;    /* the node has further messages */
    bool has_backlog; /* one of the messages was sent before this command began */
};

/* --- Printing --- */

/* Prints a message as the next element of {"messages": [...]}. All responses become one document,
 * which is printed piece by piece, because each message is acknowledged before the next request. */
static void show_element(const struct reading *reading, const char *text)
{
    auto_free char *json = NULL;
    size_t len;
    char *rest;
    FILE *out = memory_own(open_memstream(&json, &len));
    json_text_write(out, text, true);
    fclose(out);
    puts(reading->count == 0 ? "{\n  \"messages\": [" : ",");
    for (char *line = json; line != NULL; line = rest) {
        rest = line;
        strsep(&rest, "\n");
        fputs("    ", stdout);
        if (rest != NULL)
            output_raw(line);
        else
            putchar('}'); /* without a line break, since a comma may follow */
    }
}

/* Returns false if the output could not be written. */
static bool show_message(struct reading *reading, const char *text, const json_t *message)
{
    if (!reading->request->wants_json) {
        message_show(text, message);
    } else {
        /* From now on, Ctrl-C must leave us time to close the document. */
        if (reading->count == 0)
            (void)stop_catch();
        show_element(reading, text);
    }
    reading->count++;
    return fflush(stdout) == 0 && !ferror(stdout);
}

/* Prints the new messages of a response. Adds to `ids` those that may be acknowledged. */
static void show_response(struct reading *reading, const char *text, const json_t *answer,
                          json_t *ids, struct page *page)
{
    auto_free char *list = json_text_member(text, "messages");
    struct json_members items;
    struct span next;
    const json_t *message;
    size_t i;
    if (list == NULL || !json_scan_elements_begin(&items, span_of_text(list)))
        return;
    items.is_envelope = true;
    json_array_foreach(json_object_get(answer, "messages"), i, message) {
        const char *id = json_text_in(message, "message");
        auto_free char *item = json_scan_elements_next(&items, &next)
                                   ? strndup((const char *)next.data, next.len)
                                   : NULL;
        bool is_handled = handled_has(&reading->handled, id);
        if (!is_handled && !handled_has(&reading->shown, id)) {
            if (item == NULL || !show_message(reading, item, message))
                return;
            is_handled = !reading->is_peek && !reading->is_recent;
            handled_add(is_handled ? &reading->handled : &reading->shown, id);
            page->printed++;
        }
        if (is_handled)
            json_array_append_new(ids, json_string(id));
        page->has_backlog |= strcmp(json_text_in(message, "sent"), reading->began) < 0;
    }
}

/* --- Requests --- */

static enum exit_status fetch(struct reading *reading, long wait_s, char **text, json_t **answer)
{
    struct client *client = &reading->client;
    auto_free char *path = reading->is_recent ? memory_format("%s?recent=true", reading->path)
                                              : memory_format("%s?peek=true&limit=%d&wait=%ld",
                                                              reading->path, PAGE_MAX, wait_s);

    client->timeout_ms = reading->request->client.timeout_ms + wait_s * 1000;
    return client_call_next(client, "GET", path, NULL, text, answer);
}

static enum exit_status acknowledge(struct reading *reading, json_t *ids)
{
    auto_free char *text = NULL;
    json_auto_t *answer = NULL, *members = memory_own(json_pack("{s:O}", "messages", ids));
    auto_free char *body = memory_own(json_dumps(members, JSON_COMPACT));
    auto_free char *path = memory_format("%s/ack", reading->path);
    reading->client.timeout_ms = reading->request->client.timeout_ms;
    return client_call_next(&reading->client, "POST", path, body, &text, &answer);
}

/* Requests the oldest messages, prints them, and acknowledges them. Even --peek acknowledges
 * duplicates of handled messages, which would otherwise end every wait at once. */
static enum exit_status read_page(struct reading *reading, long wait_s, struct page *page)
{
    auto_free char *text = NULL;
    json_auto_t *answer = NULL, *ids = memory_own(json_array());
    *page = (struct page){0};
    enum exit_status status = fetch(reading, wait_s, &text, &answer);
    if (status != EXIT_DONE)
        return status;
    /* Another `aurora read` may have received the same messages. Only one may print them. */
    bool has_any = json_array_size(json_object_get(answer, "messages")) > 0;
    int lock = has_any ? handled_lock(&reading->handled) : -1;
    show_response(reading, text, answer, ids, page);
    if (lock >= 0)
        close(lock);
    page->has_more = json_is_true(json_object_get(answer, "more"));
    page->acknowledged = json_array_size(ids);
    if (page->acknowledged > 0)
        status = acknowledge(reading, ids);
    /* Do not ask for ever if the node keeps returning what we have acknowledged. */
    const char *first = json_string_value(json_array_get(ids, 0));
    if (first != NULL && page->printed == 0 && strcmp(first, reading->first) == 0)
        *page = (struct page){0};
    snprintf(reading->first, sizeof reading->first, "%s", first != NULL ? first : "");
    return ferror(stdout) ? EXIT_REFUSED : status;
}

/* --- Waiting for the first message, and reading the rest --- */

/* Returns when a message has been printed, or the time is up. Once a node has responded, outlasts
 * its restart. The first request is short, so that this is known early. */
static enum exit_status read_first(struct reading *reading, long wait_s, struct page *page)
{
    long ends_ms = reading->began_ms + wait_s * 1000, retry_ms = SETTLE_MS;
    enum exit_status status = read_page(reading, WAIT_LEAST_S, page);
    if (status != EXIT_DONE || reading->is_recent)
        return status;
    while (reading->count == 0) {
        bool has_failed = status == EXIT_NO_NODE || status == EXIT_NOT_READY;
        long left_ms = ends_ms - client_now_ms();
        if ((status != EXIT_DONE && !has_failed) || (left_ms <= 0 && !page->has_more))
            break;
        if (has_failed)
            reading->client.nodes.last = reading->request->client.nodes.last;
        retry_ms = !has_failed ? SETTLE_MS : retry_ms < RETRY_MAX_MS / 2 ? 2 * retry_ms : retry_ms;
        /* The pause also keeps us from spinning if a node returns without waiting. */
        (void)stop_wait(left_ms <= 0 ? 0 : retry_ms < left_ms ? retry_ms : left_ms);
        long left_s = (ends_ms - client_now_ms() + 999) / 1000;
        left_s = left_s < REQUEST_WAIT_MAX_S ? left_s : REQUEST_WAIT_MAX_S;
        status = read_page(reading, left_s > 0 ? left_s : 0, page);
    }
    return status;
}

/* Reads on until the backlog has ended. `more` covers only the messages that the node has, so this
 * also checks for those that other nodes are forwarding. It does not follow a stream of new
 * messages, which might never end. */
static enum exit_status read_rest(struct reading *reading, struct page *page)
{
    enum exit_status status = EXIT_DONE;
    while (status == EXIT_DONE && page->printed + page->acknowledged > 0) {
        bool is_early = client_now_ms() < reading->began_ms + WAIT_LEAST_S * 1000L;
        if (!page->has_more && !page->has_backlog && !is_early)
            break;
        if (stop_wait(page->has_more ? 0 : SETTLE_MS))
            break;
        status = read_page(reading, 0, page);
    }
    return status;
}

static enum exit_status read_all(struct reading *reading, long wait_s)
{
    struct page page;
    enum exit_status status = read_first(reading, wait_s, &page);
    if (status == EXIT_DONE && reading->count > 0 && !reading->is_recent)
        status = read_rest(reading, &page);
    if (reading->request->wants_json && reading->count > 0)
        puts("\n  ]\n}");
    else if (reading->request->wants_json && status == EXIT_DONE)
        output_json("{\"messages\":[]}");
    if (reading->count == 0 || ferror(stdout))
        return status;
    /* Succeed even after an error: a script might otherwise discard acknowledged messages. */
    if (status != EXIT_DONE || page.has_more)
        output_say("more messages may be queued; run `aurora read` to print them");
    return EXIT_DONE;
}

static enum exit_status read_messages(struct reading *reading, const char *name, long wait_s)
{
    auto_free char *escaped = client_escape(name);
    auto_free char *token = reading->client.token == NULL ? lease_key_token(name, false) : NULL;
    time_t now = time(NULL) + 1; /* rounded up */
    struct tm parts;
    reading->path = memory_format("/v1/peers/%s/messages", escaped);
    if (token != NULL)
        reading->client.token = token;
    reading->began_ms = client_now_ms();
    strftime(reading->began, sizeof reading->began, "%Y-%m-%dT%H:%M:%S", gmtime_r(&now, &parts));
    if (!reading->is_recent)
        handled_open(&reading->handled, name);
    enum exit_status status = read_all(reading, wait_s);
    handled_close(&reading->handled);
    handled_close(&reading->shown);
    free(reading->path);
    return status;
}

static enum exit_status read_run(const struct request *request)
{
    auto_free char *name = NULL;
    long wait_s = WAIT_LEAST_S;
    struct reading reading = {.request = request,
                              .client = request->client,
                              .is_peek = request_option(request, "peek") != NULL,
                              .is_recent = request_option(request, "recent") != NULL};
    if (!request_seconds(request, "wait", WAIT_LEAST_S, WAIT_MAX_S, &wait_s) ||
        !own_name_find(request, &name))
        return EXIT_USAGE;
    if (reading.is_recent && (reading.is_peek || request_option(request, "wait") != NULL))
        return request_refuse(request, "--recent cannot be combined with --peek or --wait");
    if (request->word_count == 0 && name == NULL)
        return request_refuse(request, "specify the peer ID whose messages you want to read");
    return read_messages(&reading, request->word_count > 0 ? request->words[0] : name, wait_s);
}

const struct command command_read = {
    .name = "read",
    .arguments = "[ID]",
    .summary = "Print a peer's queued messages and remove them from the queue",
    .help =
        "ID is your peer ID. It defaults to AURORA_ID, or to the last --from that you passed to\n"
        "`aurora send` or `aurora ask`. Each message is acknowledged only after it has been\n"
        "printed, so the rest stay queued after Ctrl-C or a write error. Reading registers you as\n"
        "a peer for 5 minutes. To print messages as they arrive, use `aurora listen`.\n"
        "\n"
        "  --wait TIME      how long to wait if the queue is empty (default and minimum: 2 s).\n"
        "                   If no message arrives, nothing is printed and the exit status is 0\n"
        "  --peek           print the oldest messages, but leave them queued\n"
        "  --recent         print recently read messages again\n"
        "  --token TOKEN    the lease token, if another user or program has registered ID\n"
        "  --json           print the messages as JSON, including their IDs\n"
        "\n"
        "example: aurora read kai --wait 50s\n"
        "example: aurora read kai --peek --wait 24h | grep -q . && echo 'kai has mail'",
    .options = "wait ",
    .flags = "peek recent ",
    .words_max = 1,
    .run = read_run,
};

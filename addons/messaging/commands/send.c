// SPDX-License-Identifier: Apache-2.0
/* send.c - aurora send: sends messages to a peer, and reports whether they were delivered */
#include <errno.h>
#include <fnmatch.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "crypto/hash.h"
#include "crypto/hex.h"
#include "crypto/jws.h"
#include "crypto/key.h"
#include "tools/client/admin.h"
#include "tools/client/json_text.h"
#include "tools/client/memory.h"
#include "tools/client/mistyped.h"
#include "tools/client/own_name.h"
#include "tools/client/piped.h"
#include "tools/client/session.h"
#include "tools/client/websocket.h"

/* Limits on messages that the node has not acknowledged yet. The node's own limits for each peer
 * are higher. */
#define WAITING_MAX       64
#define WAITING_MAX_BYTES (512u << 10)
#define VALUE_MAX_BYTES   (1u << 20)
#define TOO_LONG_BYTES    (VALUE_MAX_BYTES + 1)
#define SENDER_TTL_S      30
/* Nodes allow 128 bytes. The rest is for the number of a line. */
#define SEND_KEY_MAX_BYTES 100
#define RANDOM_KEY_BYTES   12

struct sending {
    struct session session; /* must be first: sending_of() casts the pointer */
    const char *to;
    char key[SEND_KEY_MAX_BYTES + 1]; /* idempotency key: --key, or random */
    char *name;                       /* the user's name, or NULL */
    char *members;                    /* JSON members that identify an unregistered sender, or "" */

    char *value; /* the only message, as JSON, or NULL to send each line of standard input */
    char lines[4 * WEBSOCKET_TEXT_MAX_BYTES]; /* unsent input */
    size_t lines_len;
    bool has_read_all;

    size_t count, sent, away; /* message counts: total, delivered, stored for later */
    struct {
        size_t number, bytes;
        char *text; /* owned; the request, in case it must be repeated with a new access token */
    } waiting[WAITING_MAX];
    size_t waiting_count, waiting_bytes;
    enum exit_status status; /* error from the first message that failed */
};

static struct sending *sending_of(struct session *session)
{
    return (struct sending *)(void *)session;
}

/* --- Receipts --- */

static void fail(struct sending *sending, enum exit_status status)
{
    if (sending->status == EXIT_DONE)
        sending->status = status;
}

static void say_failed(struct sending *sending, size_t number, const char *why)
{
    if (sending->value == NULL)
        output_say("not delivered to %s: line %zu: %s", sending->to, number, why);
    else
        output_say("not delivered to %s: %s", sending->to, why);
}

static void forget(struct sending *sending, size_t i)
{
    sending->waiting_bytes -= sending->waiting[i].bytes;
    free(sending->waiting[i].text);
    memmove(sending->waiting + i, sending->waiting + i + 1,
            (--sending->waiting_count - i) * sizeof *sending->waiting);
    sending->session.awaits = sending->waiting_count > 0;
}

/* Returns true if the recipient is `aurora serve --http`, whose messages stay queued although it is
 * online. Returns false if the user's access token may not read the registry. */
static bool is_http_server(const struct sending *sending)
{
    const struct session *session = &sending->session;
    auto_free char *id = client_escape(sending->to), *path = memory_format("/v1/peers/%s", id);
    json_auto_t *peer = client_look(&session->request->client, session->url, path);
    return json_is_true(json_object_get(json_object_get(peer, "metadata"), "http"));
}

/* Reports that messages are queued, and why. `what` names them. */
static void say_queued(const struct sending *sending, const char *what)
{
    if (!is_http_server(sending)) {
        output_tell("%s is offline: %s queued for up to 7 days", sending->to, what);
        mistyped_peer(&sending->session.request->client, sending->to);
        return;
    }
    auto_free char *id = client_escape(sending->to);
    output_tell("%s does not read messages: %s queued for up to 7 days", sending->to, what);
    output_say("%s shares an HTTP server; send it requests at %s/to/%s/PATH", sending->to,
               sending->session.url, id);
}

/* Handles a receipt: the message was delivered, or is stored until the receiver reconnects. */
static void take_sent(struct sending *sending, const json_t *receipt)
{
    bool is_away = strcmp(json_text_in(receipt, "state"), "waiting") == 0;
    auto_free char *message = output_cell(json_object_get(receipt, "message"));
    sending->sent += !is_away;
    sending->away += is_away;
    if (sending->value == NULL || sending->session.request->wants_json)
        return;
    auto_free char *what = memory_format("message %s is", message);
    if (is_away)
        say_queued(sending, what);
    else if (json_object_get(receipt, "message") != NULL)
        output_tell("%s received message %s", sending->to, message);
    else
        output_tell("%s received the message", sending->to);
}

static void take_receipt(struct sending *sending, const char *text, const json_t *receipt)
{
    const char *id = json_text_of(receipt, "id");
    size_t number = id != NULL ? strtoul(id, NULL, 10) : 0, i = 0;
    while (i < sending->waiting_count && sending->waiting[i].number != number)
        i++;
    if (i == sending->waiting_count)
        return; /* we are not waiting for this receipt */
    forget(sending, i);
    if (sending->session.request->wants_json) {
        output_line(text);
        fflush(stdout); /* a program may wait for the receipt before it writes the next line */
    }
    if (strcmp(json_text_of(receipt, "type"), "sent") == 0) {
        take_sent(sending, receipt);
        return;
    }
    long status = (long)json_integer_value(json_object_get(receipt, "status"));
    auto_free char *why = output_cell(json_object_get(receipt, "error"));
    fail(sending, status == 504 ? EXIT_LOST : client_status(status));
    say_failed(sending, number, why);
    if (number == 1 && status == 404)
        mistyped_peer(&sending->session.request->client, sending->to);
    if (number == 1 && admin_is_refused(status, why))
        admin_explain();
}

/* Reports all messages without a receipt as possibly delivered, because the node may have forwarded
 * them before the connection broke. */
static void sending_on_lost(struct session *session)
{
    static const char why[] =
        "the connection was lost before delivery was confirmed; the message may have arrived";
    struct sending *sending = sending_of(session);
    while (sending->waiting_count > 0 && !session->has_new_token) {
        size_t number = sending->waiting[0].number;
        forget(sending, 0);
        fail(sending, EXIT_LOST);
        say_failed(sending, number, why);
        if (session->request->wants_json)
            printf("{\"type\":\"error\",\"status\":504,\"of\":\"send\",\"id\":\"%zu\","
                   "\"error\":\"%s\"}\n",
                   number, why);
    }
    fflush(stdout);
}

/* --- Sending messages --- */

/* Converts a message to JSON. Returns NULL and sets *fault if it is invalid. */
static char *value_of(const struct sending *sending, const char *text, size_t len,
                      const char **fault)
{
    bool is_text = request_option(sending->session.request, "text") != NULL;
    char *value = is_text ? json_text_string(text, len) : json_text_value(text, len);
    bool is_long =
        len > VALUE_MAX_BYTES || (value != NULL && strlen(value) > WEBSOCKET_TEXT_MAX_BYTES);
    *fault = value == NULL ? "the text is not valid UTF-8"
             : is_long     ? "the message is too long: the limit is 1 MiB"
                           : NULL;
    if (*fault == NULL)
        return value;
    free(value);
    return NULL;
}

static void send_value(struct sending *sending, const char *value)
{
    char number[24], *text;
    snprintf(number, sizeof number, "%zu", ++sending->count);
    json_auto_t *head = json_pack("{s:s, s:s, s:s, s:b}", "type", "send", "to", sending->to, "id",
                                  number, "wait", 1);
    json_object_set_new(head, "key",
                        sending->value != NULL ? json_string(sending->key)
                                               : json_sprintf("%s/%s", sending->key, number));
    auto_free char *begin = memory_own(json_dumps(head, JSON_COMPACT));
    int len = asprintf(&text, "{%s%.*s,\"data\":%s}", sending->members, (int)strlen(begin) - 2,
                       begin + 1, value);
    if (len < 0)
        abort();
    sending->waiting[sending->waiting_count].number = sending->count;
    sending->waiting[sending->waiting_count].text = text;
    sending->waiting[sending->waiting_count++].bytes = (size_t)len;
    sending->waiting_bytes += (size_t)len;
    sending->session.awaits = true;
    session_send(&sending->session, text);
}

static void send_line(struct sending *sending, const char *text, size_t len)
{
    const char *fault;
    auto_free char *value = value_of(sending, text, len, &fault);
    if (value != NULL) {
        send_value(sending, value);
    } else {
        fail(sending, EXIT_REFUSED);
        say_failed(sending, ++sending->count, fault);
    }
}

static bool has_room(const struct sending *sending)
{
    return sending->waiting_count < WAITING_MAX && sending->waiting_bytes < WAITING_MAX_BYTES;
}

/* Sends lines of input until too many messages are unacknowledged. The last line may lack a
 * newline. A line that fills the whole buffer is too long to be sent, so most of it is dropped to
 * make space for reading the rest. */
static void send_lines(struct sending *sending)
{
    const char *at = sending->lines, *end = at + sending->lines_len;
    while (at < end && has_room(sending)) {
        const char *newline = memchr(at, '\n', (size_t)(end - at));
        if (newline == NULL && !sending->has_read_all)
            break;
        send_line(sending, at, (size_t)((newline != NULL ? newline : end) - at));
        at = newline != NULL ? newline + 1 : end;
    }
    sending->lines_len = (size_t)(end - at);
    memmove(sending->lines, at, sending->lines_len);
    if (sending->lines_len == sizeof sending->lines && has_room(sending))
        sending->lines_len = TOO_LONG_BYTES;
}

static void go_on(struct sending *sending)
{
    if (sending->session.is_ending)
        return;
    if (sending->value == NULL)
        send_lines(sending);
    else if (sending->count == 0)
        send_value(sending, sending->value);
    if (sending->waiting_count == 0 && sending->has_read_all && sending->lines_len == 0)
        session_end(&sending->session, EXIT_DONE);
}

/* --- Choosing the sender --- */

/* Returns the registration of a temporary peer, which lasts as long as this command. A message's id
 * depends on its sender, so the peer gets its name from the key. So does its lease
 * token, so that a second attempt can take over the name from one that has failed. */
static char *registration_of(struct sending *sending)
{
    char own[SESSION_NAME_SIZE], digits[HEX_SIZE(HASH_BYTES)];
    struct hash_state state;
    struct hash hash;
    hash_begin(&state, "sender");
    hash_update(&state, sending->to, strlen(sending->to) + 1);
    hash_update(&state, sending->key, strlen(sending->key));
    hash_end(&state, &hash);
    hex_encode(hash.bytes, HASH_BYTES, digits, sizeof digits);
    snprintf(own, sizeof own, "cli-%.8s", digits);
    sending->session.token = memory_own(strdup(digits + HASH_BYTES));
    json_auto_t *body =
        json_pack("{s:s, s:i, s:i}", "peer_id", own, "port", 0, "ttl_seconds", SENDER_TTL_S);
    return memory_own(json_dumps(body, JSON_COMPACT));
}

/* Returns true if a right covers a temporary peer, which has a random name and no archetype. */
static bool allows_temporary_peer(const char *right)
{
    static const char by_id[] = "register:*/";
    if (strncmp(right, by_id, sizeof by_id - 1) == 0)
        return fnmatch(right + sizeof by_id - 1, "cli-00000000", 0) == 0;
    return strcmp(right, "register") == 0 || strcmp(right, "register:*") == 0 ||
           strcmp(right, "admin") == 0;
}

/* Returns true if the user's access token cannot register a temporary peer. Does not verify it. */
static bool token_cannot_register(void)
{
    char payload[JWS_PAYLOAD_MAX_BYTES + 1];
    size_t len;
    if (!admin_has_token() || !jws_read(admin_token(), strlen(admin_token()), payload, &len))
        return false;
    payload[len] = '\0';
    json_auto_t *claims = json_text_read(payload, 0);
    for (const char *right = json_text_in(claims, "scope"); *right != '\0';) {
        auto_free char *word = memory_own(strndup(right, strcspn(right, " ")));
        if (allows_temporary_peer(word))
            return false;
        right += strcspn(right, " ");
        right += strspn(right, " ");
    }
    return true;
}

/* --- Session callbacks --- */

static void sending_on_ready(struct session *session, const char *text, const json_t *registered)
{
    struct sending *sending = sending_of(session);
    (void)text;
    (void)registered;
    for (size_t i = 0; i < sending->waiting_count; i++)
        session_send(session, sending->waiting[i].text);
    go_on(sending);
}

static void sending_on_hear(struct session *session, const char *text, const json_t *said)
{
    take_receipt(sending_of(session), text, said);
    go_on(sending_of(session));
}

static int input(struct session *session)
{
    struct sending *sending = sending_of(session);
    bool wants_more = !sending->has_read_all && has_room(sending);
    return wants_more ? STDIN_FILENO : -1;
}

static void read_input(struct session *session)
{
    struct sending *sending = sending_of(session);
    ssize_t len = read(STDIN_FILENO, sending->lines + sending->lines_len,
                       sizeof sending->lines - sending->lines_len);
    if (len > 0)
        sending->lines_len += (size_t)len;
    else
        sending->has_read_all = len == 0 || (errno != EINTR && errno != EAGAIN);
    go_on(sending);
}

/* --- The command line --- */

/* Reads the message from TEXT or --file. Prints an error and returns false if it is invalid. */
static bool take_message(const struct request *request, struct sending *sending)
{
    const char *fault, *file = request_option(request, "file");
    size_t len;
    if (file == NULL && request->word_count == 1)
        return true;
    auto_free char *text = request_content(request, 1, &len);
    if (text == NULL)
        return false;
    sending->value = value_of(sending, text, len, &fault);
    sending->has_read_all = true;
    if (sending->value == NULL)
        request_refuse(request, "%s: %s", file != NULL ? "--file" : "TEXT", fault);
    return sending->value != NULL;
}

/* Sets the idempotency key. Prints an error and returns false if --key is invalid. */
static bool take_key(const struct request *request, struct sending *sending)
{
    const char *given = request_option(request, "key");
    uint8_t random[RANDOM_KEY_BYTES];
    if (!key_library_init())
        abort();
    if (given == NULL) {
        key_random(random, sizeof random);
        hex_encode(random, sizeof random, sending->key, sizeof sending->key);
        return true;
    }
    if (given[0] == '\0' || strlen(given) > SEND_KEY_MAX_BYTES) {
        request_refuse(request, "--key: expected 1 to %d bytes, such as order-17",
                       SEND_KEY_MAX_BYTES);
        return false;
    }
    snprintf(sending->key, sizeof sending->key, "%s", given);
    return request_is_text(request, "--key", given);
}

static void sending_conclude(const struct sending *sending)
{
    bool has_lines = sending->value == NULL;
    if (!sending->session.request->wants_json && has_lines)
        output_tell("%s received %zu of %zu messages", sending->to, sending->sent, sending->count);
    auto_free char *queued = memory_format("%zu", sending->away);
    if (!sending->session.request->wants_json && has_lines && sending->away > 0)
        say_queued(sending, queued);
    auto_free char *quoted = memory_shell_word(sending->key);
    if (sending->status == EXIT_LOST)
        output_say("to retry without creating duplicates, add --key %s", quoted);
    if (has_lines && sending->count > 1 && isatty(STDERR_FILENO) && !isatty(STDIN_FILENO))
        output_say("each line was sent as a separate message; use --file - to send them as one");
}

static enum exit_status send_run(const struct request *request)
{
    static const struct session_functions functions = {.ready = sending_on_ready,
                                                       .hear = sending_on_hear,
                                                       .lost = sending_on_lost,
                                                       .over = sending_on_lost,
                                                       .input = input,
                                                       .read = read_input};
    struct sending *sending = memory_own(calloc(1, sizeof *sending));
    sending->to = request->words[0];
    sending->session =
        (struct session){.request = request, .functions = &functions, .rounds = {.is_hasty = true}};
    enum exit_status status = EXIT_USAGE;
    if (strlen(sending->to) > PEER_ID_MAX_BYTES)
        request_refuse(request, "PEER: the ID must be at most %d bytes long", PEER_ID_MAX_BYTES);
    else if (request_is_text(request, "PEER", sending->to) && take_key(request, sending) &&
             take_message(request, sending) && own_name_find(request, &sending->name)) {
        if (sending->name == NULL && token_cannot_register())
            sending->name = memory_own(strdup("anonymous"));
        if (sending->name == NULL)
            sending->session.registration = registration_of(sending);
        /* A peer with the user's name would receive the user's messages, so none is registered. */
        sending->members = own_name_members(request, sending->name);
        status = session_run(&sending->session);
        if (status == EXIT_DONE && sending->value != NULL && sending->count == 0)
            status = EXIT_NOT_READY; /* the user pressed Ctrl-C before the message was sent */
        if (sending->status != EXIT_DONE)
            status = sending->status;
        sending_conclude(sending);
    }
    piped_say_late();
    free(sending->name);
    free(sending->members);
    free(sending->value);
    free(sending);
    return status;
}

const struct command command_send = {
    .name = "send",
    .arguments = "PEER [TEXT]...",
    .summary = "Send a message to a peer, even if it is offline",
    .help =
        "Sends TEXT as one message. Without TEXT, sends each line of standard input as a separate\n"
        "message. Valid JSON, such as 42 or '{\"x\": 1}', is sent as JSON, and anything else as a\n"
        "string. A message can be up to 1 MiB.\n"
        "\n"
        "A connected peer receives the message immediately, through `aurora listen` or a client\n"
        "library. If the peer runs `aurora serve`, its command's output is sent back as a reply.\n"
        "If the peer is not connected, the message is queued for up to 7 days. Queued messages\n"
        "can also be fetched with `aurora read`.\n"
        "\n" PIPED_HELP "\n"
        "  --file FILE      append the contents of FILE to TEXT, and send them as one message;\n"
        "                   use - for standard input\n"
        "  --key KEY        idempotency key of up to 100 bytes (default: random). If you reuse\n"
        "                   a key for the same peer, only the first message is delivered. Lines\n"
        "                   of standard input get the keys KEY/1, KEY/2 and so on\n"
        "  --text           send the input as a string, even if it is valid JSON\n" OWN_NAME_HELP
        "  --json           print the receipt for each message as one line of JSON\n"
        "\n"
        "exit status (determined by the first message that fails)\n"
        "  0  all messages were delivered or queued\n"
        "  2  no node could be reached\n"
        "  3  the message was rejected\n"
        "  4  no peer with this ID has been registered in the last 7 days\n"
        "  5  a node is overloaded; try again later\n"
        "  6  a node failed during delivery; the message may or may not have arrived\n"
        "\n"
        "example: aurora send alice 'Hello!'\n"
        "example: aurora send alice '{\"temperature\": 21.5}' --from thermometer-1\n"
        "example: cat report.txt | aurora send alice 'The report:'\n"
        "example: tail -f app.log | aurora send alice",
    .options = "file from key ",
    .flags = "text ",
    .words_min = 1,
    .words_max = ARGUMENTS_MAX,
    .run = send_run,
};

// SPDX-License-Identifier: Apache-2.0
/* result.c - writes the results of tools; large ones on another thread */
#include <stdio.h>
#include <string.h>

#include "gossip/base/mem.h"
#include "node/api/large_answer.h"
#include "node/base/json_scan.h"
#include "node/base/utf8.h"
#include "node/mcp/mcp.h"
#include "node/mcp/quote.h"

void mcp_answer_begin(struct buffer *out, struct json_writer *json, struct span id)
{
    buffer_clear(out);
    writer_begin(json, out);
    writer_object_open(json);
    writer_put_string(json, "jsonrpc", "2.0");
    writer_put_raw(json, "id", id.len > 0 ? id : span_of_text("null"));
}

void mcp_result_begin(struct buffer *out, struct json_writer *json, struct span id, bool is_modern)
{
    mcp_answer_begin(out, json, id);
    writer_put_object(json, "result");
    if (!is_modern)
        return;
    writer_put_string(json, "resultType", "complete");
    writer_put_raw(json, "_meta",
                   span_of_text("{\"io.modelcontextprotocol/serverInfo\":" MCP_SERVER_INFO "}"));
}

void mcp_result_end(struct json_writer *json)
{
    writer_object_close(json);
    writer_object_close(json);
    writer_end(json);
}

/* --- Messages to the agent --- */

struct unread_message {
    struct letter *letter; /* owned */
    char id[TOKEN_TEXT_BYTES];
    uint64_t age_ms;
};

void mcp_put_age(struct buffer *text, uint64_t ms)
{
    char age[32];

    snprintf(age, sizeof age, "%llu %s",
             (unsigned long long)(ms < 90000     ? ms / 1000
                                  : ms < 5400000 ? ms / 60000
                                                 : ms / 3600000),
             ms < 90000     ? "s"
             : ms < 5400000 ? "min"
                            : "h");
    buffer_add_text(text, age);
}

/* Ends the line that names a peer, and writes what that peer has said below it. */
static void put_said(struct buffer *text, struct span said)
{
    buffer_add_text(text, said.len > 0 ? ":\n" : ": (no text)");
    quote_lines(text, mcp_text_of(said));
}

/* Writes the content of a message. Writes a string as plain text, an answer ({"re": ..., "text":
 * ..., "error": ...}) in a readable form, and any other JSON unchanged. */
static void put_data(struct buffer *text, struct span data)
{
    struct span re = json_scan_member(data, "re"), said = json_scan_member(data, "text"), decoded;
    struct span error = json_scan_member(data, "error");
    uint8_t *room = mem_resize(NULL, data.len + 1);

    if (re.len > 2 && json_scan_text(re, room, &decoded)) {
        buffer_add_text(text, ", the answer to ");
        quote_phrase(text, decoded);
    }
    if (re.len > 0 && error.len > 0 && !span_equal(error, span_of_text("null"))) {
        buffer_add_text(text, ", with the error ");
        quote_phrase(text, json_scan_text(error, room, &decoded) ? decoded : error);
    }
    put_said(text, json_scan_text(re.len > 0 ? said : data, room, &decoded) ? decoded : data);
    mem_free(room);
}

static void put_unread(struct buffer *text, const struct unread_message *message)
{
    buffer_add_text(text, text->len > 0 ? "\n\nFrom " : "From ");
    quote_name(text, letter_from(message->letter));
    buffer_add_text(text, ", ");
    mcp_put_age(text, message->age_ms);
    buffer_add_text(text, " ago");
    put_data(text, letter_text(message->letter));
}

/* --- The result of a tool --- */

struct result {
    struct large_answer answer; /* must be first, because result_of casts to this struct */
    bool is_modern, is_error, is_event;
    struct buffer id, text;
    struct buffer from; /* the peer that has written `text`, or empty if this node has */
    size_t unread;      /* how many messages the agent has not read yet */
    struct span agent;  /* the agent's name, stored after the messages */
    size_t count;
    struct unread_message messages[]; /* unread messages, which the result lists before `text` */
};

static struct result *result_of(struct large_answer *answer)
{
    return (struct result *)(void *)answer;
}

struct span mcp_text_of(struct span bytes)
{
    bool is_binary =
        bytes.len > 0 && memchr(bytes.data, '\0', bytes.len) != NULL && !utf8_is_valid(bytes);

    return is_binary ? span_of_text("(bytes that are no text)") : bytes;
}

static void put_peer_text(struct buffer *text, const struct result *result)
{
    buffer_add_text(text, "From ");
    quote_name(text, buffer_span(&result->from));
    buffer_add_text(text, result->is_error ? ", with an error" : "");
    put_said(text, buffer_span(&result->text));
}

/* Writes the text as the tool's result. Also mentions the number of unread messages, because agents
 * do not check for them on their own. */
static void put_result_text(const struct result *result, struct json_writer *json)
{
    struct buffer text;
    char note[64];

    buffer_init(&text, SIZE_MAX);
    for (size_t i = 0; i < result->count; i++)
        put_unread(&text, &result->messages[i]);
    if (text.len > 0 && result->text.len > 0)
        buffer_add_text(&text, "\n\n");
    if (result->from.len > 0)
        put_peer_text(&text, result);
    else
        buffer_add_span(&text, buffer_span(&result->text));
    if (result->unread > 0) {
        snprintf(note, sizeof note, "\n\n(%zu new message%s: read_messages)", result->unread,
                 result->unread == 1 ? "" : "s");
        buffer_add_text(&text, note);
    }
    writer_put_text(json, "text", buffer_span(&text));
    buffer_free(&text);
}

/* Lists the ids of the messages in the result. `aurora mcp` repeats them in its next request. If
 * this node has crashed by then, the ids tell the next node which messages not to send again. */
static void put_message_ids(const struct result *result, struct json_writer *json)
{
    writer_put_object(json, "_meta");
    writer_put_array(json, "aurora/messages");
    for (size_t i = 0; i < result->count; i++)
        writer_string(json, result->messages[i].id);
    writer_array_close(json);
    writer_object_close(json);
}

static void result_write(struct large_answer *answer)
{
    const struct result *result = result_of(answer);
    struct json_writer json;
    struct buffer body;

    buffer_init(&body, SIZE_MAX);
    mcp_result_begin(&body, &json, buffer_span(&result->id), result->is_modern);
    writer_put_array(&json, "content");
    writer_object_open(&json);
    writer_put_string(&json, "type", "text");
    put_result_text(result, &json);
    if (result->count > 0)
        put_message_ids(result, &json);
    writer_object_close(&json);
    writer_array_close(&json);
    if (result->is_error)
        writer_put_bool(&json, "isError", true);
    mcp_result_end(&json);
    if (result->is_event) {
        buffer_add_text(&answer->body, "data: ");
        buffer_add_span(&answer->body, buffer_span(&body));
        buffer_add_text(&answer->body, "\n\n");
        buffer_free(&body);
    } else {
        answer->body = body;
    }
}

/* Frees the tool's result. If it was sent to the agent, marks the messages in it as read. */
static void result_end(struct large_answer *answer, bool is_sent)
{
    struct result *result = result_of(answer);
    struct api *api = answer->api;

    for (size_t i = 0; i < result->count; i++) {
        mailbox_read_letter(api, result->agent, result->messages[i].letter, is_sent);
        letter_release(result->messages[i].letter);
    }
    /* Reading has made room in the mailbox, so let mcp_turn retry job answers that did not fit. */
    api->mcp->has_news |= result->count > 0;
    buffer_free(&result->id);
    buffer_free(&result->text);
    buffer_free(&result->from);
    mem_free(result);
}

static size_t count_unread(const struct mcp_call *call)
{
    struct span name = agent_name(call->agent);
    const struct message *message = NULL;
    size_t count = 0;

    while (name.len > 0 && (message = mailbox_next(call->api, name, message)) != NULL)
        count++;
    return count;
}

static struct result *result_new(const struct mcp_call *call, struct span text, size_t messages)
{
    size_t messages_bytes = messages * sizeof(struct unread_message);
    struct result *result = mem_alloc(sizeof *result + messages_bytes + call->agent->name_len);
    uint8_t *room = (uint8_t *)result->messages + messages_bytes;

    result->answer.write = result_write;
    result->answer.end = result_end;
    result->is_modern = call->is_modern;
    result->is_event = call->exchange->state == EXCHANGE_IN_PARTS;
    buffer_init(&result->id, SIZE_MAX);
    buffer_add_span(&result->id, buffer_span(&call->id));
    buffer_init(&result->text, SIZE_MAX);
    buffer_add_span(&result->text, text);
    buffer_init(&result->from, SIZE_MAX);
    result->agent = agent_name(call->agent);
    span_take(&result->agent, &room);
    return result;
}

static void result_return(struct mcp_call *call, struct result *result, size_t bytes)
{
    struct http_exchange *exchange = call->exchange;
    struct api *api = call->api;

    mcp_call_free(call);
    large_answer_begin(&result->answer, api, exchange, bytes);
}

void mcp_return_answer(struct mcp_call *call, struct span from, struct span text, bool is_error)
{
    struct result *result = result_new(call, text, 0);

    buffer_add_span(&result->from, from);
    result->is_error = is_error;
    result->unread = call->reader.wake != NULL ? 0 : count_unread(call);
    result_return(call, result, text.len);
}

void mcp_return(struct mcp_call *call, struct span text, bool is_error)
{
    mcp_return_answer(call, span_of("", 0), text, is_error);
}

void mcp_return_messages(struct mcp_call *call, struct span text)
{
    struct span name = agent_name(call->agent);
    uint64_t wall_ms = call->api->http.wall_us / 1000;
    struct message *message = NULL;
    size_t count = 0, bytes = 0;

    while (bytes < HTTP_MESSAGE_MAX_BYTES &&
           (message = mailbox_next(call->api, name, message)) != NULL) {
        count++;
        bytes += letter_size(message->letter);
    }
    struct result *result = result_new(call, text, count);
    while (result->count < count) {
        message = mailbox_next(call->api, name, result->count > 0 ? message : NULL);
        struct unread_message *unread = &result->messages[result->count++];
        message->is_taken = true;
        unread->letter = letter_retain(message->letter);
        unread->age_ms = wall_ms > message->written_ms ? wall_ms - message->written_ms : 0;
        memcpy(unread->id, message->id, sizeof unread->id);
    }
    result_return(call, result, bytes);
}

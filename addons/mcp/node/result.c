// SPDX-License-Identifier: Apache-2.0
/* result.c - writes the results of tools; large ones on another thread */
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "addons/mcp/node/mcp.h"
#include "addons/mcp/node/quote.h"
#include "base/mem.h"
#include "base/utf8.h"
#include "node/http/http_query.h"
#include "node/registry/api/large_answer.h"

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

/* --- The result of a tool --- */

struct result {
    struct large_answer answer; /* must be first, because result_of casts to this struct */
    bool is_modern, is_error, is_event;
    struct buffer id, text;
    struct buffer from;            /* the peer that has written `text`, or empty if this node has */
    size_t unread;                 /* how many messages the agent has not read yet */
    struct mcp_messages *messages; /* replaces `text`, unless it is NULL */
};

static struct result *result_of(struct large_answer *answer)
{
    return (struct result *)(void *)answer;
}

struct span mcp_text_of(struct span bytes)
{
    bool is_binary =
        bytes.len > 0 && memchr(bytes.data, '\0', bytes.len) != NULL && !utf8_is_valid(bytes);

    return is_binary ? span_of_text("(binary data)") : bytes;
}

void mcp_put_author(struct buffer *text, struct span from, bool is_error, bool has_text)
{
    buffer_add_text(text, "From ");
    quote_name(text, from);
    buffer_add_text(text, is_error ? ", with an error" : "");
    buffer_add_text(text, has_text ? ":\n" : ": (no text)");
}

/* Writes the text as the tool's result. Also mentions the number of unread messages, because agents
 * do not check for them on their own. */
static void put_result_text(const struct result *result, struct json_writer *json)
{
    struct buffer text;
    char note[64];

    buffer_init(&text, SIZE_MAX);
    if (result->from.len > 0) {
        mcp_put_author(&text, buffer_span(&result->from), result->is_error, result->text.len > 0);
        quote_lines(&text, mcp_text_of(buffer_span(&result->text)));
    } else {
        buffer_add_span(&text, buffer_span(&result->text));
    }
    if (result->unread > 0) {
        snprintf(note, sizeof note, "\n\n(%zu new message%s: call read_messages)", result->unread,
                 result->unread == 1 ? "" : "s");
        buffer_add_text(&text, note);
    }
    writer_put_text(json, "text", buffer_span(&text));
    buffer_free(&text);
}

/* Writes messages and lists their ids. `aurora mcp` repeats the ids in its next request. If this
 * node has crashed by then, they tell the next node which messages not to send again. */
static void put_message_list(struct mcp_messages *messages, struct json_writer *json)
{
    messages->write(messages);
    writer_put_text(json, "text", buffer_span(&messages->text));
    struct span ids = buffer_span(&messages->ids);
    if (ids.len == 0)
        return;
    writer_put_object(json, "_meta");
    writer_put_array(json, "aurora/messages");
    while (ids.len > 0)
        writer_text(json, take_until(&ids, ','));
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
    if (result->messages != NULL)
        put_message_list(result->messages, &json);
    else
        put_result_text(result, &json);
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

static void result_end(struct large_answer *answer, bool is_sent)
{
    struct result *result = result_of(answer);

    if (result->messages != NULL)
        result->messages->end(result->messages, answer->api, is_sent ? answer->exchange : NULL);
    buffer_free(&result->id);
    buffer_free(&result->text);
    buffer_free(&result->from);
    mem_free(result);
}

struct message *mcp_next_unread(const struct mcp_call *call, const struct message *last)
{
    return mailbox_next(call->api, agent_name(call->agent),
                        mailbox_reader_permit(call->api, &call->reader), last);
}

size_t mcp_unread_count(const struct mcp_call *call)
{
    struct span name = agent_name(call->agent);
    const struct message *message = NULL;
    size_t count = 0;

    while (name.len > 0 && (message = mcp_next_unread(call, message)) != NULL)
        count++;
    return count;
}

static struct result *result_new(const struct mcp_call *call, struct span text)
{
    struct result *result = mem_alloc(sizeof *result);

    result->answer.write = result_write;
    result->answer.end = result_end;
    result->is_modern = call->is_modern;
    result->is_event = call->exchange->state == EXCHANGE_IN_PARTS;
    buffer_init(&result->id, SIZE_MAX);
    buffer_add_span(&result->id, buffer_span(&call->id));
    buffer_init(&result->text, SIZE_MAX);
    buffer_add_span(&result->text, text);
    buffer_init(&result->from, SIZE_MAX);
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
    struct result *result = result_new(call, text);

    buffer_add_span(&result->from, from);
    result->is_error = is_error;
    if (call->reader.wake == NULL)
        result->unread =
            mcp_unread_count(call) + mailbox_copy_count(call->api, agent_name(call->agent));
    result_return(call, result, text.len);
}

void mcp_return(struct mcp_call *call, struct span text, bool is_error)
{
    mcp_return_answer(call, span_of("", 0), text, is_error);
}

void mcp_return_format(struct mcp_call *call, bool is_error, const char *format, ...)
{
    char text[MCP_TEXT_MAX_BYTES / 2];
    va_list more;

    va_start(more, format);
    vsnprintf(text, sizeof text, format, more);
    va_end(more);
    mcp_return(call, span_of_text(text), is_error);
}

void mcp_return_messages(struct mcp_call *call, struct mcp_messages *messages)
{
    struct result *result = result_new(call, span_of("", 0));

    result->messages = messages;
    result_return(call, result, messages->bytes);
}

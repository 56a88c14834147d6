// SPDX-License-Identifier: Apache-2.0
/* a2a.c - lets A2A clients send jobs to peers that do not speak A2A themselves */
#include "node/urls/a2a.h"

#include <stdio.h>
#include <string.h>

#include "crypto/hex.h"
#include "crypto/key.h"
#include "gossip/base/mem.h"
#include "jobs/limits.h"
#include "node/api/large_answer.h"
#include "node/base/json_object.h"
#include "node/catalogue/routes.h"
#include "node/http/http_query.h"
#include "node/jobs/job_content.h"
#include "node/jobs/job_request.h"

#define CARD_PATH "/.well-known/agent-card.json"
/* Limit for a whole answer, which has to fit in memory: the worker sends it in parts, but A2A
 * requires a single JSON message. */
#define ANSWER_MAX_BYTES (4u << 20)
/* Error codes defined by JSON-RPC and A2A. */
#define UNKNOWN_METHOD (-32601)
#define WRONG_PARAMS   (-32602)
#define UNKNOWN_TASK   (-32001)

bool a2a_peer_has_server(const struct view_peer *peer)
{
    struct record record;

    statement_record_of(peer->record, &record);
    return span_equal(json_scan_member(record.peer.metadata, "http"), span_of_text("true"));
}

/* --- Reading a message --- */

/* The body of a request. */
struct a2a_body {
    struct json_object rpc;     /* the whole body; lacks "jsonrpc" unless it is an A2A message */
    struct json_object message; /* the JSON-RPC request's params.message */
    struct buffer text;         /* the message's text parts, joined with line feeds */
};

static void read_text(struct a2a_body *body)
{
    struct json_members parts;
    struct span part, value;

    if (!json_scan_elements_begin(&parts, json_object_member(&body->message, "parts")))
        return;
    while (json_scan_elements_next(&parts, &part)) {
        struct span string = json_scan_member(part, "text");
        uint8_t *room = mem_alloc(string.len + 1);
        if (string.len > 0 && json_scan_text(string, room, &value)) {
            buffer_add(&body->text, "\n", body->text.len > 0);
            buffer_add_span(&body->text, value);
        }
        mem_free(room);
    }
}

static void *a2a_body_read(const struct http_request *request)
{
    struct a2a_body *body = mem_alloc(sizeof *body);

    buffer_init(&body->text, HTTP_MESSAGE_MAX_BYTES);
    if (!json_object_read(&body->rpc, request->body))
        body->rpc.count = 0;
    if (json_object_member(&body->rpc, "jsonrpc").len > 0 &&
        json_object_read(&body->message,
                         json_scan_member(json_object_member(&body->rpc, "params"), "message")))
        read_text(body);
    return body;
}

static void a2a_body_free(void *read)
{
    struct a2a_body *body = read;

    buffer_free(&body->text);
    mem_free(body);
}

static bool may_be_message(const struct http_request *request)
{
    return request->method == METHOD_POST && request->body.len <= HTTP_MESSAGE_MAX_BYTES;
}

const struct http_body_reader *a2a_body_reader(const struct api *api,
                                               const struct http_request *request,
                                               struct span peer_id)
{
    static const struct http_body_reader reader = {a2a_body_read, a2a_body_free};
    const struct view_peer *peer = view_peer_find(&api->view, peer_id);

    return peer != NULL && !a2a_peer_has_server(peer) && may_be_message(request) ? &reader : NULL;
}

/* --- The answer --- */

static void put_rpc_head(struct json_writer *json, struct span id)
{
    writer_put_string(json, "jsonrpc", "2.0");
    writer_put_raw(json, "id", id.len > 0 ? id : span_of_text("null"));
}

static void answer_rpc_error(struct api *api, struct http_exchange *exchange, struct span id,
                             int code, const char *text)
{
    struct json_writer json;
    char number[16];

    snprintf(number, sizeof number, "%d", code);
    api_json_begin(api, &json);
    put_rpc_head(&json, id);
    writer_put_object(&json, "error");
    writer_put_raw(&json, "code", span_of_text(number));
    writer_put_string(&json, "message", text);
    writer_object_close(&json);
    api_json_end(&json);
    api_answer_scratch(api, exchange, (struct api_answer){.status = 200});
}

static void put_rpc_message(struct json_writer *json, struct span context, struct span text)
{
    uint8_t random[16];
    char id[HEX_SIZE(sizeof random)];

    key_random(random, sizeof random);
    hex_encode(random, sizeof random, id, sizeof id);
    writer_put_object(json, "message");
    writer_put_string(json, "messageId", id);
    if (context.len > 0)
        writer_put_raw(json, "contextId", context);
    else
        writer_put_string(json, "contextId", id);
    writer_put_string(json, "role", "ROLE_AGENT");
    writer_put_array(json, "parts");
    writer_object_open(json);
    writer_put_text(json, "text", text);
    writer_object_close(json);
    writer_array_close(json);
    writer_object_close(json);
}

static bool a2a_take_part(struct api *api, struct http_exchange *exchange,
                          const struct job_content *content)
{
    (void)api;
    if (!http_exchange_hold(exchange, content->body.len))
        return false;
    buffer_add_span(&exchange->kept_body, content->body);
    return !exchange->kept_body.is_full;
}

struct result {
    struct large_answer answer; /* must be first, because pointers to it are cast to this struct */
    /* The request id and the context id, one per line, followed by the result's text. */
    struct buffer kept;
};

static void a2a_result_write(struct large_answer *answer)
{
    struct span text = buffer_span(&((struct result *)(void *)answer)->kept);
    struct span id = take_until(&text, '\n'), context = take_until(&text, '\n');
    struct json_writer json;

    writer_begin(&json, &answer->body);
    writer_object_open(&json);
    put_rpc_head(&json, id);
    writer_put_object(&json, "result");
    put_rpc_message(&json, context, text);
    writer_object_close(&json);
    writer_object_close(&json);
}

static void a2a_result_end(struct large_answer *answer, bool is_sent)
{
    (void)is_sent;
    buffer_free(&((struct result *)(void *)answer)->kept);
    mem_free(answer);
}

/* Sends the job's result to the A2A client. */
static void a2a_answer(struct api *api, struct http_exchange *exchange,
                       const struct job_content *content)
{
    if (!a2a_take_part(api, exchange, content)) {
        api_error(api, exchange, 503, "the answer is too long for this node");
        return;
    }
    struct result *result = mem_alloc(sizeof *result);
    result->answer.write = a2a_result_write;
    result->answer.end = a2a_result_end;
    result->kept = exchange->kept_body;
    buffer_init(&exchange->kept_body, 0);
    large_answer_begin(&result->answer, api, exchange, result->kept.len);
}

static bool a2a_has_room(const struct http_exchange *exchange)
{
    (void)exchange;
    return true;
}

/* --- The question --- */

/* Returns the member's JSON value, or an empty span for an object or array. These may contain line
 * feeds, which a2a_answer uses as separators. */
static struct span plain_value(const struct json_object *object, const char *key)
{
    struct span value = json_object_member(object, key);
    bool is_plain = value.len > 0 && value.data[0] != '{' && value.data[0] != '[';

    return is_plain ? value : span_of("", 0);
}

static void ask_agent(struct api *api, const struct api_call *call, struct span id,
                      const struct a2a_body *body)
{
    static const struct job_reply_functions reply = {
        .answer = a2a_answer, .part = a2a_take_part, .has_read = a2a_has_room};
    const struct job_content content = {.type = span_of_text("text/plain; charset=utf-8"),
                                        .kind = BODY_TEXT,
                                        .body = buffer_span(&body->text)};
    struct buffer *kept = &call->exchange->kept_body, query;

    buffer_init(kept, ANSWER_MAX_BYTES);
    buffer_add_span(kept, id);
    buffer_add_text(kept, "\n");
    buffer_add_span(kept, plain_value(&body->message, "contextId"));
    buffer_add_text(kept, "\n");
    buffer_init(&query, JOB_QUERY_MAX_BYTES);
    buffer_add_text(&query, "=");
    buffer_add_span(&query, call->id);
    job_request_begin(api, call->exchange, &call->caller,
                      &(struct job_request_terms){.query = buffer_span(&query),
                                                  .content = &content,
                                                  .patience_ms = JOB_PATIENCE_MAX_MS,
                                                  .is_open = true},
                      &reply);
    buffer_free(&query);
}

static bool names_task(struct span method)
{
    return method.len > 0 && memmem(method.data, method.len, "Task", 4) != NULL;
}

static void a2a_answer_message(struct api *api, const struct api_call *call,
                               const struct a2a_body *body)
{
    struct span method = json_object_member(&body->rpc, "method");
    struct span id = plain_value(&body->rpc, "id");

    if (!json_scan_equals(method, span_of_text("SendMessage")))
        answer_rpc_error(api, call->exchange, id,
                         names_task(method) ? UNKNOWN_TASK : UNKNOWN_METHOD,
                         "this agent answers SendMessage, and has no tasks");
    else if (body->text.len == 0)
        answer_rpc_error(api, call->exchange, id, WRONG_PARAMS,
                         "params.message.parts: there is no text");
    else
        ask_agent(api, call, id, body);
}

bool a2a_begin(struct api *api, const struct api_call *call)
{
    const struct view_peer *peer = view_peer_find(&api->view, call->id);
    const struct http_request *request = call->request;

    if (peer == NULL || a2a_peer_has_server(peer))
        return false;
    if (request->method == METHOD_GET && span_equal(call->path, span_of_text(CARD_PATH))) {
        api_v1_card(api, call);
        return true;
    }
    if (!may_be_message(request) || call->path.len > 1)
        return false;
    struct a2a_body *body =
        request->read_body != NULL ? request->read_body : a2a_body_read(request);
    bool is_message = json_object_member(&body->rpc, "jsonrpc").len > 0;
    if (is_message)
        a2a_answer_message(api, call, body);
    if (body != request->read_body)
        a2a_body_free(body);
    return is_message;
}

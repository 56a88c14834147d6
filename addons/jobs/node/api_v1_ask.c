// SPDX-License-Identifier: Apache-2.0
/* api_v1_ask.c - POST /v1/ask and POST /v1/peers/{id}/ask: passes a job from an HTTP client to a
 * suitable peer */
#include "addons/jobs/node/job_http.h"
#include "addons/jobs/node/job_json.h"
#include "addons/jobs/node/job_request.h"
#include "addons/jobs/node/routes.h"
#include "addons/jobs/scheduler/limits.h"
#include "base/input.h"
#include "node/http/http_query.h"
#include "node/registry/api/api_answer.h"
#include "node/registry/peers/registration_body.h"

/* --- The answer --- */

/* Appends a part of a worker's answer to the HTTP body, with a line break after it if it is
 * JSON. */
static bool add_part(struct http_exchange *exchange, const struct job_content *content)
{
    return http_answer_add(exchange, content->body) &&
           (content->kind != BODY_JSON || http_answer_add(exchange, span_of_text("\n")));
}

/* Handles a part of the answer. The first part also determines the HTTP status and headers. */
static bool hear_part(struct api *api, struct http_exchange *exchange,
                      const struct job_content *content)
{
    if (exchange->state != EXCHANGE_IN_PARTS)
        job_http_begin(api, exchange, content);
    return add_part(exchange, content);
}

static void hear_answer(struct api *api, struct http_exchange *exchange,
                        const struct job_content *content)
{
    if (exchange->state != EXCHANGE_IN_PARTS)
        job_http_answer(api, exchange, content);
    else
        http_answer_finish(exchange, content->body.len == 0 || add_part(exchange, content));
}

/* --- Answers from all matching peers: one line of JSON for each --- */

/* Sends the JSON in the scratch buffer as one line. Replaces any line breaks in it, because the
 * client reads one JSON value per line. */
static bool add_answer_line(struct api *api, struct http_exchange *exchange)
{
    struct buffer *line = &api->scratch;

    writer_join_lines(line);
    buffer_add_text(line, "\n");
    return http_answer_add(exchange, buffer_span(line));
}

static bool hear_one(struct api *api, struct http_exchange *exchange,
                     const struct job_content *content)
{
    struct job_content one = *content;
    struct json_writer json;

    if (one.kind == BODY_TEXT && job_content_is(&one, "application/json")) {
        one.kind = BODY_JSON; /* embed it in the line as JSON, which needs no content type */
        one.type = span_of("", 0);
    }
    if (exchange->state != EXCHANGE_IN_PARTS)
        job_http_begin_lines(api, exchange);
    api_json_begin(api, &json);
    job_json_put(&json, &one);
    api_json_end(&json);
    return add_answer_line(api, exchange);
}

static void count_answers(struct api *api, struct http_exchange *exchange, unsigned answers)
{
    struct json_writer json;

    if (exchange->state != EXCHANGE_IN_PARTS)
        job_http_begin_lines(api, exchange);
    api_json_begin(api, &json);
    writer_put_number(&json, "answers", answers);
    api_json_end(&json);
    http_answer_finish(exchange, add_answer_line(api, exchange));
}

static const struct job_reply_functions reply_functions = {
    .answer = hear_answer, .part = hear_part, .has_read = http_answer_is_read};
static const struct job_reply_functions all_reply_functions = {.wants_json = true,
                                                               .part = hear_one,
                                                               .answered = count_answers,
                                                               .has_read = http_answer_is_read};

/* --- The request --- */

static bool is_on(struct span value)
{
    return value.len == 0 || span_equal(value, span_of_text("true")) ||
           span_equal(value, span_of_text("1"));
}

/* Reads the query parameters that describe the job. Copies the others, which select peers, to
 * `query`, followed by the key. Leaves `from` percent-encoded. Returns an error message, or NULL.
 */
static const char *read_terms(struct span all, struct buffer *query, struct job_request_terms *ask,
                              struct span *from)
{
    uint64_t seconds = ask->patience_ms / 1000;
    struct span key = span_of("", 0);

    while (all.len > 0) {
        struct span one = take_until(&all, '&'), value = one;
        struct span name = take_until(&value, '=');
        if (span_equal(name, span_of_text("wait"))) {
            ask->waits = is_on(value);
        } else if (span_equal(name, span_of_text("repeat"))) {
            ask->repeats = is_on(value);
        } else if (span_equal(name, span_of_text("from"))) {
            *from = value;
        } else if (span_equal(name, span_of_text("to")) && span_equal(value, span_of_text("all"))) {
            ask->is_for_all = true;
        } else if (span_equal(name, span_of_text("timeout"))) {
            if (!input_number(value, JOB_PATIENCE_MAX_MS / 1000, &seconds) || seconds == 0)
                return "timeout: must be a whole number of seconds, up to 86400";
            ask->is_open = false;
        } else if (span_equal(name, span_of_text("key")) && value.len > 0) {
            if (value.len > JOB_KEY_MAX_BYTES)
                return "key: must not exceed 4096 bytes";
            key = one;
        } else if (one.len > 0) {
            buffer_add(query, "&", query->len > 0);
            buffer_add_span(query, one);
        }
    }
    if (query->is_full || query->len > JOB_QUERY_MAX_BYTES)
        return "query: the conditions must not exceed 4096 bytes";
    buffer_add(query, "&", query->len > 0 && key.len > 0);
    buffer_add_span(query, key);
    ask->patience_ms = seconds * 1000;
    return NULL;
}

/* Decodes `from`, the peer_id that the client wants to appear as the job's sender. Returns false,
 * after answering with an error, if the client may not use it. */
static bool read_from(struct api *api, const struct api_call *call, struct span *from,
                      char room[HTTP_HEAD_MAX_BYTES])
{
    size_t len;

    if (from->len == 0)
        return true;
    if (!percent_decode(*from, true, room, &len) || !peer_id_is_fine(span_of(room, len))) {
        api_error(api, call->exchange, 400, "from: must be a valid peer ID of at most 128 bytes");
        return false;
    }
    *from = span_of(room, len);
    return caller_may_be(api, call->exchange, &call->caller, *from, caller_bearer(call->request));
}

static void ask_job(struct api *api, const struct api_call *call, struct buffer *query,
                    struct job_request_terms *ask, struct span from)
{
    char room[HTTP_HEAD_MAX_BYTES];
    struct job_content content;
    struct buffer headers;

    if (!caller_rate_ok(api, call->exchange, &call->caller, RATE_MESSAGES) ||
        !read_from(api, call, &from, room))
        return;
    buffer_init(&headers, 2 * HTTP_HEAD_MAX_BYTES);
    job_http_read(&content, call->request, &headers);
    content.from = from;
    ask->query = buffer_span(query);
    ask->content = &content;
    job_request_begin(api, call->exchange, &call->caller, ask,
                      ask->is_for_all ? &all_reply_functions : &reply_functions);
    buffer_free(&headers);
}

static void ask_whom(struct api *api, const struct api_call *call, bool is_any)
{
    struct job_request_terms ask = {.patience_ms = JOB_PATIENCE_MS, .is_open = true};
    struct span from = {NULL, 0};
    struct buffer query;

    if (!api_is_ready(api, call->exchange) || !api_may_stream(api, call->exchange))
        return;
    buffer_init(&query, JOB_QUERY_MAX_BYTES + JOB_QUERY_ADDED_MAX_BYTES);
    if (!is_any) {
        buffer_add_text(&query, "=");
        buffer_add_span(&query, call->id);
    }
    size_t id_len = query.len;
    const char *error = read_terms(call->request->query, &query, &ask, &from);
    if (error != NULL)
        api_error(api, call->exchange, 400, error);
    else if (!is_any && (query.len != id_len || ask.is_for_all))
        api_error(
            api, call->exchange, 400,
            "query: a request to a specific peer accepts only from, wait, repeat and timeout");
    else if (is_any && query.len == 0)
        api_error(api, call->exchange, 400,
                  "specify which peers should receive the job, for example ?archetype=printer");
    else if (is_any && !query_read(&api->query, buffer_span(&query), QUERY_ASK))
        api_error(api, call->exchange, 400, api->query.error);
    else
        ask_job(api, call, &query, &ask, from);
    buffer_free(&query);
}

void api_v1_ask(struct api *api, const struct api_call *call)
{
    ask_whom(api, call, true);
}

void api_v1_ask_peer(struct api *api, const struct api_call *call)
{
    ask_whom(api, call, false);
}

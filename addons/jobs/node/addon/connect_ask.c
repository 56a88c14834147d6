// SPDX-License-Identifier: Apache-2.0
/* connect_ask.c - requesting jobs over GET /v1/connect */
#include <stdio.h>

#include "addons/jobs/node/addon/connect_jobs.h"
#include "addons/jobs/node/job_json.h"
#include "addons/jobs/scheduler/limits.h"
#include "base/input.h"
#include "base/json_scan.h"
#include "base/mem.h"
#include "node/http/http_conn.h"
#include "node/http/http_query.h"
#include "node/registry/api/api_answer.h"

bool connect_read_number(struct connect *connect, struct http_exchange *exchange,
                         const struct json_object *message, const char *name, uint64_t max,
                         uint64_t *number)
{
    char error[80];
    struct span value;

    if (!connect_value(connect, exchange, message, name, &value))
        return false;
    if (value.data == NULL || input_number(value, max, number))
        return true;
    snprintf(error, sizeof error, "%s: must be a whole number up to %llu", name,
             (unsigned long long)max);
    api_error(connect->conn.api, exchange, 400, error);
    return false;
}

bool connect_read_flag(struct connect *connect, struct http_exchange *exchange,
                       const struct json_object *message, const char *name, bool *flag)
{
    struct span value;

    if (!connect_value(connect, exchange, message, name, &value))
        return false;
    *flag = span_equal(value, span_of_text("true"));
    return true;
}

/* Excludes the client's own peer from the query, so that a client that is also a worker does not
 * get the job that it has requested. */
static void exclude_self(const struct connect *connect, struct buffer *query)
{
    if (jobs_of(connect)->worker.number == 0)
        return;
    buffer_add_text(query, "&exclude=");
    percent_encode(query, connect->heartbeat.peer_id);
}

/* Reads who should do the job: the peer named in `to`, any peer that matches `query`, or all
 * matching peers if `to` is "all". */
static bool read_whom(struct connect *connect, struct http_exchange *exchange,
                      const struct json_object *message, struct buffer *query, bool *is_for_all)
{
    struct api *api = connect->conn.api;
    char room[JOB_QUERY_MAX_BYTES / 2];
    struct span to, text;

    if (!connect_text(connect, exchange, message, "to", &to, room, PEER_ID_MAX_BYTES + 2))
        return false;
    *is_for_all =
        span_equal(to, span_of_text("all")) && json_object_member(message, "query").len > 0;
    if (to.len > 0 && !*is_for_all) {
        buffer_add_text(query, "=");
        buffer_add_span(query, to);
        return true;
    }
    if (!connect_text(connect, exchange, message, "query", &text, room, sizeof room))
        return false;
    if (text.len == 0) {
        api_error(api, exchange, 400,
                  "query: missing; specify which peers should receive the job, such as "
                  "archetype=printer");
        return false;
    }
    if (!query_read(&api->query, text, QUERY_ASK)) {
        api_error(api, exchange, 400, api->query.error);
        return false;
    }
    buffer_add_span(query, text);
    exclude_self(connect, query);
    return true;
}

static void say_job_answer(struct api *api, struct http_exchange *exchange,
                           const struct job_content *content)
{
    struct json_writer json;

    api_json_begin(api, &json);
    job_json_put(&json, content);
    api_json_end(&json);
    api_answer_scratch(api, exchange, (struct api_answer){.status = 200});
}

static void answer_count(struct api *api, struct http_exchange *exchange, unsigned answers)
{
    struct json_writer json;

    api_json_begin(api, &json);
    writer_put_number(&json, "answers", answers);
    api_json_end(&json);
    api_answer_scratch(api, exchange, (struct api_answer){.status = 200});
}

static struct client_conn *client_conn_of(const struct http_exchange *exchange)
{
    return (struct client_conn *)(void *)exchange->conn->stream;
}

bool connect_offer_scratch(struct client_conn *conn)
{
    struct shared_text *text = shared_text_take(&conn->api->http.unread, &conn->api->scratch);
    bool has_room = client_conn_offer(conn, text);

    shared_text_release(text);
    return has_room;
}

/* Sends the client a part of the answer to its request. */
static bool say_part(struct api *api, struct http_exchange *exchange,
                     const struct job_content *content)
{
    struct client_conn *conn = client_conn_of(exchange);
    struct client_request *ask;
    struct json_writer json;

    TAILQ_FOREACH(ask, &conn->requests, next)
        if (ask->exchange == exchange)
            break;
    api_json_begin(api, &json);
    writer_put_string(&json, "type", "part");
    writer_put_string(&json, "id", ((const struct connect_request *)(void *)ask)->id);
    job_json_put(&json, content);
    api_json_end(&json);
    return connect_offer_scratch(conn);
}

static bool has_read(const struct http_exchange *exchange)
{
    return client_conn_of(exchange)->outbox.bytes == 0;
}

/* Reports a job's progress, but skips it if the client has a backlog of unread messages. */
static void say_progress(struct api *api, struct http_exchange *exchange,
                         const struct job_content *content)
{
    if (client_conn_of(exchange)->outbox.bytes <= OUTBOX_FREE_BYTES)
        (void)say_part(api, exchange, content);
}

static const struct job_reply_functions reply_functions = {
    .wants_json = true,
    .answer = say_job_answer,
    .part = say_part,
    .answered = answer_count,
    .left = connect_ask_left,
    .has_read = has_read,
};
/* Reply functions for clients that have asked for progress reports. Others would mistake a report
 * for a part of the answer. */
static const struct job_reply_functions progress_functions = {
    .wants_json = true,
    .answer = say_job_answer,
    .part = say_part,
    .progress = say_progress,
    .answered = answer_count,
    .left = connect_ask_left,
    .has_read = has_read,
};

static void begin_job(struct connect *connect, struct http_exchange *exchange,
                      const struct caller *caller, const struct json_object *message,
                      struct job_request_terms *ask, bool wants_progress)
{
    struct api *api = connect->conn.api;
    char room[PEER_ID_MAX_BYTES + 2];
    struct job_content content;
    const char *fault = connect_read_job(connect, &content, message);
    struct span from;

    if (fault != NULL) {
        api_error(api, exchange, 400, fault);
    } else if (connect_read_from(connect, exchange, caller, message, &from, room)) {
        const struct job_content job = {
            .from = from, .type = content.type, .kind = content.kind, .body = content.body};
        ask->content = &job;
        connect_unblock(connect);
        job_request_begin(api, exchange, caller, ask,
                          wants_progress ? &progress_functions : &reply_functions);
    }
    job_content_free(&content);
}

void connect_ask_job(struct connect *connect, struct http_exchange *exchange,
                     const struct json_object *message)
{
    struct api *api = connect->conn.api;
    struct caller caller = client_conn_caller(&connect->conn);
    struct job_request_terms ask = {
        .patience_ms = JOB_PATIENCE_MS,
        .is_open = json_object_member(message, "timeout_ms").data == NULL,
    };
    struct buffer query;
    bool wants_progress = false;

    buffer_init(&query, JOB_QUERY_MAX_BYTES);
    if (connect_take_id(connect, exchange, message) &&
        caller_may(api, exchange, &caller, RIGHT_SEND_SOME) && api_is_ready(api, exchange) &&
        caller_rate_ok(api, exchange, &caller, RATE_MESSAGES) &&
        read_whom(connect, exchange, message, &query, &ask.is_for_all) &&
        connect_read_number(connect, exchange, message, "timeout_ms", JOB_PATIENCE_MAX_MS,
                            &ask.patience_ms) &&
        connect_read_flag(connect, exchange, message, "wait", &ask.waits) &&
        connect_read_flag(connect, exchange, message, "repeat", &ask.repeats) &&
        connect_read_flag(connect, exchange, message, "moves", &connect->asked->can_move) &&
        connect_take_ticket(connect, exchange, message, ask.is_for_all, &ask.left) &&
        connect_read_flag(connect, exchange, message, "progress", &wants_progress)) {
        ask.query = buffer_span(&query);
        begin_job(connect, exchange, &caller, message, &ask, wants_progress);
    }
    mem_free(ask.left.list);
    buffer_free(&query);
}

void connect_ask_cancel(struct connect *connect, struct http_exchange *exchange,
                        const struct json_object *message)
{
    char room[CONNECT_ID_MAX_BYTES + 2];
    struct client_request *ask;
    struct span id;

    if (!connect_text(connect, exchange, message, "id", &id, room, sizeof room))
        return;
    TAILQ_FOREACH(ask, &connect->conn.requests, next) {
        const struct connect_request *one = (const struct connect_request *)(void *)ask;
        if (one->type != NULL && one->type->ask == connect_ask_job &&
            span_equal(id, span_of_text(one->id)))
            break;
    }
    if (ask != NULL)
        client_request_free(&connect->conn, ask);
    api_answer(connect->conn.api, exchange, &(struct api_answer){.status = 204});
}

/* Returns false, so that the client gets no answer, if this node is leaving and no peer has started
 * the job. The client then asks again on the next node, which may find a peer. */
bool connect_answered_job(struct connect *connect, struct http_exchange *exchange, unsigned status)
{
    if (!connect->is_sent_on || status < 400 || exchange->body == NULL)
        return true;
    struct span outcome =
        json_scan_member(span_of(exchange->body->data, exchange->body->len), "outcome");
    return !json_scan_equals(outcome, span_of_text("nobody")) &&
           !json_scan_equals(outcome, span_of_text("busy"));
}

bool connect_has_asked(const struct connect *connect)
{
    const struct client_request *ask;

    TAILQ_FOREACH(ask, &connect->conn.requests, next) {
        const struct connect_type *type = ((const struct connect_request *)(const void *)ask)->type;
        if (type != NULL && type->ask == connect_ask_job)
            return true;
    }
    return false;
}

/* --- Large jobs and results --- */

struct parsed_job {
    struct job_content job;
    const char *fault; /* return value of job_json_read */
};

static bool has_type(const struct json_object *message, const char *name)
{
    return json_scan_equals(json_object_member(message, "type"), span_of_text(name));
}

void *connect_job_parse(const struct json_object *message)
{
    if (!has_type(message, "ask") && !has_type(message, "result"))
        return NULL;
    struct parsed_job *parsed = mem_alloc(sizeof *parsed);
    parsed->fault = job_json_read(&parsed->job, message);
    return parsed;
}

void connect_job_parse_free(void *parsed)
{
    job_content_free(&((struct parsed_job *)parsed)->job);
    mem_free(parsed);
}

const char *connect_read_job(const struct connect *connect, struct job_content *job,
                             const struct json_object *message)
{
    if (connect->conn.websocket.read_text == NULL)
        return job_json_read(job, message);
    struct parsed_job *parsed = connect_read_result(connect);
    *job = (struct job_content){0};
    if (parsed == NULL)
        return NULL;
    *job = parsed->job;
    parsed->job = (struct job_content){0}; /* the caller owns it now */
    return parsed->fault;
}

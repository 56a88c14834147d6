// SPDX-License-Identifier: Apache-2.0
/* agent.c - keeps track of agents that use this node through MCP, and of the jobs they give to
 * other peers */
#include "addons/mcp/node/agent.h"

#include <assert.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>

#include "addons/jobs/node/job_content.h"
#include "addons/jobs/node/job_request.h"
#include "addons/jobs/scheduler/limits.h"
#include "addons/mcp/node/excerpt.h"
#include "addons/mcp/node/mcp.h"
#include "addons/mcp/node/peer_lines.h"
#include "base/mem.h"
#include "node/http/http_query.h"
#include "node/system/net.h"

/* A late failure with a reason up to this length has it as `error`, otherwise as `text`. */
#define SHORT_ERROR_BYTES 200

/* --- Agents --- */

static void agent_free(struct api *api, struct agent *agent)
{
    while (!TAILQ_EMPTY(&agent->jobs))
        agent_job_free(TAILQ_FIRST(&agent->jobs));
    TAILQ_REMOVE(&mcp_of(api)->agents, agent, next);
    mcp_of(api)->agent_count--;
    http_conn_free(&agent->conn);
    mem_free(agent);
}

void agent_release(struct api *api, struct agent *agent)
{
    if (agent->name_len == 0 && agent->call_count == 0)
        agent_free(api, agent);
}

/* If there are too many agents, forgets the one that has been silent for the longest time and has
 * no unfinished jobs or calls. */
static void agents_make_room(struct api *api)
{
    struct agent *agent;

    TAILQ_FOREACH(agent, &mcp_of(api)->agents, next)
        if (agent->job_count == 0 && agent->call_count == 0) {
            agent_free(api, agent);
            return;
        }
}

struct agent *agent_get(struct api *api, struct span name, const struct addr *from)
{
    struct mcp *mcp = mcp_of(api);
    struct agent *agent = NULL;

    if (name.len > 0)
        TAILQ_FOREACH(agent, &mcp->agents, next)
            if (span_equal(agent_name(agent), name))
                break;
    if (agent != NULL) {
        TAILQ_REMOVE(&mcp->agents, agent, next);
        TAILQ_INSERT_TAIL(&mcp->agents, agent, next);
        return agent;
    }
    if (mcp->agent_count >= AGENTS_MAX)
        agents_make_room(api);
    agent = mem_alloc(sizeof *agent);
    agent->name_len = name.len;
    if (name.len > 0)
        memcpy(agent->name, name.data, name.len);
    /* A node with a data directory remembers the names of its agents across a restart. */
    agent->may_have_lost_tasks =
        name.len > 0 && (api->options.store == NULL || view_peer_find(&api->view, name) != NULL ||
                         receiver_find(messages_store(api), name) != NULL);
    http_conn_init_inner(&agent->conn, &api->http, from);
    TAILQ_INIT(&agent->jobs);
    TAILQ_INSERT_TAIL(&mcp->agents, agent, next);
    mcp->agent_count++;
    return agent;
}

/* Writes the agent's metadata, which other peers can see. */
static struct span agent_metadata(const struct agent *agent, struct buffer *out)
{
    struct json_writer json;

    writer_begin(&json, out);
    writer_object_open(&json);
    if (agent->program[0] != '\0')
        writer_put_string(&json, "program", agent->program);
    if (agent->doing[0] != '\0')
        writer_put_string(&json, "doing", agent->doing);
    writer_object_close(&json);
    return buffer_span(out);
}

bool agent_is_allowed(struct api *api, const struct api_call *call)
{
    struct gossip_registration registration = {
        .peer = {.peer_id = call->id,
                 .archetypes = {span_of_text(AGENT_ARCHETYPE)},
                 .archetype_count = 1},
    };

    return caller_may_read_as(api, call->exchange, &call->caller, call->id,
                              caller_bearer(call->request)) &&
           caller_may_register(api, call->exchange, &call->caller, &registration);
}

void agent_list(struct api *api, const struct api_call *call, const struct agent *agent)
{
    const struct addr *from = http_request_client(call->request);
    char address[NET_TEXT_BYTES] = "0.0.0.0";
    struct gossip_registration registration = {
        .peer = {.peer_id = agent_name(agent),
                 .archetypes = {span_of_text(AGENT_ARCHETYPE)},
                 .archetype_count = 1,
                 .ttl_s = MAILBOX_TTL_S},
        .client = call->caller.holder,
        .permit = caller_permit(api, &call->caller, WRITE_AS_OWNER),
    };
    struct buffer metadata;

    buffer_init(&metadata, SIZE_MAX);
    registration.peer.address = span_of_text(from != NULL ? net_host_text(from, address) : address);
    registration.peer.metadata = agent_metadata(agent, &metadata);
    mailbox_open(api, &registration, caller_bearer(call->request));
    buffer_free(&metadata);
}

/* --- Jobs --- */

/* Copies the first line of a text, truncated to `size` at a character boundary. */
static void copy_start(char *out, size_t size, struct span text)
{
    size_t len = text.len < size - 1 ? text.len : size - 1;
    const uint8_t *end = len > 0 ? memchr(text.data, '\n', len) : NULL;

    if (end != NULL)
        len = (size_t)(end - text.data);
    len = excerpt_whole_characters(text, len);
    memcpy(out, text.data, len);
    out[len] = '\0';
}

static struct agent_job *job_of(const struct http_exchange *exchange)
{
    return exchange->owner;
}

static void hear_content(struct agent_job *job, const struct job_content *content)
{
    if (content->from.len > 0 && content->from.len < sizeof job->from) {
        memcpy(job->from, content->from.data, content->from.len);
        job->from[content->from.len] = '\0';
    }
    job->has_failed |= content->status >= 400;
    buffer_add_span(&job->answer, content->body);
    struct span warning = header_find(content->headers, "x-worker-warning");
    if (warning.len > 0)
        copy_start(job->warning, sizeof job->warning, warning);
}

static bool on_part(struct api *api, struct http_exchange *exchange,
                    const struct job_content *content)
{
    struct agent_job *job = job_of(exchange);

    (void)api;
    if (!http_exchange_hold(exchange, content->body.len))
        return false;
    hear_content(job, content);
    return !job->answer.is_full;
}

/* Replaces the answer with the reason why the job has no result. */
static void job_set_failure(struct agent_job *job, enum agent_job_end end, struct span reason)
{
    job->end = end;
    job->has_failed = true;
    buffer_clear(&job->answer);
    buffer_add_span(&job->answer, reason);
}

static void on_job_failure(struct api *api, struct http_exchange *exchange,
                           const struct job_content *content)
{
    hear_content(job_of(exchange), &(struct job_content){.from = content->from});
    job_set_failure(job_of(exchange),
                    strcmp(content->outcome, "failed") == 0   ? AGENT_JOB_ANSWERED
                    : strcmp(content->outcome, "nobody") == 0 ? AGENT_JOB_NOBODY
                                                              : AGENT_JOB_UNANSWERED,
                    content->error);
    api_answer(api, exchange, &(struct api_answer){.status = 204});
}

/* Stores the last part of a worker's answer, and completes the internal request that the node made
 * on behalf of the agent. */
static void on_job_answer(struct api *api, struct http_exchange *exchange,
                          const struct job_content *content)
{
    hear_content(job_of(exchange), content);
    if (job_of(exchange)->warning[0] != '\0') {
        buffer_add_text(&job_of(exchange)->answer, "\nWarning: ");
        buffer_add_text(&job_of(exchange)->answer, job_of(exchange)->warning);
    }
    if (job_of(exchange)->answer.is_full)
        job_set_failure(job_of(exchange), AGENT_JOB_UNANSWERED,
                        span_of_text("the answer is too large for this node"));
    api_answer(api, exchange, &(struct api_answer){.status = 204});
}

static bool has_heard(const struct http_exchange *exchange)
{
    (void)exchange;
    return true;
}

/* Stores the last line of a progress report. */
static void on_progress(struct api *api, struct http_exchange *exchange,
                        const struct job_content *content)
{
    struct agent_job *job = job_of(exchange);
    struct span text = content->progress;
    const uint8_t *line;

    (void)api;
    while (text.len > 0 && text.data[text.len - 1] <= ' ')
        text.len--;
    line = text.len > 0 ? memrchr(text.data, '\n', text.len) : NULL;
    if (line != NULL)
        text = span_of(line + 1, text.len - (size_t)(line + 1 - text.data));
    if (text.len == 0)
        return;
    copy_start(job->progress, sizeof job->progress, text);
    if (job->call != NULL)
        mcp_progress(job->call, job->progress);
}

static const struct job_reply_functions reply_functions = {
    .answer = on_job_answer,
    .part = on_part,
    .progress = on_progress,
    .fail = on_job_failure,
    .has_read = has_heard,
};

/* Called when the job has succeeded or failed. Only sets a flag, so that mcp_turn handles the
 * result later. */
static void on_job_answered(struct http_exchange *exchange)
{
    struct api *api = exchange->conn->http->application;

    if (exchange->status >= 400) /* hold.c has cancelled the job */
        job_set_failure(job_of(exchange), AGENT_JOB_UNANSWERED,
                        span_of_text("the task was cancelled, because your access token has "
                                     "expired or been revoked"));
    job_of(exchange)->has_ended = true;
    mcp_of(api)->has_news = true;
}

struct span agent_job_query(const struct api *api, struct span whom, char *room)
{
    struct buffer query;

    buffer_init_in(&query, room, JOB_QUERY_MAX_BYTES);
    if (peer_lines_named(api, whom) != NULL) {
        buffer_add_text(&query, "=");
        buffer_add_span(&query, whom);
    } else {
        buffer_add_text(&query, "archetype=");
        percent_encode(&query, whom);
    }
    return buffer_span(&query);
}

struct agent_job *agent_job_begin(struct api *api, const struct caller *caller,
                                  struct mcp_call *call, struct span whom, struct span task)
{
    struct agent *agent = call->agent;
    struct agent_job *job = mem_alloc(sizeof *job);
    const struct job_content content = {.from = agent_name(agent),
                                        .type = span_of_text("text/plain; charset=utf-8"),
                                        .kind = BODY_TEXT,
                                        .body = task};
    struct job_request_terms terms = {.content = &content,
                                      .patience_ms = JOB_PATIENCE_MAX_MS,
                                      .is_open = true,
                                      .waits_once_queued = true};
    char room[JOB_QUERY_MAX_BYTES];

    job->agent = agent;
    job->call = call;
    job->begun_ms = api->http.now_ms;
    buffer_init(&job->answer, HTTP_PAYLOAD_MAX_BYTES);
    buffer_init(&job->message, SIZE_MAX);
    copy_start(job->whom, sizeof job->whom, whom);
    copy_start(job->about, sizeof job->about, task);
    TAILQ_INSERT_TAIL(&agent->jobs, job, next);
    agent->job_count++;
    terms.query = agent_job_query(api, whom, room);
    job->exchange = http_inner_ask(&agent->conn, on_job_answered, job);
    job_request_begin(api, job->exchange, caller, &terms, &reply_functions);
    return job;
}

void agent_job_free(struct agent_job *job)
{
    assert(!job->is_writing && "only a job with a call ends early");
    TAILQ_REMOVE(&job->agent->jobs, job, next);
    job->agent->job_count--;
    if (job->call != NULL)
        job->call->job = NULL;
    http_inner_asked(job->exchange); /* cancels the job if it is unfinished */
    buffer_free(&job->answer);
    buffer_free(&job->message);
    mem_free(job);
}

void agent_job_leave(struct agent_job *job)
{
    job->call->job = NULL;
    job->call = NULL;
}

/* Writes a message with as much of the answer as can be sent to another node, because the agent may
 * have moved there. Returns how many bytes of the answer it contains. */
static size_t put_answer(struct buffer *data, const struct agent_job *job, struct span answer)
{
    char about[sizeof job->about + 24];
    struct json_writer json;
    size_t len = answer.len;
    bool is_short_error = job->has_failed && job->sent_bytes == 0 && len <= SHORT_ERROR_BYTES;

    for (;; len = excerpt_whole_characters(answer, len / 2)) {
        bool is_part = job->sent_bytes > 0 || len < answer.len;

        snprintf(about, sizeof about, "%s%s", job->about, is_part ? " (a part)" : "");
        buffer_clear(data);
        writer_begin(&json, data);
        writer_object_open(&json);
        writer_put_string(&json, "re", about);
        writer_put_text(&json, "text", span_of(answer.data, is_short_error ? 0 : len));
        if (job->has_failed)
            writer_put_text(&json, "error",
                            is_short_error ? answer : span_of_text("the task failed"));
        writer_object_close(&json);
        if (data->len <= HTTP_MESSAGE_MAX_BYTES)
            return len;
    }
}

static struct agent_job *job_of_task(struct background_task *task)
{
    return (struct agent_job *)(void *)((char *)task - offsetof(struct agent_job, task));
}

/* Writes the next part of the answer as a message to the agent. */
static void late_answer_write(struct background_task *task)
{
    struct agent_job *job = job_of_task(task);
    struct span text = mcp_text_of(buffer_span(&job->answer));

    text = span_of(text.data + job->sent_bytes, text.len - job->sent_bytes);
    job->message_bytes = put_answer(&job->message, job, text);
    job->is_last = job->message_bytes == text.len;
}

static void late_answer_is_written(struct background_task *task)
{
    struct agent_job *job = job_of_task(task);
    struct api *api = job->exchange->conn->http->application;

    job->is_writing = false;
    mcp_of(api)->has_news = true;
}

/* Writes the next part of the answer as a message, on another thread if the answer is large. */
static void late_answer_begin(struct api *api, struct agent_job *job)
{
    job->task = (struct background_task){late_answer_write, late_answer_is_written};
    job->is_writing = job->answer.len > BACKGROUND_TEXT_BYTES &&
                      background_begin(api->http.background, &job->task);
    if (!job->is_writing)
        late_answer_write(&job->task);
}

/* Sends a job's answer to the agent, in one or more messages. Returns false if the next one is
 * still being written, or if too many messages are already waiting for the agent. The next call
 * then continues. */
static bool send_answer(struct api *api, struct agent *agent, struct agent_job *job)
{
    for (;;) {
        if (job->message.len == 0 && !job->is_writing)
            late_answer_begin(api, job);
        if (job->is_writing ||
            !message_submit(api, NULL, &(struct caller){0},
                            &(struct message_request){.from = agent_job_from(job),
                                                      .to = agent_name(agent),
                                                      .data = buffer_span(&job->message)}))
            return false;
        if (job->is_last)
            return true;
        job->sent_bytes += job->message_bytes;
        buffer_clear(&job->message);
    }
}

void agent_jobs_turn(struct api *api, struct agent *agent)
{
    struct agent_job *job, *next;

    for (job = TAILQ_FIRST(&agent->jobs); job != NULL; job = next) {
        next = TAILQ_NEXT(job, next);
        if (job->has_ended && job->call == NULL && send_answer(api, agent, job))
            agent_job_free(job);
    }
}

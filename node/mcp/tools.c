// SPDX-License-Identifier: Apache-2.0
/* tools.c - implements the five tools that this node offers to agents
 *
 * The tool descriptions are part of every conversation, so each word costs tokens. Error messages
 * are written for a language model, and suggest what to do instead. */
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "gossip/base/mem.h"
#include "gossip/base/text.h"
#include "node/base/json_object.h"
#include "node/base/utf8.h"
#include "node/mcp/mcp.h"
#include "node/mcp/peer_lines.h"
#include "node/mcp/quote.h"

/* --- Arguments and results --- */

/* Formats a text for the model and completes the call with it. */
static void tell_model(struct mcp_call *call, bool is_error, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

static void tell_model(struct mcp_call *call, bool is_error, const char *format, ...)
{
    char text[1024];
    va_list more;

    va_start(more, format);
    vsnprintf(text, sizeof text, format, more);
    va_end(more);
    struct span whole = span_of_text(text);
    while (whole.len > 0 && !utf8_is_valid(whole)) /* vsnprintf may have cut a character */
        whole.len--;
    mcp_return(call, whole, is_error);
}

/* Reads a required string argument. If it is missing, completes the call with an error and returns
 * false. */
static bool read_argument(struct mcp_call *call, const struct rpc_arguments *arguments,
                          const char *name, struct span *text)
{
    *text = rpc_argument_text(arguments, name);
    if (text->len > 0)
        return true;
    tell_model(call, true,
               rpc_argument(arguments, name).len == 0 ? "%s: is missing"
                                                      : "%s: must be a text, and not empty",
               name);
    return false;
}

/* Returns true if the agent has a name. Otherwise, completes the call with an error. */
static bool has_name(struct mcp_call *call)
{
    if (call->agent->name_len > 0)
        return true;
    tell_model(
        call, true,
        "You have no name here, so nobody can write to you. The user can give you one: the URL of "
        "this server ends with /mcp/NAME.");
    return false;
}

static bool is_self(struct mcp_call *call, struct span whom)
{
    if (whom.len == 0 || !span_equal(whom, agent_name(call->agent)))
        return false;
    tell_model(call, true, "That is you.");
    return true;
}

/* --- list_peers --- */

static void list_peers(struct mcp_call *call, const struct api_call *request,
                       const struct rpc_arguments *arguments)
{
    struct buffer text;

    (void)request;
    buffer_init(&text, SIZE_MAX);
    peer_lines_put(call->api, &text, agent_name(call->agent), rpc_argument_text(arguments, "can"));
    if (text.data[text.len - 1] == '\n')
        text.len--;
    mcp_return(call, buffer_span(&text), false);
    buffer_free(&text);
}

/* --- ask --- */

static void ask(struct mcp_call *call, const struct api_call *request,
                const struct rpc_arguments *arguments)
{
    struct span whom, task;

    if (!read_argument(call, arguments, "to", &whom) ||
        !read_argument(call, arguments, "task", &task) || is_self(call, whom))
        return;
    if (whom.len > PEER_ID_MAX_BYTES)
        tell_model(call, true, "to: has at most %d bytes", PEER_ID_MAX_BYTES);
    else if (call->agent->job_count >= AGENT_JOBS_MAX)
        tell_model(call, true,
                   "%d of your tasks are under way: wait for their answers with read_messages",
                   AGENT_JOBS_MAX);
    else
        call->job = agent_job_begin(call->api, &request->caller, call, whom, task);
}

/* Completes the call: explains why nobody has done the task, and suggests what to do instead. */
static void explain_failure(struct mcp_call *call, struct agent_job *job)
{
    struct api *api = call->api;
    struct span whom = span_of_text(job->whom), outcome = mcp_member_of(job->exchange, "outcome");
    struct buffer room, there;

    buffer_init(&room, SIZE_MAX);
    buffer_init(&there, SIZE_MAX);
    struct span why = mcp_error_of(job->exchange, &room);
    peer_lines_put_skills(api, &there);
    buffer_add(&there, "", 1);
    if (json_scan_equals(outcome, span_of_text("failed")))
        mcp_return_answer(call, agent_job_from(job), why, true);
    else if (!json_scan_equals(outcome, span_of_text("nobody")))
        mcp_return(call, why, true);
    else if (view_peer_find(&api->view, whom) != NULL)
        tell_model(call, true, "%s is there, but takes no tasks. Use send_message.", job->whom);
    else if (receiver_find(&api->messages->store, whom) != NULL)
        tell_model(call, true, "%s is away. Use send_message: that waits for it.", job->whom);
    else
        tell_model(call, true, "Nobody who is there is called %s or can do that. There is: %s.",
                   job->whom, there.data);
    buffer_free(&room);
    buffer_free(&there);
}

static void continue_ask(struct mcp_call *call)
{
    struct agent_job *job = call->job;
    char whom[PEER_ID_MAX_BYTES + 1];

    if (job->has_ended && job->exchange->status >= 400) {
        explain_failure(call, job);
    } else if (job->has_ended) {
        mcp_return_answer(call, agent_job_from(job), buffer_span(&job->answer),
                          job->has_error_status);
    } else if (call->api->http.now_ms >= call->until_ms && call->agent->name_len == 0) {
        tell_model(
            call, true,
            "%s needs more than %d s, and you have no name here to which the answer could come "
            "later. The user can give you one: the URL of this server ends with /mcp/NAME.",
            job->whom, MCP_CALL_MS / 1000);
    } else if (call->api->http.now_ms >= call->until_ms) {
        memcpy(whom, job->whom, sizeof whom);
        agent_job_leave(job);
        tell_model(
            call, false,
            "%s is still working on it. The answer will come with read_messages; do something else "
            "meanwhile, or call it with wait.",
            whom);
    }
}

/* --- send_message --- */

static void on_sent(struct http_exchange *exchange)
{
    struct api *api = exchange->conn->http->application;

    ((struct mcp_call *)exchange->owner)->is_done = true;
    api->mcp->has_news = true;
}

static void send_message(struct mcp_call *call, const struct api_call *request,
                         const struct rpc_arguments *arguments)
{
    struct span whom, text;

    if (!has_name(call) || !read_argument(call, arguments, "to", &whom) ||
        !read_argument(call, arguments, "text", &text) || is_self(call, whom))
        return;
    if (whom.len > PEER_ID_MAX_BYTES) {
        tell_model(call, true, "to: has at most %d bytes", PEER_ID_MAX_BYTES);
        return;
    }
    buffer_add_span(&call->whom, whom);
    buffer_add(&call->whom, "", 1);
    call->sending = http_inner_ask(&call->agent->conn, on_sent, call);
    message_send(call->api, call->sending, &request->caller,
                 &(struct message_request){agent_name(call->agent), whom,
                                           rpc_argument(arguments, "text"),
                                           request->request->headers[HEADER_IDEMPOTENCY_KEY]});
}

static void explain_refusal(struct mcp_call *call)
{
    struct span whom = span_of(call->whom.data, call->whom.len - 1);
    struct buffer room, there;

    buffer_init(&room, SIZE_MAX);
    buffer_init(&there, SIZE_MAX);
    if (call->sending->status != 404) {
        mcp_return(call, mcp_error_of(call->sending, &room), true);
    } else if (view_archetype_find(&call->api->view, whom) != NULL) {
        peer_lines_put_names(call->api, &there, agent_name(call->agent), whom);
        buffer_add(&there, "", 1);
        tell_model(call, true, "%s is no name, but what %s can do. Use ask.", call->whom.data,
                   there.data);
    } else {
        peer_lines_put_names(call->api, &there, agent_name(call->agent), span_of("", 0));
        buffer_add(&there, "", 1);
        tell_model(call, true, "Nobody called %s has been here. There is: %s.", call->whom.data,
                   there.data);
    }
    buffer_free(&room);
    buffer_free(&there);
}

/* Tells the agent the id of its message, because replies and later reports refer to it. */
static void confirm_sending(struct mcp_call *call)
{
    struct agent_sent *sent = &call->agent->sent[call->agent->sent_count++ % AGENT_SENT_MAX];
    struct span id = mcp_member_of(call->sending, "message"); /* in quotes, without escapes */
    bool waits = call->sending->status == 202;

    snprintf(sent->id, sizeof sent->id, "%.*s", (int)id.len - 2, (const char *)id.data + 1);
    sent->told = waits ? MESSAGE_WAITING : MESSAGE_DELIVERED;
    tell_model(call, false, "%s %s. Its id is \"%s\".", call->whom.data,
               waits ? "is away. The message waits for 7 days" : "has it", sent->id);
}

static void continue_sending(struct mcp_call *call)
{
    if (call->sending->status >= 400)
        explain_refusal(call);
    else
        confirm_sending(call);
}

/* --- read_messages --- */

static void put_jobs(const struct mcp_call *call, struct buffer *text)
{
    const struct agent_job *job;

    TAILQ_FOREACH(job, &call->agent->jobs, next)
    {
        if (job->has_ended)
            continue;
        buffer_add_text(text, text->len > 0 ? "\n\n" : "");
        buffer_add_text(text, job->whom);
        buffer_add_text(text, " is still working on your task (");
        mcp_put_age(text, call->api->http.now_ms - job->begun_ms);
        buffer_add_text(text, job->progress[0] != '\0' ? "): " : ")");
        if (job->progress[0] != '\0')
            quote_phrase(text, span_of_text(job->progress));
    }
}

/* Writes a line for each of the agent's latest messages whose state has changed. */
static void put_receipts(const struct mcp_call *call, struct buffer *text)
{
    struct agent *agent = call->agent;

    for (size_t i = 0; i < AGENT_SENT_MAX; i++) {
        struct agent_sent *sent = &agent->sent[(agent->sent_count + i) % AGENT_SENT_MAX];
        const struct message *message =
            message_find(&call->api->messages->store, span_of_text(sent->id));

        if (message == NULL || message->state == sent->told)
            continue;
        sent->told = message->state;
        buffer_add_text(text, text->len > 0 ? "\n\nYour message " : "Your message ");
        quote_phrase(text, span_of_text(sent->id));
        buffer_add_text(text, " to ");
        quote_name(text, letter_to(message->letter));
        buffer_add_text(text, " is now: ");
        buffer_add_text(text, message_state_name(message->state));
    }
}

/* Tells the agent, once, when this node started and that tasks given before then are lost, so that
 * it does not wait for their answers forever. Every agent gets this warning: jobs are only kept in
 * memory, so the node cannot tell which agents had any. */
static void put_start(const struct mcp_call *call, struct buffer *text)
{
    if (call->agent->knows_of_start)
        return;
    call->agent->knows_of_start = true;
    buffer_add_text(text, text->len > 0 ? "\n\nThis node started " : "This node started ");
    mcp_put_age(text, call->api->http.now_ms - call->api->options.started_ms);
    buffer_add_text(text, " ago. If you still expect the answer to a task that you gave here "
                          "before then, it is lost: ask again.");
}

static void on_mailbox(struct api *api, struct mailbox_reader *reader, enum gossip_result result)
{
    struct mcp_call *call = (struct mcp_call *)(void *)reader;
    struct buffer text;

    call->is_reading = false;
    if (result != RESULT_OK) {
        tell_model(call, true,
                   "%.*s is somebody else's name here. The user can give you another one: the "
                   "URL of this server ends with /mcp/NAME.",
                   (int)call->agent->name_len, call->agent->name);
        return;
    }
    buffer_init(&text, SIZE_MAX);
    if (mailbox_next(api, agent_name(call->agent), NULL) == NULL)
        buffer_add_text(&text, "No new messages.");
    put_jobs(call, &text);
    put_receipts(call, &text);
    put_start(call, &text);
    mcp_return_messages(call, buffer_span(&text));
    buffer_free(&text);
}

static bool wants_to_wait(const struct rpc_arguments *arguments)
{
    return span_equal(rpc_argument(arguments, "wait"), span_of_text("true"));
}

static void read_messages(struct mcp_call *call, const struct api_call *request,
                          const struct rpc_arguments *arguments)
{
    (void)request;
    if (!has_name(call))
        return;
    call->reader.wake = on_mailbox;
    call->is_reading = true;
    mailbox_wait(call->api, agent_name(call->agent), &call->reader,
                 call->api->http.now_ms + (wants_to_wait(arguments) ? MCP_CALL_MS : 0));
}

/* --- set_status --- */

static void set_status(struct mcp_call *call, const struct api_call *request,
                       const struct rpc_arguments *arguments)
{
    struct span doing = rpc_argument_text(arguments, "doing");

    if (!has_name(call))
        return;
    if (doing.data == NULL || !text_is_clean(doing, 0, AGENT_STATUS_MAX)) {
        tell_model(call, true, "doing: must be a text of one line and at most %d bytes",
                   AGENT_STATUS_MAX);
    } else {
        memcpy(call->agent->doing, doing.data, doing.len);
        call->agent->doing[doing.len] = '\0';
        agent_list(call->api, request, call->agent);
        tell_model(call, false, "The others can see it.");
    }
}

/* --- All tools --- */

struct tool_argument {
    const char *name, *type, *description;
    bool is_needed;
};

static const struct tool {
    const char *name;
    void (*begin)(struct mcp_call *, const struct api_call *, const struct rpc_arguments *);
    const char *description;
    struct tool_argument arguments[2];
    /* JSON annotations that help clients decide whether to ask their user for permission */
    const char *hints;
} tools[] = {
    {"list_peers", list_peers,
     "Who is there: agents, workers and models, what each can do, and what it is doing.",
     .arguments = {{"can", "string", "Only those that can do this, such as review", false}},
     .hints = "{\"readOnlyHint\":true}"},
    {"ask", ask,
     "Have another agent or worker do something, and get its answer. It knows only what you write "
     "here: not your files, and not this conversation.",
     .arguments =
         {{"to", "string",
           "A name from list_peers, or a word for what it can do, such as review: then one "
           "that is free does it",
           true},
          {"task", "string", "All that it needs to know, with the text of files", true}},
     .hints = "{\"openWorldHint\":true}"},
    {"send_message", send_message,
     "Write to another agent. It reads that when it has time, even if it is away now.",
     .arguments = {{"to", "string", "A name from list_peers", true},
                   {"text", "string", "The message", true}},
     .hints = "{\"destructiveHint\":false}"},
    {"read_messages", read_messages,
     "What others have written to you since you last looked, and answers to what you asked.",
     .arguments = {{"wait", "boolean", "Wait for the next one, up to a minute", false}},
     .hints = "{\"readOnlyHint\":true}"},
    {"set_status", set_status, "Tell the others what you are doing.",
     .arguments = {{"doing", "string", "A few words; empty: nothing", true}},
     .hints = "{\"destructiveHint\":false,\"idempotentHint\":true}"},
};
#define TOOLS     (sizeof tools / sizeof tools[0])
#define ARGUMENTS (sizeof tools[0].arguments / sizeof tools[0].arguments[0])

/* Writes the tool's arguments as a JSON Schema. */
static void put_schema(struct json_writer *json, const struct tool_argument *arguments)
{
    bool needs_any = false;

    writer_put_object(json, "inputSchema");
    writer_put_string(json, "type", "object");
    writer_put_object(json, "properties");
    for (size_t i = 0; i < ARGUMENTS && arguments[i].name != NULL; i++) {
        writer_put_object(json, arguments[i].name);
        writer_put_string(json, "type", arguments[i].type);
        writer_put_string(json, "description", arguments[i].description);
        writer_object_close(json);
        needs_any |= arguments[i].is_needed;
    }
    writer_object_close(json);
    if (needs_any)
        writer_put_array(json, "required");
    for (size_t i = 0; i < ARGUMENTS; i++)
        if (arguments[i].is_needed)
            writer_string(json, arguments[i].name);
    if (needs_any)
        writer_array_close(json);
    writer_object_close(json);
}

void mcp_tools_put(struct json_writer *json)
{
    writer_put_array(json, "tools");
    for (size_t i = 0; i < TOOLS; i++) {
        writer_object_open(json);
        writer_put_string(json, "name", tools[i].name);
        writer_put_string(json, "description", tools[i].description);
        put_schema(json, tools[i].arguments);
        writer_put_raw(json, "annotations", span_of_text(tools[i].hints));
        writer_object_close(json);
    }
    writer_array_close(json);
}

bool mcp_tool_call(struct mcp_call *call, const struct api_call *request, struct span tool,
                   const struct rpc_arguments *arguments)
{
    for (size_t i = 0; i < TOOLS; i++) {
        if (!span_equal(tool, span_of_text(tools[i].name)))
            continue;
        tools[i].begin(call, request, arguments);
        return true;
    }
    return false;
}

bool mcp_tool_is_long(struct span tool, const struct rpc_arguments *arguments)
{
    return span_equal(tool, span_of_text("ask")) ||
           (span_equal(tool, span_of_text("read_messages")) && wants_to_wait(arguments));
}

bool mcp_tool_writes(struct span tool)
{
    return span_equal(tool, span_of_text("ask")) || span_equal(tool, span_of_text("send_message"));
}

void mcp_tool_continue(struct mcp_call *call)
{
    if (call->job != NULL)
        continue_ask(call);
    else if (call->sending != NULL && call->is_done)
        continue_sending(call);
}

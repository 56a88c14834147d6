// SPDX-License-Identifier: Apache-2.0
/* api_mcp.c - POST /mcp and POST /mcp/{name}: handles Model Context Protocol (MCP) messages */
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "addons/mcp/http/mcp_clients.h"
#include "addons/mcp/node/mcp.h"
#include "addons/mcp/node/routes.h"
#include "addons/mcp/node/rpc.h"
#include "base/json_scan.h"
#include "base/mem.h"
#include "base/text.h"
#include "http/http_list.h"
#include "node/http/http_query.h"
#include "node/registry/api/departures.h"
#include "node/registry/peers/registration_body.h"

/* Begins the session id of a client that gets whole results. The id is the only state that survives
 * a restart of the node, and sessions that 1.4.0 has started keep their pages. */
#define WHOLE_SESSION "whole-"

/* --- Answers --- */

/* Answers with a JSON-RPC error. In older MCP versions, even errors must have the HTTP status
 * 200. */
static void refuse(struct api *api, const struct api_call *call, const struct rpc_message *message,
                   const struct rpc_error *error)
{
    bool is_legacy_call = message->method.len > 0 && !message->is_modern && error->code != -32022;
    struct json_writer json;

    mcp_answer_begin(&api->scratch, &json, message->id);
    writer_put_object(&json, "error");
    writer_key(&json, "code");
    writer_raw(&json, span_of_text(error->code == -32700   ? "-32700"
                                   : error->code == -32600 ? "-32600"
                                   : error->code == -32601 ? "-32601"
                                   : error->code == -32602 ? "-32602"
                                   : error->code == -32020 ? "-32020"
                                                           : "-32022"));
    writer_put_string(&json, "message", error->text);
    if (error->version.len > 0) {
        writer_put_object(&json, "data");
        writer_put_raw(&json, "supported", span_of_text("[" MCP_MODERN "," MCP_LEGACY "]"));
        writer_put_text(&json, "requested", error->version);
        writer_object_close(&json);
    }
    writer_object_close(&json);
    api_json_end(&json);
    api_answer_scratch(api, call->exchange,
                       (struct api_answer){.status = is_legacy_call          ? 200
                                                     : error->code == -32601 ? 404
                                                                             : 400});
}

/* --- Calls of tools --- */

/* Identifies the client by its Mcp-Session-Id, or else by its token or address. The node keeps no
 * list of sessions, so they survive its restart. */
static uint64_t session_of(const struct api_call *request)
{
    struct span id = http_request_agent_header(request->request, "mcp-session-id");
    uint64_t session = request->caller.holder;
    struct hash hash;

    if (id.len > 0) {
        hash_of("mcp-session", id.data, id.len, &hash);
        memcpy(&session, hash.bytes, sizeof session);
    }
    return session;
}

/* Returns a query parameter without decoding it, or an empty span. */
static struct span parameter_of(struct span query, const char *name)
{
    while (query.len > 0) {
        struct span value = take_until(&query, '&');

        if (span_equal(take_until(&value, '='), span_of_text(name)))
            return value;
    }
    return query;
}

/* Reads the query parameter `paged`. Returns false if it is absent or invalid. */
static bool read_paged(struct span query, bool *is_paged)
{
    static const char *const words[] = {"false", "true", "0", "1", "off", "on"};
    struct span value = parameter_of(query, "paged");

    for (size_t i = 0; i < sizeof words / sizeof words[0]; i++)
        if (value.len == strlen(words[i]) &&
            strncasecmp((const char *)value.data, words[i], value.len) == 0) {
            *is_paged = i % 2 == 1;
            return true;
        }
    return false;
}

/* The URL decides, or else the client's name: in this message, or at the start of its session.
 *
 * Two kinds of clients have no session even if they are coding agents: those of the modern
 * protocol, and `aurora mcp` up to 1.4.0, which unlike most scripts sends no User-Agent. For them,
 * the last name that was given for this agent decides. */
static bool wants_pages(const struct api_call *request, const struct rpc_message *message,
                        const struct agent *agent)
{
    struct span session = http_request_agent_header(request->request, "mcp-session-id");
    size_t mark_len = strlen(WHOLE_SESSION);
    bool is_paged;

    if (read_paged(request->request->query, &is_paged))
        return is_paged;
    if (message->client.len > 0)
        return mcp_clients_is_coding_agent(message->client);
    if (session.len > 0)
        return session.len < mark_len || memcmp(session.data, WHOLE_SESSION, mark_len) != 0;
    return (message->is_modern || request->request->headers[HEADER_USER_AGENT].len == 0) &&
           mcp_clients_is_coding_agent(span_of_text(agent->program));
}

/* Handles notifications/cancelled. Cancels nothing if several calls match, as they can if clients
 * send no session id. A message that is being sent cannot be taken back. */
static void call_cancel(struct api *api, const struct api_call *request, struct span id)
{
    uint64_t session = session_of(request);
    struct mcp_call *call, *found = NULL;
    size_t count = 0;

    TAILQ_FOREACH(call, &mcp_of(api)->calls, next)
        if (call->session == session && span_equal(buffer_span(&call->id), id) &&
            span_equal(agent_name(call->agent), request->id)) {
            found = call;
            count++;
        }
    if (count != 1 || (found->job == NULL && !found->is_reading))
        return;
    struct http_exchange *exchange = found->exchange;
    if (exchange->state != EXCHANGE_IN_PARTS) {
        mcp_return(found, span_of_text("The call was cancelled."), true);
        return;
    }
    pending_end(exchange);
    mcp_call_free(found);
    http_answer_finish(exchange, true); /* MCP wants no response to a cancelled request */
}

static void call_on_disconnect(struct api *api, struct http_exchange *exchange)
{
    (void)api;
    mcp_call_free(pending_of(exchange)->state);
}

static struct mcp_call *call_begin(struct api *api, const struct api_call *request,
                                   const struct rpc_message *message, struct agent *agent)
{
    struct mcp_call *call = mem_alloc(sizeof *call);

    call->api = api;
    call->exchange = request->exchange;
    call->agent = agent;
    call->is_modern = message->is_modern;
    call->is_paged = wants_pages(request, message, agent);
    call->session = session_of(request);
    call->begun_ms = api->http.now_ms;
    call->alive_ms = api->http.now_ms;
    caller_keep_credentials(&request->caller, request->request, &call->reader.credentials);
    buffer_init(&call->id, SIZE_MAX);
    buffer_add_span(&call->id, message->id);
    buffer_init(&call->progress_token, SIZE_MAX);
    buffer_add_span(&call->progress_token, message->progress_token);
    agent->call_count++;
    TAILQ_INSERT_TAIL(&mcp_of(api)->calls, call, next);
    pending_begin(request->exchange, call_on_disconnect, call);
    return call;
}

static void call_tool(struct api *api, const struct api_call *request,
                      const struct rpc_message *message, struct agent *agent)
{
    struct span accept = request->request->headers[HEADER_ACCEPT];

    if (!mcp_tool_exists(message->tool)) {
        refuse(api, request, message, &(struct rpc_error){-32602, "Unknown tool", span_of("", 0)});
        return;
    }
    if (!mcp_tool_is_allowed(api, request, message))
        return;
    struct mcp_call *call = call_begin(api, request, message, agent);

    /* Respond with a stream, so that the node notices if the client disconnects during a long
     * call. */
    if (mcp_tool_is_long(message->tool, &message->arguments) && accept.len > 0 &&
        memmem(accept.data, accept.len, "text/event-stream", 17) != NULL)
        api_answer(api, request->exchange,
                   &(struct api_answer){.status = 200, .type = "text/event-stream", .grows = true});
    mcp_tool_call(call, request, message->tool, &message->arguments);
}

/* --- Other methods --- */

static void put_instructions(struct json_writer *json, struct span name)
{
    char text[PEER_ID_MAX_BYTES + 256];

    if (name.len == 0) {
        writer_put_string(json, "instructions",
                          "You can delegate tasks to other agents and workers on this user's "
                          "machines. You have no agent name, so you cannot receive messages.");
        return;
    }
    snprintf(text, sizeof text, MCP_INSTRUCTIONS, (int)name.len, (const char *)name.data);
    writer_put_string(json, "instructions", text);
}

/* Allows clients to cache the result, because it rarely changes. */
static void put_cache(struct json_writer *json, bool is_modern)
{
    if (!is_modern)
        return;
    writer_put_number(json, "ttlMs", 300000);
    writer_put_string(json, "cacheScope", "private");
}

static void answer_initialize(struct api *api, const struct api_call *call,
                              const struct rpc_message *message)
{
    char session[TOKEN_TEXT_BYTES], header[TOKEN_TEXT_BYTES + 32];
    struct json_writer json;

    token_new(session);
    snprintf(header, sizeof header, "Mcp-Session-Id: %s%s\r\n",
             mcp_clients_is_coding_agent(message->client) ? "" : WHOLE_SESSION, session);
    mcp_result_begin(&api->scratch, &json, message->id, message->is_modern);
    writer_put_text(&json, "protocolVersion",
                    rpc_is_legacy_version(message->wanted_version)
                        ? message->wanted_version
                        : span_of_text(MCP_LEGACY_LATEST));
    writer_put_raw(&json, "capabilities", span_of_text(MCP_CAPABILITIES));
    writer_put_raw(&json, "serverInfo", span_of_text(MCP_SERVER_INFO));
    put_instructions(&json, call->id);
    mcp_result_end(&json);
    api_answer_scratch(api, call->exchange, (struct api_answer){.status = 200, .headers = header});
}

static void answer_discover(struct api *api, const struct api_call *call,
                            const struct rpc_message *message)
{
    struct json_writer json;

    mcp_result_begin(&api->scratch, &json, message->id, message->is_modern);
    put_cache(&json, message->is_modern);
    writer_put_raw(&json, "supportedVersions", span_of_text("[" MCP_MODERN "]"));
    writer_put_raw(&json, "capabilities", span_of_text(MCP_CAPABILITIES));
    put_instructions(&json, call->id);
    mcp_result_end(&json);
    api_answer_scratch(api, call->exchange, (struct api_answer){.status = 200});
}

static void answer_tools(struct api *api, const struct api_call *call,
                         const struct rpc_message *message)
{
    struct json_writer json;

    mcp_result_begin(&api->scratch, &json, message->id, message->is_modern);
    put_cache(&json, message->is_modern);
    writer_put_raw(&json, "tools", span_of_text(MCP_TOOLS));
    mcp_result_end(&json);
    api_answer_scratch(api, call->exchange, (struct api_answer){.status = 200});
}

static void answer_ping(struct api *api, const struct api_call *call,
                        const struct rpc_message *message)
{
    struct json_writer json;

    mcp_result_begin(&api->scratch, &json, message->id, message->is_modern);
    mcp_result_end(&json);
    api_answer_scratch(api, call->exchange, (struct api_answer){.status = 200});
}

/* --- The route --- */

static void answer_method(struct api *api, const struct api_call *call,
                          const struct rpc_message *message, struct agent *agent)
{
    static const struct {
        const char *name;
        void (*answer)(struct api *, const struct api_call *, const struct rpc_message *);
    } methods[] = {
        {"initialize", answer_initialize},
        {"server/discover", answer_discover},
        {"tools/list", answer_tools},
        {"ping", answer_ping},
    };

    if (span_equal(message->method, span_of_text("tools/call"))) {
        call_tool(api, call, message, agent);
        return;
    }
    for (size_t i = 0; i < sizeof methods / sizeof methods[0]; i++)
        if (span_equal(message->method, span_of_text(methods[i].name))) {
            methods[i].answer(api, call, message);
            return;
        }
    refuse(api, call, message, &(struct rpc_error){-32601, "Method not found", span_of("", 0)});
}

static void note_program(struct agent *agent, struct span program)
{
    if (program.len > 0 && text_is_clean(program, 1, AGENT_PROGRAM_MAX)) {
        memcpy(agent->program, program.data, program.len);
        agent->program[program.len] = '\0';
    }
}

/* Returns the program in the agent's current or last record. A client names its program only once,
 * perhaps to another node or before a restart, and wants_pages depends on it. */
static struct span registered_program(const struct api *api, struct span name)
{
    const struct view_peer *peer = view_peer_find(&api->view, name);
    const struct departure *departure = departures_find(api->departures, name);
    struct record record;

    if (peer == NULL && departure == NULL)
        return span_of("", 0);
    statement_record_of(peer != NULL ? peer->record : departure->loss.record, &record);
    struct span quoted = json_scan_member(record.peer.metadata, "program");
    struct span program = quoted.len > 2 ? span_of(quoted.data + 1, quoted.len - 2) : quoted;
    return mcp_clients_is_coding_agent(program) ? program : span_of("", 0);
}

static void answer_rpc(struct api *api, const struct api_call *call,
                       const struct rpc_message *message)
{
    static const struct addr nowhere = {.family = ADDR_IPV4};
    const struct addr *from = http_request_client(call->request);
    bool has_name = call->id.len > 0;

    if (has_name && !agent_is_allowed(api, call))
        return;
    struct agent *agent = agent_get(api, call->id, from != NULL ? from : &nowhere);
    if (has_name && agent->program[0] == '\0')
        note_program(agent, registered_program(api, call->id));
    note_program(agent, message->client);
    if (span_equal(message->method, span_of_text("initialize")) ||
        span_equal(message->method, span_of_text("server/discover")))
        agent->place.at = 0; /* a new conversation has not seen the start of a long message */
    agent->call_count++; /* keeps an agent without a name alive until the end of this function */
    if (has_name) {
        agent_list(api, call, agent);
        mailbox_note_had(api, call->id, caller_permit(api, &call->caller, WRITE_AS_OWNER),
                         parameter_of(call->request->query, "had"));
    }
    answer_method(api, call, message, agent);
    agent->call_count--;
    agent_release(api, agent);
}

static void answer_notification(struct api *api, const struct api_call *call,
                                const struct rpc_message *message)
{
    if (message->cancelled.len > 0) {
        if (call->id.len > 0 && !agent_is_allowed(api, call))
            return;
        call_cancel(api, call, message->cancelled);
    }
    api_answer(api, call->exchange, &(struct api_answer){.status = 202});
}

void api_mcp(struct api *api, const struct api_call *routed)
{
    struct api_call own = *routed;
    const struct api_call *call = &own;

    /* MCP clients react to a challenge by starting OAuth, and then show only its failure. */
    own.caller.omits_scope_challenge = true;
    if (!caller_may_reach_agents(api, call->exchange, &call->caller) ||
        !api_is_ready(api, call->exchange) || !api_may_stream(api, call->exchange))
        return;
    if (call->id.len > 0 && !peer_id_is_fine(call->id)) {
        api_error(api, call->exchange, 400,
                  "the path must end with an agent name of at most 128 bytes");
        return;
    }
    struct span query = call->request->query;
    if (parameter_of(query, "paged").len > 0 && !read_paged(query, &(bool){false})) {
        api_error(api, call->exchange, 400, "paged: must be true or false");
        return;
    }
    struct rpc_body *body = rpc_body_of(call->request);
    if (body->error.code != 0)
        refuse(api, call, &body->message, &body->error);
    else if (body->message.id.len == 0) /* a notification, which gets no response */
        answer_notification(api, call, &body->message);
    else
        answer_rpc(api, call, &body->message);
    rpc_body_free(call->request, body);
}

/* --- Time --- */

void mcp_turn(struct api *api)
{
    struct mcp_call *call, *next_call;
    struct agent *agent, *next;

    if (!mcp_of(api)->has_news)
        return;
    mcp_of(api)->has_news = false;
    for (call = TAILQ_FIRST(&mcp_of(api)->calls); call != NULL; call = next_call) {
        next_call = TAILQ_NEXT(call, next);
        mcp_tool_continue(call);
    }
    for (agent = TAILQ_FIRST(&mcp_of(api)->agents); agent != NULL; agent = next) {
        next = TAILQ_NEXT(agent, next);
        agent_jobs_turn(api, agent);
    }
}

void mcp_on_time(struct api *api)
{
    struct mcp_call *call;

    TAILQ_FOREACH(call, &mcp_of(api)->calls, next) {
        mcp_of(api)->has_news |= api->http.now_ms >= call->begun_ms + MCP_CALL_MS;
        if (call->exchange->state != EXCHANGE_IN_PARTS ||
            api->http.now_ms < call->alive_ms + MCP_ALIVE_MS)
            continue;
        call->alive_ms = api->http.now_ms;
        (void)http_answer_add(call->exchange, span_of_text(": \n\n"));
    }
}

void mcp_init(struct api *api)
{
    addon_state_new(api, &mcp_slot, sizeof(struct mcp));
    TAILQ_INIT(&mcp_of(api)->agents);
    TAILQ_INIT(&mcp_of(api)->calls);
}

void mcp_free(struct api *api)
{
    struct agent *agent;

    while ((agent = TAILQ_FIRST(&mcp_of(api)->agents)) != NULL) {
        agent->name_len = 0;
        agent_release(api, agent);
    }
    mem_free(mcp_of(api));
}

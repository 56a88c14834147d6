// SPDX-License-Identifier: Apache-2.0
/* calling.h - test fixture: calls MCP tools */
#pragma once

#include <criterion/criterion.h>
#include <stdio.h>
#include <string.h>

#include "addons/jobs/node/work.h"
#include "addons/mcp/node/mcp.h"
#include "tests/node/asking.h"

static const char *mcp_query = ""; /* appended to the path of each request */

static inline void turn(void)
{
    for (int i = 0; i < 4; i++) {
        stage_obey(stage);
        (void)work_turn(&stage->api);
        messages_turn(&stage->api);
        mcp_turn(&stage->api);
    }
}

static inline struct http_conn *sent(const char *name, const char *headers, const char *body)
{
    struct http_conn *conn = stage_connect(stage);
    char *request;

    cr_assert(asprintf(&request,
                       "POST /mcp/%s%s HTTP/1.1\r\nHost: n1\r\nContent-Length: %zu\r\n%s\r\n%s",
                       name, mcp_query, strlen(body), headers, body) > 0);
    http_conn_feed(conn, request, strlen(request));
    free(request);
    turn();
    return conn;
}

/* Calls a tool on behalf of this agent. `arguments` is a JSON object. */
static inline struct http_conn *called(const char *name, const char *tool, const char *arguments)
{
    char body[1000];

    snprintf(body, sizeof body,
             "{\"jsonrpc\":\"2.0\",\"id\":7,\"method\":\"tools/call\",\"params\":{\"name\":\"%s\","
             "\"arguments\":%s}}",
             tool, arguments);
    return sent(name, "", body);
}

static inline bool tells(const char *name, const char *tool, const char *arguments,
                         const char *words)
{
    return hears(called(name, tool, arguments), 200, words);
}

/* Returns the text in the result of a tool. */
static inline const char *text_in(struct http_conn *call)
{
    const json_t *result = json_object_get(json_in(answer_heard(call)), "result");

    return json_string_value(
        json_object_get(json_array_get(json_object_get(result, "content"), 0), "text"));
}

static inline const char *kai_reads(void)
{
    return text_in(called("kai", "read_messages", "{}"));
}

/* Sends kai a message, whose data is this JSON. */
static inline void kai_gets(const char *data)
{
    (void)called("kai", "list_peers", "{}");
    free(stage_request(stage, "POST", "/v1/peers/kai/messages?from=bob", "", data));
    turn();
}

static inline struct http_conn *kai_asks(void)
{
    return called("kai", "ask", "{\"to\":\"echo\",\"task\":\"look\"}");
}

/* Advances the clock until all calls of `ask` time out. */
static inline void calls_time_out(void)
{
    stage_wait(stage, MCP_CALL_MS);
    api_on_time(&stage->api, false);
    turn();
}

static inline void worker_says(struct http_conn *worker, const char *json)
{
    (void)frames_told(worker);
    frame_say_text(worker, json);
    turn();
}

/* Cancels the request that `called` makes. */
#define CANCEL \
    "{\"jsonrpc\":\"2.0\",\"method\":\"notifications/cancelled\",\"params\":{\"requestId\":7}}"

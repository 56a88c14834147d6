// SPDX-License-Identifier: Apache-2.0
/* call.c - reports the progress of an unfinished tool call, and frees it */
#include "addons/mcp/node/mcp.h"
#include "base/mem.h"

void mcp_call_free(struct mcp_call *call)
{
    struct api *api = call->api;

    TAILQ_REMOVE(&mcp_of(api)->calls, call, next);
    if (call->is_reading)
        mailbox_leave(&call->reader);
    if (call->job != NULL)
        agent_job_free(call->job);
    message_sender_leave(&call->sender);
    buffer_free(&call->id);
    buffer_free(&call->progress_token);
    call->agent->call_count--;
    agent_release(api, call->agent);
    mem_free(call);
}

/* Sends the JSON in the scratch buffer as an event of the response stream. Returns false if there
 * is no room, because the client reads too slowly. */
static bool send_event(struct mcp_call *call)
{
    struct http_exchange *exchange = call->exchange;

    call->alive_ms = call->api->http.now_ms;
    return http_answer_add(exchange, span_of_text("data: ")) &&
           http_answer_add(exchange, buffer_span(&call->api->scratch)) &&
           http_answer_add(exchange, span_of_text("\n\n"));
}

void mcp_progress(struct mcp_call *call, const char *text)
{
    struct json_writer json;

    if (call->progress_token.len == 0 || call->exchange->state != EXCHANGE_IN_PARTS)
        return;
    api_json_begin(call->api, &json);
    writer_put_string(&json, "jsonrpc", "2.0");
    writer_put_string(&json, "method", "notifications/progress");
    writer_put_object(&json, "params");
    writer_put_raw(&json, "progressToken", buffer_span(&call->progress_token));
    writer_put_number(&json, "progress", ++call->progress);
    writer_put_string(&json, "message", text);
    writer_object_close(&json);
    api_json_end(&json);
    (void)send_event(call);
}

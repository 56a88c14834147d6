// SPDX-License-Identifier: Apache-2.0
/* mcp.h - implements the Model Context Protocol (MCP), which lets coding agents find each other and
 * exchange tasks
 *
 *     POST /mcp/NAME ── rpc.c ──▶ api_mcp.c ──▶ tools.c ──▶ agent.c ──▶ jobs and messages
 *
 * All state is on the first HTTP thread. */
#pragma once

#include "node/mcp/agent.h"
#include "node/mcp/rpc.h"
#include "version.h"

void mcp_init(struct api *);
void mcp_free(struct api *);
/* Call this in each loop iteration. Completes calls whose job has ended or whose message has been
 * sent. */
void mcp_turn(struct api *);
/* Call this twice a second. Detects timeouts, and sends keep-alives on open response streams. */
void mcp_on_time(struct api *);
/* Cancels a call and its job. Call this if the client disconnects while its exchange is waiting for
 * an MCP tool (PENDING_MCP). */
void mcp_call_gone(struct http_exchange *);

void mcp_call_free(struct mcp_call *);
/* Sends a progress notification if the client wants them. */
void mcp_progress(struct mcp_call *, const char *text);
/* Returns a member of the JSON response to an internal request, or an empty span. */
struct span mcp_member_of(const struct http_exchange *, const char *key);
/* Returns the error message in the response to an internal request, decoded into `room`. */
struct span mcp_error_of(const struct http_exchange *, struct buffer *room);

/* --- result.c --- */

#define MCP_SERVER_INFO "{\"name\":\"aurora\",\"version\":\"" AURORA_VERSION "\"}"

/* Starts a JSON-RPC response in the buffer. `id` is JSON, or empty. */
void mcp_answer_begin(struct buffer *, struct json_writer *, struct span id);
/* Starts a successful response. Modern MCP has no sessions, so each response also has to name the
 * server. */
void mcp_result_begin(struct buffer *, struct json_writer *, struct span id, bool is_modern);
void mcp_result_end(struct json_writer *);
/* Completes the call with this text as its result, and frees it. */
void mcp_return(struct mcp_call *, struct span text, bool is_error);
/* Like mcp_return, but marks the text as written by the peer `from`. */
void mcp_return_answer(struct mcp_call *, struct span from, struct span text, bool is_error);
/* Completes the call with the agent's unread messages, followed by this text. Marks the messages as
 * read once they are sent. */
void mcp_return_messages(struct mcp_call *, struct span text);
/* Returns the bytes, or a note for the model if they are binary data: invalid UTF-8 with a NUL
 * byte. In all other text, the JSON writer replaces each invalid byte with U+FFFD. */
struct span mcp_text_of(struct span bytes);
/* Writes a duration, such as "5 min". */
void mcp_put_age(struct buffer *, uint64_t ms);

/* --- tools.c --- */

/* Writes the list of tools, which is the member `tools` in the response to tools/list. */
void mcp_tools_put(struct json_writer *);
/* Runs a tool. Returns false if it does not exist. Otherwise, the call may already have been
 * completed and freed. */
bool mcp_tool_call(struct mcp_call *, const struct api_call *, struct span tool,
                   const struct rpc_arguments *);
/* Returns true if the tool may take so long that the response should be a stream. */
bool mcp_tool_is_long(struct span tool, const struct rpc_arguments *);
/* Returns true if the tool may only be used with the right to send messages (RIGHT_SEND). */
bool mcp_tool_writes(struct span tool);
/* Completes the call if its result is ready or its time is up. */
void mcp_tool_continue(struct mcp_call *);

// SPDX-License-Identifier: Apache-2.0
/* mcp.h - implements the Model Context Protocol (MCP), which lets coding agents find each other and
 * exchange tasks
 *
 *     POST /mcp/NAME ── rpc.c ──▶ api_mcp.c ──▶ tools.c ──▶ agent.c ──▶ jobs and messages
 *
 * All state is on the first HTTP thread. */
#pragma once

#include "addons/mcp/http/mcp_schema.h"
#include "addons/mcp/node/agent.h"
#include "addons/mcp/node/rpc.h"
#include "node/registry/api/addon.h"

ADDON_STATE(mcp);

void mcp_init(struct api *);
void mcp_free(struct api *);
/* Call this in each loop iteration. Completes calls whose job has ended. */
void mcp_turn(struct api *);
/* Call this twice a second. Detects timeouts, and sends keep-alives on open response streams. */
void mcp_on_time(struct api *);

void mcp_call_free(struct mcp_call *);
/* Sends a progress notification if the client wants them. */
void mcp_progress(struct mcp_call *, const char *text);

/* --- result.c --- */

/* Starts a JSON-RPC response in the buffer. `id` is JSON, or empty. */
void mcp_answer_begin(struct buffer *, struct json_writer *, struct span id);
/* Starts a successful response. Modern MCP has no sessions, so each response also has to name the
 * server. */
void mcp_result_begin(struct buffer *, struct json_writer *, struct span id, bool is_modern);
void mcp_result_end(struct json_writer *);
/* Completes the call with this text as its result, and frees it. */
void mcp_return(struct mcp_call *, struct span text, bool is_error);
void mcp_return_format(struct mcp_call *, bool is_error, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
/* Like mcp_return, but marks the text as written by the peer `from`. The text may be of any
 * length. */
void mcp_return_answer(struct mcp_call *, struct span from, struct span text, bool is_error);
/* A result with messages. Embedded in a struct with everything that its functions need. */
struct mcp_messages {
    struct buffer text;
    struct buffer ids; /* of the messages that end in `text`, separated by commas */
    /* Completes both buffers, on another thread if there are many `bytes`. */
    void (*write)(struct mcp_messages *);
    size_t bytes;
    /* Frees the struct. `exchange` is NULL if the result could not be sent. */
    void (*end)(struct mcp_messages *, struct api *, struct http_exchange *exchange);
};
/* Like mcp_return, for a result with messages. */
void mcp_return_messages(struct mcp_call *, struct mcp_messages *);
/* Writes the line that names the peer whose answer follows. */
void mcp_put_author(struct buffer *, struct span from, bool is_error, bool has_text);
/* Like mailbox_next, for the call's agent and access token. */
struct message *mcp_next_unread(const struct mcp_call *, const struct message *last);
size_t mcp_unread_count(const struct mcp_call *);
/* Returns the bytes, or a note for the model if they are binary data: invalid UTF-8 with a NUL
 * byte. In all other text, the JSON writer replaces each invalid byte with U+FFFD. */
struct span mcp_text_of(struct span bytes);

/* --- inbox.c --- */

/* Runs the tool read_messages for an agent that has a name. */
void inbox_read(struct mcp_call *, const struct rpc_arguments *);

/* --- tools.c --- */

bool mcp_tool_exists(struct span tool);
/* Returns true if the caller may make this tool call. Otherwise answers with an HTTP error. */
bool mcp_tool_is_allowed(struct api *, const struct api_call *, const struct rpc_message *);
/* Returns true if the tool may take so long that the response should be a stream. */
bool mcp_tool_is_long(struct span tool, const struct rpc_arguments *);
/* Runs a tool that exists. Afterwards, the call may already have been completed and freed. */
void mcp_tool_call(struct mcp_call *, const struct api_call *, struct span tool,
                   const struct rpc_arguments *);
/* Completes the call if its result is ready or its time is up. */
void mcp_tool_continue(struct mcp_call *);

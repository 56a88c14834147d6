// SPDX-License-Identifier: Apache-2.0
/* mcp_message.h - classifies the messages of an MCP client */
#pragma once

#include <jansson.h>

/* Prefix of the members of _meta that MCP itself defines. */
#define MCP_META "io.modelcontextprotocol/"

/* Returns what the model should know if the response to this message is lost, or NULL if the
 * message can safely be sent again. */
const char *mcp_message_advice_if_lost(const json_t *message);
/* Returns true for a call that waits for a worker or a message, however long --timeout is. */
bool mcp_message_is_open_ended(const json_t *message);
bool mcp_message_is_from_coding_agent(const json_t *message);

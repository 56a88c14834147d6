// SPDX-License-Identifier: Apache-2.0
/* mcp_message.c - classifies the messages of an MCP client */
#include "addons/mcp/commands/mcp_message.h"

#include <string.h>

#include "addons/mcp/http/mcp_clients.h"
#include "tools/client/json_text.h"

const char *mcp_message_advice_if_lost(const json_t *message)
{
    const char *tool = json_text_in(json_object_get(message, "params"), "name");
    if (strcmp(json_text_in(message, "method"), "tools/call") != 0 ||
        strcmp(tool, "list_peers") == 0 || strcmp(tool, "set_status") == 0)
        return NULL;
    if (strcmp(tool, "read_messages") == 0)
        return "Call read_messages again, and set recent to see any messages that this call "
               "consumed";
    return strcmp(tool, "send_message") == 0
               ? "The message may have been delivered, so it was not sent again"
               : "The response was lost. The task may have run, so it was not sent again";
}

bool mcp_message_is_open_ended(const json_t *message)
{
    const json_t *params = json_object_get(message, "params");
    const char *tool = json_text_in(params, "name");
    if (strcmp(json_text_in(message, "method"), "tools/call") != 0)
        return false;
    return strcmp(tool, "ask") == 0 ||
           (strcmp(tool, "read_messages") == 0 &&
            json_is_true(json_object_get(json_object_get(params, "arguments"), "wait")));
}

bool mcp_message_is_from_coding_agent(const json_t *message)
{
    const json_t *params = json_object_get(message, "params");
    const json_t *client = json_object_get(params, "clientInfo");
    if (client == NULL)
        client = json_object_get(json_object_get(params, "_meta"), MCP_META "clientInfo");
    return mcp_clients_is_coding_agent(span_of_text(json_text_in(client, "name")));
}

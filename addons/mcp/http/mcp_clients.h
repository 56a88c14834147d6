// SPDX-License-Identifier: Apache-2.0
/* mcp_clients.h - recognises the MCP clients that need their results in pages */
#pragma once

#include "base/span.h"

/* Returns true if `name`, from the client's clientInfo, is that of a coding agent. These agents cut
 * long results, and may abandon a call without telling the server. Their models follow a result's
 * request to call again, which a script would not do. */
static inline bool mcp_clients_is_coding_agent(struct span name)
{
    static const char *const agents[] = {"claude-code", "codex-mcp-client", "gemini-cli-mcp-client",
                                         "opencode"};

    for (size_t i = 0; i < sizeof agents / sizeof agents[0]; i++)
        if (span_equal(name, span_of_text(agents[i])))
            return true;
    return false;
}

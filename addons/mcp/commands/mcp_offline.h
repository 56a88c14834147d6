// SPDX-License-Identifier: Apache-2.0
/* mcp_offline.h - answers the first requests of an MCP client while no node is reachable
 *
 * Coding agents try a server only once, when they start. If it fails then, the session has no
 * tools, even if the node is back a second later. */
#pragma once

#include <jansson.h>

/* Returns the result that a node would give the agent `name`, or NULL if the request needs a node.
 * The caller releases it. */
json_t *mcp_offline_result(const json_t *request, const char *name);

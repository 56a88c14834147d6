// SPDX-License-Identifier: Apache-2.0
/* limits.h - limits on the results of MCP tools */
#pragma once

/* Size of one result, as excerpt_size counts it. Codex, the strictest client, cuts out the middle
 * of a result beyond 12,000 characters. */
#define MCP_RESULT_MAX_BYTES 10000
/* The share of a result for what peers have written. The rest is for the node's own notes. */
#define MCP_TEXT_MAX_BYTES (MCP_RESULT_MAX_BYTES - 400)
/* After waiting this long, read_messages assumes that its client may be gone. It is shorter than
 * the time in which a user can react, and long enough for the node to open a mailbox. */
#define MCP_PROMPT_MS 300
/* How long read_messages waits for the rest of a long answer to reach the disk. */
#define MCP_REST_MS 2000

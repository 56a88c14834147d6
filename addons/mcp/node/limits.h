// SPDX-License-Identifier: Apache-2.0
/* limits.h - limits on MCP agents and the results of their tools */
#pragma once

/* Timeout for a tool that an agent calls. It is shorter than the clients' own timeout of 60 s. */
#define MCP_CALL_MS 50000
/* How often to send the client something while a tool is running. Proxies would close a silent
 * connection. */
#define MCP_ALIVE_MS 5000
/* Maximum number of agents whose jobs and status this node remembers. */
#define AGENTS_MAX        4096
#define AGENT_STATUS_MAX  200 /* maximum length of an agent's status text */
#define AGENT_PROGRAM_MAX 40
#define AGENT_JOBS_MAX    64 /* maximum number of unfinished jobs per agent */
#define MCP_PEERS_SHOWN   50
#define MCP_PEERS_LOOKED  1000 /* peers to check per answer to an agent, which takes 0.5 ms */

/* Size of one result for a coding agent, as excerpt_size counts it. Codex, the strictest one, cuts
 * out the middle of a result beyond 12,000 characters. */
#define MCP_RESULT_MAX_BYTES 10000
/* The share of a result for what peers have written. The rest is for the node's own notes. */
#define MCP_TEXT_MAX_BYTES (MCP_RESULT_MAX_BYTES - 400)
/* After waiting this long, read_messages assumes that its client may be gone. It is shorter than
 * the time in which a user can react, and long enough for the node to open a mailbox. */
#define MCP_PROMPT_MS 300
/* How long read_messages waits for the rest of a long answer to reach the disk. */
#define MCP_REST_MS 2000

#define MCP_FLAG 4 /* see addon.flag */

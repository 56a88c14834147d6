// SPDX-License-Identifier: Apache-2.0
/* a2a.h - lets A2A clients send jobs to peers that do not speak A2A themselves
 *
 * The node generates an agent card from the peer's record, turns each message into a job, and
 * returns the result as a message. If the peer has an HTTP server (`aurora serve --http`), the
 * requests go to that server instead. */
#pragma once

#include "node/registry/api/api_answer.h"

/* Returns true if the peer forwards requests to an HTTP server, as `aurora serve --http` does. Such
 * peers have "http": true in their metadata. */
bool a2a_peer_has_server(const struct view_peer *);
/* Answers an A2A request that the node must answer itself, because the peer has no HTTP server: a
 * GET of the agent card, or a JSON-RPC message. Returns false for any other request. */
bool a2a_begin(struct api *, const struct api_call *);
/* Returns the functions that parse a large request to this peer on another thread, or NULL if
 * a2a_begin does not need the parsed request. */
const struct http_body_reader *a2a_body_reader(const struct api *, const struct http_request *,
                                               struct span peer_id);

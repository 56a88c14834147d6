// SPDX-License-Identifier: Apache-2.0
/* transfer.h - forwards a job to an HTTP server as a request, and streams back the response
 *
 * The response pauses while the requester isn't reading it. If the server accepts a WebSocket, the
 * transfer goes on copying bytes in both directions. */
#pragma once

#include "addons/jobs/proxy/upstream_reply.h"

/* Starts forwarding a job to the server, or refuses it. */
void transfer_begin(struct upstream *, const char *text, const json_t *job);
/* Handles the node's message `read`: the requester has read a part of the answer, or has sent the
 * next piece of the request's body or of a WebSocket. */
void transfer_read(struct transfer *, const char *text, const json_t *said);
/* Ends the job because the requester has left. Cancels a request by closing its connection. A
 * WebSocket first delivers the client's last bytes. */
void transfer_stop(struct transfer *);
void transfer_free(struct transfer *);
/* Returns the transfer that a message from the node refers to, or NULL. */
struct transfer *transfer_of(const struct upstream *, const json_t *said);

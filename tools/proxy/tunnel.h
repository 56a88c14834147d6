// SPDX-License-Identifier: Apache-2.0
/* tunnel.h - forwards a WebSocket between a client of the node and our HTTP server
 *
 * A tunnel starts as a normal HTTP request. Once the server has agreed to switch protocols, bytes
 * are copied in both directions. */
#pragma once

#include "tools/proxy/transfer.h"

struct tunnel;

/* Returns true if the job is a request to open a WebSocket. */
bool tunnel_is_wanted(const json_t *job);
void tunnel_begin(struct upstream *, const char *text, const json_t *job);
/* Returns the tunnel that a message from the node is about, or NULL if there is none. */
struct tunnel *tunnel_of(const struct upstream *, const json_t *said);
struct tunnel *tunnel_of_curl(const struct upstream *, const CURL *);
struct tunnel *tunnel_of_socket(const struct upstream *, int socket);

/* Call this when libcurl has connected to the server, or has failed to connect. */
void tunnel_connected(struct tunnel *, CURLcode);
/* Moves bytes between the server and the node. Call this when the socket is ready. */
void tunnel_move(struct tunnel *);
/* Handles the node's message `read`: the client has received data, or has sent some. */
void tunnel_read(struct tunnel *, const char *text, const json_t *said);
/* Closes the tunnel after one side has closed its connection. */
void tunnel_stop(struct tunnel *);
void tunnel_free(struct tunnel *);

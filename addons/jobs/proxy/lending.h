// SPDX-License-Identifier: Apache-2.0
/* lending.h - passes connections to our HTTP server to a node on the same machine, which then sends
 * most requests there itself (addons/jobs/node/upstream/upstream.h) */
#pragma once

#include <jansson.h>
#include <stdbool.h>

/* The Unix socket at which the node takes over our connections to the server, and the key that it
 * requires. NULL if it does not. */
struct lending {
    char *to, *key;
};

/* Reads from the node's `working` message whether it takes over our connections to the HTTP server,
 * and at which socket. */
void lending_take(struct lending *, const json_t *working);
/* Gives the node an idle connection to the HTTP server, whose name and port are `host`. Returns
 * false if that fails. The caller still has to close the descriptor. */
bool lending_pass(struct lending *, const char *host, int fd);
/* Stops passing connections to the node. */
void lending_stop(struct lending *);

// SPDX-License-Identifier: Apache-2.0
/* lending.h - passes connections to our HTTP server to a node on the same machine, which then sends
 * most requests there itself (node/jobs/upstream/upstream.h) */
#pragma once

#include "tools/proxy/transfer.h"

/* Reads from the node's `working` message whether it takes over our connections to the HTTP server,
 * and at which socket. */
void lending_take(struct upstream *, const json_t *working);
/* Returns true if the node wants to reuse the connection to the server after this job's request. */
bool lending_is_wanted(const struct upstream *, const json_t *job);
/* Gives the node an idle connection to the HTTP server. The caller still has to close the
 * descriptor. */
void lending_pass(struct upstream *, int fd);
/* Stops passing connections to the node. */
void lending_stop(struct upstream *);

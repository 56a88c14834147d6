// SPDX-License-Identifier: Apache-2.0
/* rounds.h - node failover for long-running commands */
#pragma once

#include <stdbool.h>
#include <stddef.h>

#include "tools/client/failover.h"
#include "tools/client/nodes.h"

/* Which node a command is connected to, and how many have failed. To begin, set `nodes` and zero
 * the other fields. */
struct rounds {
    const struct nodes *nodes;
    size_t node;         /* index of the current node */
    size_t in_vain;      /* consecutive nodes that failed */
    bool was_ever_heard; /* at least one connection has succeeded so far */
    /* give up once all nodes have failed in a row, even if one worked before */
    bool is_hasty;
    bool is_persistent; /* never give up, and notice a node's return sooner */
    long patience_ms;
    struct failover failover;
};

/* Returns the URL for the next connection. Before a reconnection, finds a local node again. */
const char *rounds_url(const struct rounds *);
/* Call this if the node at *url has refused a connection: it may have turned on TLS just after it
 * was looked up. Updates *url, and returns true if that has changed. */
bool rounds_update_url(const struct rounds *, const char **url);
/* Call this as soon as the current node works. It may be called repeatedly. */
void rounds_on_success(struct rounds *);
/* Call this when the connection to the current node has failed or ended. `was_heard` is true if the
 * node answered. */
void rounds_end(struct rounds *, bool was_heard);
/* Returns true if the command should give up, because all nodes have failed in a row. */
bool rounds_are_vain(const struct rounds *);
/* Waits, and switches to the next node. The delay is at least `least_ms`, and grows each time all
 * nodes have failed. Returns true if the user stopped the program. */
bool rounds_next(struct rounds *, long least_ms);
/* Like rounds_next, but returns the delay in milliseconds instead of waiting. */
long rounds_advance(struct rounds *, long least_ms);

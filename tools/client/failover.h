// SPDX-License-Identifier: Apache-2.0
/* failover.h - the order in which a long-running command tries its nodes */
#pragma once

#include <stdint.h>

#include "tools/client/nodes.h"

/* What a command knows about its nodes, by their index in `struct nodes`. Zero it to begin. */
struct failover {
    size_t first; /* the configured order starts at this node, and wraps around */
    bool is_working;
    size_t working; /* the node in use, if `is_working` */
    long working_since_ms;
    uint64_t failure_count;
    struct {
        uint64_t number; /* `failure_count` at the last failure, or 0 if it has worked since */
        long at_ms;
        bool is_forgotten;
    } failures[NODES_MAX];
};

void failover_on_success(struct failover *, size_t node);
void failover_on_failure(struct failover *, size_t node);
/* Writes the indexes of all `count` nodes to `order`, starting with the one to try first. */
void failover_order(const struct failover *, size_t count, size_t order[NODES_MAX]);
/* Returns the node to try next. Blocks for half a second for each node that is still silent. */
size_t failover_choose(struct failover *, const struct nodes *);

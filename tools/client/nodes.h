// SPDX-License-Identifier: Apache-2.0
/* nodes.h - selects the nodes that commands connect to */
#pragma once

#include <stdbool.h>
#include <stddef.h>

#define NODES_MAX 64

struct nodes {
    /* Nodes to connect to: URLs without a trailing slash, or data directories of local nodes that
     * are not running yet (local.h). */
    char *urls[NODES_MAX];
    size_t count;
    /* Index of the first URL from the last --node option. For single requests, each --node replaces
     * the earlier ones. Long-running commands may use all nodes. */
    size_t last;
    const char *missed; /* data directory that had no running node, or NULL */
    bool is_locked;     /* no access to the directory `missed`, so its node may be running */
};

/* Adds a URL or "HOST:PORT", or a comma-separated list of them. Ignores any beyond NODES_MAX. */
void nodes_add(struct nodes *, const char *text);
/* Like nodes_add, for --node and AURORA_NODE: also accepts "HOST", ":PORT" and "PORT". */
void nodes_add_typed(struct nodes *, const char *text);
/* Returns true if nodes_add_typed has made this URL from a host without a port. */
bool nodes_port_was_added(const char *url);
/* Adds the running node whose data directory is `folder`, or else all running nodes whose data
 * directories are in `folder`. Returns false and sets errno if there are none. */
bool nodes_find(struct nodes *, const char *folder);
/* Selects nodes if no --node was given. Tries, in this order: AURORA_NODE, the nodes in *data, the
 * cluster started by `make run`, the service, the user's own node, and the default address. If it
 * selects the service or the user's node and *data is NULL, sets *data to that node's directory. */
void nodes_choose(struct nodes *, const char **data);
/* Prints what the user can do if no node answers. */
void nodes_advise(const struct nodes *);
void nodes_free(struct nodes *);

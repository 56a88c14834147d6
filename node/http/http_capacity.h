// SPDX-License-Identifier: Apache-2.0
/* http_capacity.h - divides the available file descriptors between HTTP and the rest of the node
 *
 * Each connection needs a descriptor. If connections could use all of them, the node could no
 * longer write to disk or accept clients on its control socket. */
#pragma once

#include <stddef.h>
#include <stdint.h>

struct http_capacity {
    /* Maximum number of open sockets, including those being opened or closed. */
    uint32_t sockets;
    uint32_t connections; /* maximum number of established connections */
    /* Maximum number per thread of refused connections that stay open until the client has read the
     * error message. */
    uint32_t lingering;
    uint32_t files;     /* maximum number of memfds per thread (answer_file.h) */
    uint32_t checks;    /* maximum number of simultaneous health checks of peers; at least 1 */
    uint32_t trials;    /* first trials of other nodes' checks, and as many repeated ones */
    uint32_t upstreams; /* maximum number of connections to the HTTP servers behind workers */
    uint32_t channels;  /* maximum number of TCP connections to other nodes, and from them */
};

/* Computes the limits for a process that may open this many file descriptors. */
struct http_capacity http_capacity_of(uint64_t descriptors, size_t threads);
/* Like http_capacity_of, for this process. Uses its hard limit, to which main.c raises the soft
 * limit. */
struct http_capacity http_capacity_here(size_t threads);

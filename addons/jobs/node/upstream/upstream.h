// SPDX-License-Identifier: Apache-2.0
/* upstream.h - forwards requests to the HTTP server behind a worker, over connections from the
 * worker
 *
 * Such a worker (`aurora serve --http`) often runs on the same machine as the server and the
 * node. If each request went through the worker, two more processes would have to wake up, which
 * takes longer than all other work. So the worker passes its connections to the node (SCM_RIGHTS,
 * see unix(7)). The node never opens one itself: otherwise, any peer could make it connect to any
 * address.
 *
 * Through the worker, large responses reach only a third of nginx's throughput, and the first byte
 * takes 1.8 times as long as on this path (`make bench-urls`).
 *
 * A worker that supports this says so in its `work` message. If no connection is idle, a request
 * goes through the worker, which then passes on the connection that it has used. Requests that need
 * the worker's help always go through it: long uploads, WebSockets and agent cards. */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/queue.h>

#include "addons/jobs/node/work.h"
#include "crypto/number.h"
#include "node/registry/api/addon.h"
#include "node/system/loop.h"

#define UPSTREAM_HOST_MAX_BYTES 255
/* Maximum number of connections to one server. Each carries one request at a time. */
#define UPSTREAM_CONNS_MAX 32

struct upstream_conn;

/* The server behind one worker. It is embedded in the struct of the worker's connection. */
struct upstream {
    struct api *api;
    struct connected_worker *worker;
    /* Called at the end of each request that upstream_begin accepted. */
    void (*on_end)(struct upstream *);
    /* Asks the worker to open a connection now, so that the next request need not wait for one. */
    void (*request_conn)(struct upstream *);
    /* The worker sends this number with each connection, to prove who it is. 0 until upstream_open
     * is called. */
    uint64_t secret;
    LIST_HEAD(, upstream_conn) conns;
    size_t conn_count, busy_count;
    /* The server's name and port, for the Host header. */
    char host[UPSTREAM_HOST_MAX_BYTES];
    size_t host_len;
};

/* All servers for which this thread has connections. */
struct upstreams;

ADDON_STATE(upstreams);

void upstreams_init(struct api *);
void upstreams_free(struct api *);
/* Enables upstream_open on this thread. */
void upstreams_begin(struct api *, struct loop *);
/* Handles data from servers. Call this in each loop iteration, before work_turn. */
void upstreams_turn(struct api *);
/* Returns true if upstreams_turn has more to do, so that the loop must not wait. */
bool upstreams_are_due(const struct api *);

/* Allows the worker to pass its server connections to the node. Returns the name of the abstract
 * Unix socket to send them to, or NULL if this is not possible. The worker attaches each connection
 * to a datagram that contains upstream.secret in hexadecimal, a space, and the server's name and
 * port. The connection's SO_RCVTIMEO, if set, is the time for which it may stay idle; older nodes
 * would misread a longer datagram. */
const char *upstream_open(struct upstream *);
/* Closes all connections. Their requests get no answer, and on_end is not called for them. */
void upstream_close(struct upstream *);

/* Sends the request of a JOB_START to the server. Returns false if the worker must handle it. */
bool upstream_begin(struct upstream *, const struct job_action *);
/* Handles a JOB_READ or JOB_STOP for a request that the node has sent to the server itself. Returns
 * false if the worker handles the request. */
bool upstream_hears(struct upstream *, const struct job_action *);
/* Returns true if another connection would speed up the worker's next request. */
bool upstream_wants_conn(const struct upstream *);

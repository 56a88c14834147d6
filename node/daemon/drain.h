// SPDX-License-Identifier: Apache-2.0
/* drain.h - shuts a node down in phases, so that clients can move to other nodes without errors
 *
 *  notice     GET /ready reports that the node is leaving; everything else continues
 *  clients    clients are sent to other nodes, as soon as their jobs are done
 *  letters    the remaining messages between peers are delivered
 *  leaving    the node tells the cluster that it is leaving, and the driver stops the loop */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/json_writer.h"
#include "node/cluster/driver.h"
#include "node/daemon/http_thread.h"
#include "node/daemon/readiness.h"
#include "node/system/loop.h"

enum drain_phase { DRAIN_NONE = 0, DRAIN_NOTICE, DRAIN_CLIENTS, DRAIN_LETTERS, DRAIN_LEAVING };

struct drain {
    struct driver *driver; /* NULL before drain_start */
    struct readiness *readiness;
    struct http_team *team;
    struct http_thread *const *threads;
    size_t thread_count;
    enum drain_phase phase;
    uint64_t until_ms; /* when the phase ends, even if clients or messages are left */
    /* Number of clients that remained when until_ms was last set. If fewer remain at until_ms, the
     * phase is extended. */
    uint64_t clients;
    uint64_t jobs_ms; /* time for running jobs to finish, after the notice phase */
    uint64_t jobs_until_ms;
    uint64_t extended_ms; /* when the service manager was last asked for more time */
    struct loop_timer timer;
};

/* `threads`, the HTTP threads, must outlive the drain. */
void drain_start(struct drain *, struct loop *, struct driver *, struct readiness *,
                 struct http_team *, struct http_thread *const *, size_t thread_count);
/* Starts the drain: load balancers get `notice_ms` to notice it, and then running jobs get
 * `jobs_ms` to finish. To change these times, call this again before `notice_ms` is over. */
void drain_begin(struct drain *, uint64_t notice_ms, uint64_t jobs_ms);
/* Writes the current phase, and how much time and how many clients, jobs and letters (messages
 * between peers) are left. */
void drain_put(const struct drain *, struct json_writer *);
/* Returns the number of queued messages that no other node is known to have. Nobody can read them
 * while this node is off. */
uint64_t drain_stranded(const struct drain *);
/* Call this before freeing the driver. Does nothing if the struct is still zeroed. */
void drain_stop(struct drain *);

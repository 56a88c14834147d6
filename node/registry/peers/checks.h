// SPDX-License-Identifier: Apache-2.0
/* checks.h - health checks of the peers registered on this node
 *
 * A health check is an HTTP request or a TCP connection to the address from which the peer was
 * registered. Only a static service may name another address, so that clients cannot make the node
 * contact third parties. A passed check renews the peer's lease. A changed result is written into
 * the peer's record (node/cluster/view/health.h). */
#pragma once

#include <stddef.h>
#include <sys/queue.h>

#include "base/table.h"
#include "base/timers.h"
#include "node/cluster/view/health.h"
#include "node/registry/peers/address_reuse.h"
#include "node/registry/peers/check_schedule.h"
#include "node/registry/peers/ended_peers.h"
#include "node/registry/peers/health_reports.h"
#include "node/registry/peers/static_services.h"
#include "node/system/loop.h"

struct api;
struct visit;

struct checks {
    struct loop *loop; /* NULL if another thread runs the checks */
    struct loop_timer timer;
    struct loop_timer orphans_timer; /* looks for checks to take over */
    struct table by_id;              /* struct check by peer ID */
    struct timers timers;            /* when checks are due, or overdue if they are waiting */
    struct check_schedule turns;     /* checks that are due or running */
    TAILQ_HEAD(visits, visit) under_way;
    size_t kept_count; /* connections that are kept open between checks */
    size_t overdue_count;
    struct address_reuse reuse;
    struct ssl_ctx_st *tls[2]; /* settings of HTTPS checks, by skips_verify; NULL until needed */
    struct ended_peers ended;
    struct health_reports reports;
    struct static_services services;
};

void checks_init(struct api *);
/* Starts health checks on this thread. Call it on only one thread per node. */
void checks_begin(struct api *, struct loop *);
bool checks_run_here(const struct api *);
void checks_free(struct api *);
/* Updates the health checks after a peer has appeared, changed or disappeared in the view. */
void checks_on_update(struct api *, const struct gossip_event *, const struct record *);
/* Starts, updates or ends the peer's check. `blob` is its record, or NULL if it was removed. */
void checks_update(struct api *, struct blob *, const struct record *);
/* Starts a trial if another node has taken over this check, which this node has accepted or
 * declares. Returns false if the peer has no such check. */
bool checks_reclaim(struct api *, struct span peer_id, const struct health *accepted);

/* These pass a call on to health_reports.h and static_services.h. */
void checks_on_note(struct api *, struct span note);
void checks_set_services(struct api *, const struct service_list *);

/* Writes the peer's new health into its record, which all nodes receive. To avoid flapping, an
 * unhealthy peer keeps its state for at least HEALTH_KEEP_MS. Returns false if the caller must try
 * again later. */
bool health_publish(struct api *, const struct record *, struct health *, unsigned sight);

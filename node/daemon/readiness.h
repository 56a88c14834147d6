// SPDX-License-Identifier: Apache-2.0
/* readiness.h - decides whether the node is ready for clients, and reports this to load balancers
 * (GET /ready) and the service manager
 *
 * A condition that can affect all nodes at once never makes a node unready, because clients would
 * then have nowhere to go. So a node stays ready if it lags behind under load or sees only half of
 * the cluster. After being cut off, a node first catches up, for at most CATCH_UP_MS. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "node/cluster/driver.h"
#include "node/cluster/join_failure.h"
#include "node/daemon/diagnosis.h"
#include "node/observability/ready.h"
#include "node/system/loop.h"

/* State kept between checks of whether the node is ready. Zero it when the node starts. */
struct judgement {
    enum unready why;
    bool is_present; /* the node has caught up, and has not been cut off since */
    /* When the node came back to the cluster and started catching up, or 0 while it is cut off. */
    uint64_t back_ms;
    /* Ignore `converged` in the gossip core's status until this time, because a returning node
     * takes a moment to notice that its data is incomplete. */
    uint64_t settled_ms;
    /* When other members started to consider this node dead, or 0 if they do not. */
    uint64_t doubted_since_ms;
    uint64_t looked_ms;
    /* Whether the others do not receive our packets, and `answered_ms` when that began. */
    bool is_unheard;
    uint64_t answered_ms;
    /* Set by the caller: the node has reached no member since its restart, and one of them runs
     * with another key. A node that has kept running ignores such packets, or one wrong key would
     * take both nodes of a pair out of service. */
    bool is_locked_out;
    uint64_t packet_ms; /* when the latest packet from any member arrived */
    struct heard {
        /* packets: how many had been received in total at the last check. first_ms and last_ms:
         * when the first and the latest packet from a seemingly dead member arrived, or 0. */
        uint64_t packets, first_ms, last_ms;
    } heard; /* packets that arrived while all other members seemed dead */
};

/* Returns why the node is not ready, or READY. `is_doubted` means that others consider this node
 * dead and have not acknowledged its refutation. */
enum unready readiness_judge(struct judgement *, const struct gossip_status *, bool is_doubted,
                             uint64_t now_ms);

struct readiness {
    struct driver *driver; /* NULL before readiness_start */
    struct udp *udp;
    struct ready_sign *sign;
    const struct seeds *seeds;
    uint64_t started_ms;
    bool was_waiting; /* join_failure was written while the node was still waiting */
    const char *cluster;
    char join_failure[JOIN_FAILURE_MAX_BYTES]; /* the explanation that was logged last */
    struct judgement judgement;
    struct diagnosis diagnosis;
    bool is_leaving;
    struct loop_timer timer;
    struct loop_idle idle;
    uint64_t status_ms; /* time of the last report to the service manager */
    uint32_t status_members;
};

void readiness_start(struct readiness *, struct loop *, struct driver *, struct udp *,
                     struct ready_sign *, const struct seeds *, const char *cluster);
/* Marks the node as permanently not ready, because it is leaving. */
void readiness_leave(struct readiness *);
/* Returns true if GET /ready has been requested in the last DRAIN_ASKED_MS, which means that there
 * is probably a load balancer. */
bool readiness_is_asked(const struct readiness *);
/* Tells the service manager that the node has started, or has finished a reload. */
void readiness_say(struct readiness *);
/* Call this before freeing the driver. Does nothing if the struct is still zeroed. */
void readiness_stop(struct readiness *);

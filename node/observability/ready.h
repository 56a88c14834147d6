// SPDX-License-Identifier: Apache-2.0
/* ready.h - GET /ready: whether load balancers may send clients to this node, and if not, why
 *
 * The gossip thread decides this (node/daemon/readiness.h), and the HTTP threads read the result
 * here. */
#pragma once

#include <stdatomic.h>
#include <stdint.h>

#include "node/observability/trouble.h"

enum unready {
    READY = 0,
    UNREADY_STARTING,
    UNREADY_CUT_OFF, /* no packets arrive from other nodes */
    UNREADY_UNHEARD, /* other nodes do not receive our packets */
    UNREADY_BEHIND,  /* catching up after a disconnection */
    UNREADY_LEAVING,
    UNREADY_INCOMPATIBLE, /* all other running nodes are too old to be members */
};

/* The readiness state, shared by all threads. */
struct ready_sign {
    _Atomic enum unready why;
    _Atomic enum trouble trouble; /* may be set even if the node is ready */
    _Atomic uint64_t asked_ms;    /* time of the last GET /ready, or 0 */
};

struct api;

/* Returns why this node is not ready, or READY. */
enum unready ready_why_not(const struct api *);
/* Returns the machine-readable reason, such as "cut-off", or NULL if the node is ready. */
const char *unready_name(enum unready);
/* Returns the reason as a sentence for humans. */
const char *unready_text(enum unready);

// SPDX-License-Identifier: Apache-2.0
/* grade.h - the one rule that decides which peers get traffic
 *
 * Clients get the peers of the best grade that has any. Failing peers are a last resort, because a
 * broken health check must not take down a service that still works. */
#pragma once

#include "gossip/wire/peer_health.h"

enum choice_grade {
    CHOICE_GOOD = 0, /* healthy, or without a check */
    CHOICE_ORPHANED, /* was good, but its home node is gone, so nothing checks it any more */
    CHOICE_PENDING,  /* its check has no result yet */
    CHOICE_FAILING,
    CHOICE_NEVER, /* in maintenance, or another peer has taken its address */
};

/* How long it is trusted after its node is declared dead, so that other nodes have time to take it
 * over. A longer time would send more traffic to services that died with their node. */
#define TAKEOVER_WAIT_MS 500

/* What a node knows about a home node that is gone. */
struct absence {
    int64_t gone_ms;       /* time since it was last known to be alive (GOSSIP_EVENT_HOME) */
    int64_t noticed_ms;    /* time since this node learned that it is gone */
    bool is_restarting;    /* it has left in an orderly way, or has begun a new epoch */
    bool expects_takeover; /* the cluster's nodes take over checks */
};

/* `absence` is NULL unless the record's home node is gone. */
enum choice_grade grade_of(const struct record *, const struct absence *);

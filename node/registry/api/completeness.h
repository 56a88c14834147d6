// SPDX-License-Identifier: Apache-2.0
/* completeness.h - the one rule for what a node may claim while it may lack peers, shared by the
 * HTTP threads and the DNS thread */
#pragma once

#include <stdbool.h>

#include "gossip/core/event.h"
#include "node/cluster/view/mixture.h"
#include "node/registry/api/ready_sign.h"

/* Whether the node has all peers, and if not, why. The first state that applies counts. */
enum completeness {
    COMPLETE = 0,
    INCOMPLETE_STARTING,      /* the registry has not arrived yet */
    INCOMPLETE_OLD_MEMBER,    /* a running node is too old to be a member */
    INCOMPLETE_ISOLATED,      /* contact is lost, and other nodes may be running */
    INCOMPLETE_LONG_ISOLATED, /* the same after the grace period, or if they have all crashed */
    INCOMPLETE_BEHIND,        /* it knows of changes that it lacks, or the process was frozen */
    INCOMPLETE_UNHEARD,       /* the other nodes do not receive its packets */
    INCOMPLETE_NEVER_HEARD,   /* the same, and it has met none of them */
    INCOMPLETE_RECONNECTED,   /* it has not had the time to notice what it has missed */
    INCOMPLETE_RESTARTED,     /* see AWAITS_ANY_MEMBER */
    INCOMPLETE_REJOINING,     /* see AWAITS_OTHER_MEMBERS */
    INCOMPLETE_NO_SEED,       /* see AWAITS_FIRST_SEED */
    INCOMPLETE_SURVIVOR,      /* see AWAITS_LOST_SEED */
};

/* What a response says about the peers that it does not contain. */
enum response_claim {
    CLAIM_WRITE = 1 << 0,      /* a write whose result depends on the whole registry */
    CLAIM_ABSENT = 1 << 1,     /* 404 for a peer, service, member, worker or model */
    CLAIM_NO_NAME = 1 << 2,    /* NXDOMAIN */
    CLAIM_LIST = 1 << 3,       /* a list that replaces the client's own, as for Traefik */
    CLAIM_EMPTY_LIST = 1 << 4, /* such a list without any peer */
    CLAIM_ANY_LIST = 1 << 5,   /* either of them, with allow_isolated=true */
    CLAIM_STALE_LIST = 1 << 6, /* either of them, with Consul's parameter `stale` */
};

/* `why` is the gossip thread's verdict in struct ready_sign. */
enum completeness completeness_of(const struct gossip_status *, enum unready why, bool was_frozen);
bool completeness_allows(enum completeness, enum response_claim);
/* Returns the cause and the next step, or NULL for COMPLETE. */
const char *completeness_text(enum completeness, const struct gossip_status *,
                              char room[OUTDATED_TEXT_BYTES]);

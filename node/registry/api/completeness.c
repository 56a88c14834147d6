// SPDX-License-Identifier: Apache-2.0
/* completeness.c - the one rule for what a node may claim while it may lack peers, shared by the
 * HTTP threads and the DNS thread */
#include "node/registry/api/completeness.h"

enum completeness completeness_of(const struct gossip_status *status, enum unready why,
                                  bool was_frozen)
{
    /* The calling thread's status decides this, because `why` does not follow that thread's view.
     */
    if (!status->synced || status->partial)
        return INCOMPLETE_STARTING;
    if (status->outdated.tag != 0)
        return INCOMPLETE_OLD_MEMBER;
    /* A node that has not reached its cluster has no list of it, whatever else is wrong. */
    if (status->awaits_members == AWAITS_ANY_MEMBER)
        return INCOMPLETE_RESTARTED;
    if (status->awaits_members == AWAITS_FIRST_SEED)
        return INCOMPLETE_NO_SEED;
    if (status->cut_off)
        return status->lookups_fail ? INCOMPLETE_ISOLATED : INCOMPLETE_LONG_ISOLATED;
    if (!status->converged || was_frozen)
        return INCOMPLETE_BEHIND;
    if (why == UNREADY_UNHEARD)
        return status->members == 1 ? INCOMPLETE_NEVER_HEARD : INCOMPLETE_UNHEARD;
    if (why == UNREADY_BEHIND || why == UNREADY_CUT_OFF)
        return INCOMPLETE_RECONNECTED;
    if (status->awaits_members == AWAITS_OTHER_MEMBERS)
        return INCOMPLETE_REJOINING;
    return status->awaits_members == AWAITS_LOST_SEED ? INCOMPLETE_SURVIVOR : COMPLETE;
}

/* A node serves the peers that it has in every state, but denies only what it knows. Clients take
 * 404, NXDOMAIN and a shorter list as final, whereas 503 and SERVFAIL make them keep what they have
 * and try another node. So only a COMPLETE node reports `converged` and `complete`, and makes every
 * claim. That includes a node that is meant to be alone. The others may make just these claims:
 *
 * 1. Writes, once the registry has arrived. Every side of a partition accepts them, and a client
 *    registers again only if its heartbeat gets 404.
 * 2. Any list that the client accepts with allow_isolated=true, unless waiting will bring a better
 *    one: the node is starting, or knows of peers that it lacks.
 * 3. A list that is not empty, if the node has never reached a seed, because a lone node with a
 *    stale seed must keep working. Likewise if only some members are missing after a restart,
 *    because saved copies stand in for their peers.
 * 4. 404 at an isolated node, as soon as a heartbeat gets it too (lookup_fails).
 * 5. Everything, once a restarted node has waited in vain for its members, so that a sole survivor
 *    recovers. If one of them runs with another key, the node is unheard instead (unreached.h).
 * 6. A stale list, if it is one that the node has had. A node that has not reached its cluster
 * since its start has none, and Prometheus accepts stale lists by default.
 *
 * docs/reference/consistency.md states this rule for users. */
bool completeness_allows(enum completeness state, enum response_claim claim)
{
    unsigned allowed = 0;

    switch (state) {
    case INCOMPLETE_OLD_MEMBER:
    case INCOMPLETE_STARTING: allowed = CLAIM_STALE_LIST; break;
    case INCOMPLETE_BEHIND: allowed = CLAIM_WRITE | CLAIM_STALE_LIST; break;
    case INCOMPLETE_ISOLATED:
    case INCOMPLETE_UNHEARD:
    case INCOMPLETE_RECONNECTED: allowed = CLAIM_WRITE | CLAIM_ANY_LIST | CLAIM_STALE_LIST; break;
    case INCOMPLETE_NEVER_HEARD:
    case INCOMPLETE_RESTARTED: allowed = CLAIM_WRITE | CLAIM_ANY_LIST; break;
    case INCOMPLETE_REJOINING:
    case INCOMPLETE_NO_SEED: allowed = CLAIM_WRITE | CLAIM_ANY_LIST | CLAIM_LIST; break;
    case INCOMPLETE_LONG_ISOLATED:
        allowed = CLAIM_WRITE | CLAIM_ANY_LIST | CLAIM_STALE_LIST | CLAIM_ABSENT;
        break;
    case INCOMPLETE_SURVIVOR:
    case COMPLETE: return true;
    }
    return (allowed & claim) != 0;
}

const char *completeness_text(enum completeness state, const struct gossip_status *status,
                              char room[OUTDATED_TEXT_BYTES])
{
    if (status->outdated.tag != 0)
        return mixture_describe_outdated(&status->outdated, true, room);
    switch (state) {
    case INCOMPLETE_STARTING:
        return status->synced ? "the cluster is still restoring its peers; try again"
                              : "this node has not finished its first sync; try again";
    case INCOMPLETE_ISOLATED:
    case INCOMPLETE_LONG_ISOLATED:
        return "this node is cut off from the cluster, so it may lack peers; use another node, or "
               "check its network with `aurora status`";
    case INCOMPLETE_BEHIND:
    case INCOMPLETE_RECONNECTED:
        return "this node has not finished syncing with the cluster; try again, or use another "
               "node";
    case INCOMPLETE_UNHEARD:
    case INCOMPLETE_NEVER_HEARD:
        return "this node's packets are not reaching the other nodes, so it may lack peers; use "
               "another node, or check its keys and firewall with `aurora status`";
    case INCOMPLETE_RESTARTED:
        return "this node has restarted and has not reached its cluster yet, so it may lack peers; "
               "use another node, try again in a minute, or run `aurora status` for the cause";
    case INCOMPLETE_REJOINING:
        return "the cluster has restarted and a node is not back yet, so peers may be missing; try "
               "again in 15 seconds";
    case INCOMPLETE_NO_SEED:
    case INCOMPLETE_SURVIVOR:
        return "this node has not reached any of its seeds, so it may lack peers; run `aurora "
               "status` for the cause, or remove the seeds if it is meant to be alone";
    case INCOMPLETE_OLD_MEMBER:
    case COMPLETE: break;
    }
    return NULL;
}

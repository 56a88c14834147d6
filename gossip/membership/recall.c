// SPDX-License-Identifier: Apache-2.0
/* recall.c - lists the members that stay down after a restart of the whole cluster */
#include "gossip/membership/recall.h"

#include "base/mem.h"
#include "gossip/core/core.h"
#include "gossip/membership/admit.h"
#include "gossip/membership/detector.h"
#include "gossip/membership/join.h"
#include "gossip/membership/members.h"
#include "gossip/membership/rejoin.h"

void recall_free(struct gossip *g)
{
    for (size_t i = 0; g->join->saved_alives != NULL && i < g->join->saved_count; i++)
        blob_release(g->join->saved_alives[i]);
    mem_free(g->join->saved_alives);
    g->join->saved_alives = NULL;
}

/* Lists a saved member that no node knows as unreachable, so that the detector declares it dead.
 * An older protocol version is left out, because it would hold back formats that are in use, or be
 * reported as a running outdated node. */
static void saved_member_recall(struct gossip *g, struct span statement, bool is_forgotten)
{
    struct member *member = NULL;
    struct alive alive;
    (void)statement_read_alive(statement, &alive);
    struct saved_member saved = {node_tag(&alive.id), alive.epoch, alive.addresses[0]};
    if (members_find(g, saved.tag) != NULL)
        return;
    if (!is_forgotten && alive.forget_after_s == 0 && !rejoin_knows_saved(g, &saved) &&
        alive.protocol_version >= g->members->self->life->protocol_version)
        (void)admit_alive(g, statement, &member);
    if (member != NULL)
        detector_on_unproven_death(g, member, (int64_t)g->now.mono_ms);
    else /* the host program stops saving an unknown member when its log is gone */
        event_push(g, (struct gossip_event){
                          .kind = GOSSIP_EVENT_LOG,
                          .log = {.tag = saved.tag, .epoch = saved.epoch, .is_gone = true}});
}

/* After a restart of all nodes, only their disks know of a member that stays down. But if any has
 * kept running, the cluster has forgotten that member on purpose. */
void recall_on_timer(struct gossip *g)
{
    const struct join *join = g->join;
    bool is_same_cluster = false, has_survivor = false;
    struct alive alive;
    if (join->saved_alives == NULL || join_is_recent(g) || rejoin_awaits_peers(g) ||
        policy_are_many_starting(&g->policy, g->now.mono_ms))
        return;
    for (size_t i = 0; i < join->saved_count; i++) {
        (void)statement_read_alive(blob_span(join->saved_alives[i]), &alive);
        const struct member *member = members_find(g, node_tag(&alive.id));
        is_same_cluster |= member != NULL;
        has_survivor |= member != NULL && member->life->epoch == alive.epoch;
    }
    for (size_t i = 0; is_same_cluster && i < join->saved_count; i++)
        saved_member_recall(g, blob_span(join->saved_alives[i]), has_survivor);
    if (is_same_cluster)
        recall_free(g);
}

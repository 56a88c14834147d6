// SPDX-License-Identifier: Apache-2.0
/* usage.c - reports the sizes of the gossip core's queues */
#include "gossip/lease/reissue.h"
#include "gossip/state.h"

/* Counts open probes. Excludes two kinds that are always open: probes of members that are gone, at
 * any of their addresses, and the one that waits for the next scheduled PING. */
static uint32_t count_probes(const struct gossip *g)
{
    uint32_t count = 0;
    for (size_t i = 0; i < PROBES_MAX && g->detector->probes[i] != NULL; i++) {
        const struct probe *probe = g->detector->probes[i];
        const struct member *target = probe->is_used ? members_find(g, probe->target) : NULL;
        bool is_of_gone =
            probe->purpose == PROBE_OLD ||
            (probe->purpose == PROBE_MOVED && target != NULL && !member_is_live(g, target));
        count += probe->is_used && !is_of_gone && probe->purpose != PROBE_ASKER;
    }
    return count;
}

static uint32_t count_wanted(const struct puller *puller)
{
    uint32_t count = 0;
    const struct log *log;
    TAILQ_FOREACH(log, &puller->wanted, wanted.next)
        count++;
    return count;
}

void gossip_queues_now(const struct gossip *g, struct gossip_queues *out)
{
    *out = (struct gossip_queues){
        .packets = (uint32_t)g->outbox->count,
        .events = (uint32_t)g->events.count,
        .hops = (uint32_t)g->spread->hop_count,
        .announcements = (uint32_t)g->puller->pending_count,
        .member_updates = (uint32_t)g->spread->member_update_count,
        .probes = count_probes(g),
        .suspicions =
            (uint32_t)(g->members->counts[MEMBER_SUSPECT] + g->members->counts[MEMBER_UNREACHABLE]),
        .gaps = (uint32_t)g->puller->gap_count,
        .pulls = (uint32_t)g->puller->pull_count + count_wanted(g->puller),
        .reorder_batches = (uint32_t)g->registry->reorder_count,
        .forwards = (uint32_t)g->forwards->count,
        .letters = (uint32_t)letters_count(g),
        .bodies = (uint32_t)stream_waiting(g),
        .replies = (uint32_t)(g->leases->waiting_count - g->leases->waiting_first),
        .reissues = (uint32_t)reissue_count(g),
        .refutations = g->damping->is_held,
        .health = g->health->doubts,
        .is_paced = outbox_is_paced(g),
    };
}

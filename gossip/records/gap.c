// SPDX-License-Identifier: Apache-2.0
/* gap.c - pulls operations that were announced but did not arrive
 *
 * A node that applies a batch announces it to random members. If one of them has not received the
 * batch a few milliseconds later, it pulls the batch from that node. After packet loss in the
 * broadcast tree, this is much faster than waiting for the next comparison of logs. */
#include "gossip/records/gap.h"

#include <assert.h>
#include <stddef.h>

#include "base/mem.h"
#include "gossip/core/core.h"
#include "gossip/membership/link.h"
#include "gossip/membership/members.h"
#include "gossip/records/pull.h"
#include "gossip/records/registry.h"

struct gap {
    struct timer timer; /* TIMER_GAP: pulls `version`, unless it has arrived */
    struct log *log;
    uint64_t version; /* the announced version that we are waiting for */
    /* Value of log->applied when the timer was set. If it has increased since then, batches are
     * still arriving, so we wait longer. */
    uint64_t applied;
    uint64_t from;          /* tag of the member that announced `version` */
    uint64_t later_version; /* latest version announced while we wait for `version` */
    uint64_t later_from;
};

static void gap_wait(struct gossip *g, struct gap *gap)
{
    gap->applied = gap->log->applied;
    timer_set(&g->timers, &gap->timer, TIMER_GAP,
              g->now.mono_ms + link_typical_ms(g, GAP_ANNOUNCED_MS));
}

void gap_announced(struct gossip *g, struct log *log, const struct member *from, uint64_t version)
{
    if (version <= log->applied || log == g->registry->own)
        return;
    struct gap *gap = log->gap;
    if (gap != NULL) {
        if (version > gap->version && version > gap->later_version) {
            gap->later_version = version;
            gap->later_from = from->life->tag;
        }
        return;
    }
    if (g->puller->gap_count >= g->config.gaps_max) {
        drop_count(g, DROP_LIMIT);
        return;
    }
    gap = mem_alloc(sizeof *gap);
    gap->log = log;
    gap->version = version;
    gap->from = from->life->tag;
    log->gap = gap;
    g->puller->gap_count++;
    gap_wait(g, gap);
}

void gap_drop(struct gossip *g, struct log *log)
{
    struct gap *gap = log->gap;
    if (gap == NULL)
        return;
    assert(g->puller->gap_count > 0 && gap->log == log);
    timer_cancel(&g->timers, &gap->timer);
    log->gap = NULL;
    g->puller->gap_count--;
    mem_free(gap);
}

void gap_on_timer(struct gossip *g, struct timer *timer)
{
    struct gap *gap = TIMER_OWNER(timer, struct gap, timer);
    struct log *log = gap->log;
    uint64_t version = gap->version;
    struct member *from = members_find(g, gap->from);
    bool is_later = gap->later_version > log->applied;
    if (log->applied < version && log->applied > gap->applied) {
        gap_wait(g, gap); /* the version is late, but batches are still arriving */
        return;
    }
    if (log->applied >= version && is_later) {
        gap->version = gap->later_version;
        gap->from = gap->later_from;
        gap->later_version = 0;
        gap_wait(g, gap);
        return;
    }
    /* If later versions were announced, pull up to the latest one instead of waiting again. */
    if (is_later) {
        version = gap->later_version;
        from = members_find(g, gap->later_from);
    }
    gap_drop(g, log);
    if (log->applied >= version || from == NULL)
        return;
    g->stats.missing_pulled++;
    pull_gap(g, log, from, version);
}

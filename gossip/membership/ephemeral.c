// SPDX-License-Identifier: Apache-2.0
/* ephemeral.c - forgets members that have asked to be forgotten soon after they stop */
#include "gossip/membership/ephemeral.h"

#include "gossip/core/core.h"
#include "gossip/membership/detector.h"
#include "gossip/membership/members.h"

static bool is_expired(const struct gossip *g, const struct member *member)
{
    struct alive alive;
    return statement_read_alive(blob_span(member->life->statement), &alive) &&
           alive.forget_after_s > 0 &&
           ((int64_t)g->now.mono_ms - member->since_ms) / 1000 >= (int64_t)alive.forget_after_s;
}

void ephemeral_forget_due(struct gossip *g)
{
    /* A node that is cut off cannot tell whether a member has returned. */
    if (g->health->is_cut_off || !members_has_old(g->members))
        return;
    for (size_t i = 0; i < g->members->count; i++) {
        const struct member *member = g->members->ring[i];
        if (member->is_dismissed || (member->state >= MEMBER_DEAD && is_expired(g, member)))
            notice_leave(g,
                         (struct notice){.kind = NOTICE_MEMBER_EXPIRED, .tag = member->life->tag});
    }
}

void ephemeral_on_unlisted(struct gossip *g, const struct member *member)
{
    if (member->state == MEMBER_UNREACHABLE && is_expired(g, member))
        notice_leave(g, (struct notice){.kind = NOTICE_MEMBER_EXPIRED, .tag = member->life->tag});
}

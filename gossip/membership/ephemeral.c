// SPDX-License-Identifier: Apache-2.0
/* ephemeral.c - forgets members that have asked to be forgotten soon after they stop */
#include "gossip/membership/ephemeral.h"

#include "gossip/core/core.h"
#include "gossip/membership/detector.h"
#include "gossip/membership/members.h"

/* Nodes learn of departures in different orders, but should forget the same members. So among those
 * that departed within this time of the first, the lowest tags go first. */
#define DEPARTED_TOGETHER_MS 60000

static bool is_expired(const struct gossip *g, const struct member *member)
{
    struct alive alive;
    return statement_read_alive(blob_span(member->life->statement), &alive) &&
           alive.forget_after_s > 0 &&
           ((int64_t)g->now.mono_ms - member->since_ms) / 1000 >= (int64_t)alive.forget_after_s;
}

static bool is_departed(const struct member *member)
{
    return member->state >= MEMBER_DEAD && !member->is_dismissed;
}

static void ephemeral_make_room(struct gossip *g)
{
    struct members *members = g->members;
    size_t count = members->count - members->dismissed;
    int64_t first_ms = (int64_t)g->now.mono_ms;
    if (count <= g->config.members_max)
        return;
    /* These members are forgotten early and in large numbers, and no ALIVE of theirs may return. */
    forgotten_reserve(&members->forgotten, g->config.members_max);
    for (size_t i = 0; i < members->count; i++)
        if (is_departed(members->ring[i]) && members->ring[i]->since_ms < first_ms)
            first_ms = members->ring[i]->since_ms;
    for (size_t i = 0; i < members->count && count > g->config.members_max; i++) {
        const struct member *member = members->ring[i];
        if (!is_departed(member) || member->since_ms > first_ms + DEPARTED_TOGETHER_MS)
            continue;
        notice_leave(g, (struct notice){.kind = NOTICE_MEMBER_EXPIRED, .tag = member->life->tag});
        count--;
    }
}

void ephemeral_forget_due(struct gossip *g)
{
    /* A node that is cut off cannot tell whether a member has returned. */
    if (g->health->is_cut_off || !members_has_old(g->members))
        return;
    ephemeral_make_room(g);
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

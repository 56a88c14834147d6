// SPDX-License-Identifier: Apache-2.0
/* reconnect.c - reconnecting after a partition: probes members that died recently or do not answer.
 *
 * Clients on both sides wait for the end of a partition, so at first each dead member is probed
 * twice a second. Only the next live member after it on the ring does this, so the cost of a death
 * does not depend on the size of the cluster. */
#include "gossip/membership/reconnect.h"

#include "gossip/core/core.h"
#include "gossip/membership/damping.h"
#include "gossip/membership/detector.h"
#include "gossip/membership/gateway.h"
#include "gossip/membership/members.h"
#include "gossip/membership/path.h"
#include "gossip/membership/probes.h"

/* When an UNREACHABLE member answers, probe this many others, which have probably returned as
 * well. */
#define ASKED_MORE 2
/* When this node has moved to another network, probe this many members at once. The others learn
 * its new address from them (ACK_MOVED) or from its new ALIVE. */
#define ASKED_ON_MOVE 16

void reconnect_probe(struct gossip *g, struct member *member)
{
    member_dossier(member)->probed_ms = g->now.mono_ms;
    probes_begin(g, PROBE_OLD, member);
    path_try_others(g, member);
}

/* Starts with the members that worked last, since they may be the only ones that can be reached
 * from other networks. Includes dead ones, whose probes are far apart after a long time offline. */
void reconnect_on_move(struct gossip *g)
{
    const struct members *members = g->members;
    size_t n = members->count, start = prng_below(&g->prng, (uint32_t)n), left = ASKED_ON_MOVE;
    struct member *known[] = {members_find(g, g->detector->last_relay),
                              members_find(g, g->detector->answered)};
    g->damping->deaths = 0; /* deaths on the previous connection do not show that this one flaps */
    for (size_t i = 0; i < n + 2 && left > 0; i++) {
        struct member *member = i < 2 ? known[i] : members->ring[(start + i) % n];
        if (member == NULL || member == members->self || member->is_dismissed ||
            member_probed_ms(member) == g->now.mono_ms)
            continue;
        reconnect_probe(g, member);
        left--;
    }
}

/* --- Dead members --- */

/* Counts members that died at about the same time. They will probably return together, so each can
 * be probed less often: any answer shows that the partition is over. Stops at the count that gives
 * the longest pause. */
static size_t reconnect_group_size(const struct gossip *g, const struct member *member)
{
    const struct members *members = g->members;
    size_t count = 0, first = members_index(members, member->life->tag);
    uint64_t enough = g->config.old_member_probe_ms / RECONNECT_PROBE_MS * RECONNECT_FEW;
    for (size_t i = 0; i < members->count && count < enough; i++) {
        const struct member *other = members->ring[(first + i) % members->count];
        count += other->state == MEMBER_DEAD &&
                 other->since_ms < member->since_ms + RECONNECT_GROUP_MS &&
                 member->since_ms < other->since_ms + RECONNECT_GROUP_MS;
    }
    return count;
}

/* Returns when the member should be probed next. */
static uint64_t reconnect_due_ms(const struct gossip *g, const struct member *member)
{
    int64_t gone_ms = (int64_t)g->now.mono_ms - member->since_ms;
    uint64_t long_ms = (uint64_t)gone_ms / RECONNECT_BACKOFF_SHARE;
    uint64_t pause_ms = RECONNECT_PROBE_MS * (1 + reconnect_group_size(g, member) / RECONNECT_FEW);
    if (pause_ms > g->config.old_member_probe_ms)
        pause_ms = g->config.old_member_probe_ms;
    return member_probed_ms(member) + (long_ms > pause_ms ? long_ms : pause_ms);
}

/* Finds the next dead member to probe. This node is responsible for all dead members between the
 * previous live member on the ring and itself. */
static struct member *reconnect_next(const struct gossip *g, uint64_t *due_ms)
{
    const struct members *members = g->members;
    size_t n = members->count, self = members_index(members, g->tag);
    struct member *next = NULL;
    for (size_t i = 1; i < n; i++) {
        struct member *member = members->ring[(self + n - i) % n];
        if (member_is_live(g, member))
            break;
        uint64_t at_ms = member->state == MEMBER_DEAD ? reconnect_due_ms(g, member) : UINT64_MAX;
        if (at_ms == UINT64_MAX || (next != NULL && at_ms >= *due_ms))
            continue;
        next = member;
        *due_ms = at_ms;
    }
    return next;
}

static void reconnect_wake_at(struct gossip *g, uint64_t at_ms)
{
    timer_set(&g->timers, &g->detector->reconnect, TIMER_RECONNECT, at_ms);
}

void reconnect_on_timer(struct gossip *g)
{
    uint64_t now_ms = g->now.mono_ms, due_ms = 0;
    struct member *member = reconnect_next(g, &due_ms);
    if (member == NULL)
        return;
    if (due_ms <= now_ms) {
        reconnect_probe(g, member);
        reconnect_next(g, &due_ms);
    }
    reconnect_wake_at(g,
                      due_ms > now_ms + RECONNECT_APART_MS ? due_ms : now_ms + RECONNECT_APART_MS);
}

/* --- Unreachable members --- */

void reconnect_probe_once(struct gossip *g, struct member *member)
{
    uint64_t probed_ms = member_probed_ms(member);
    if (probed_ms == 0 || g->now.mono_ms >= probed_ms + RECONNECT_PROBE_MS)
        reconnect_probe(g, member);
}

/* In a minority partition, no quorum is possible, so all other members become UNREACHABLE. When one
 * of them answers again, probes two more, which have probably returned as well. Regular rounds
 * would take minutes. */
static void reconnect_probe_more(struct gossip *g)
{
    const struct members *members = g->members;
    size_t n = members->count, start = prng_below(&g->prng, (uint32_t)n);
    size_t left = ASKED_MORE;
    if (members->counts[MEMBER_UNREACHABLE] == 0 ||
        g->now.mono_ms < g->detector->unreachable_search_ms)
        return;
    for (size_t i = 0; i < n && left > 0; i++) {
        struct member *member = members->ring[(start + i) % n];
        if (member->state != MEMBER_UNREACHABLE || member_probed_ms(member) == g->now.mono_ms)
            continue;
        reconnect_probe_once(g, member);
        left -= member_probed_ms(member) == g->now.mono_ms;
    }
    if (left > 0) /* all of them have just been probed */
        g->detector->unreachable_search_ms = members_next_search_ms(g);
}

/* Schedules probes after a member's state has changed. When a member dies, this node may have to
 * take over probing the dead members for which that member was responsible. */
void reconnect_on_change(struct gossip *g, const struct member *member)
{
    const struct timer *timer = &g->detector->reconnect;
    uint64_t at_ms = g->now.mono_ms + RECONNECT_PROBE_MS;
    gateway_on_change(g);
    if (member->state == MEMBER_ALIVE)
        reconnect_probe_more(g);
    else if (member->state == MEMBER_DEAD && (!timer_is_set(timer) || timer->at_ms > at_ms))
        reconnect_wake_at(g, g->now.mono_ms + 1 + prng_below(&g->prng, RECONNECT_PROBE_MS));
}

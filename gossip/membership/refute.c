// SPDX-License-Identifier: Apache-2.0
/* refute.c - refutes accusations and reports of our own death, immediately or as soon as others can
 * receive our packets. */
#include "gossip/membership/refute.h"

#include <assert.h>

#include "gossip/core/core.h"
#include "gossip/membership/compare.h"
#include "gossip/membership/damping.h"
#include "gossip/membership/detector.h"
#include "gossip/membership/join.h"
#include "gossip/membership/members.h"
#include "gossip/membership/outbox.h"
#include "gossip/membership/own.h"
#include "gossip/membership/probes.h"
#include "gossip/membership/suspicion.h"

/* If the address in our ALIVE refuses packets, send our refutation directly to this many
 * members. */
#define ADDRESS_RECEIVERS_MAX 64

static bool is_doubted_by_others(const struct gossip *g, const struct member *member)
{
    const struct suspicion *suspicion = member_suspicion(member);
    if (!member_is_doubted(member))
        return false;
    uint64_t max_ms = detector_terms(g).max_ms;
    for (size_t i = 0; suspicion != NULL && i < suspicion->count; i++)
        if (suspicion->held[i].accuser != g->tag &&
            suspicion->held[i].heard_ms + max_ms >= g->now.mono_ms)
            return true;
    return false;
}

/* Returns true if a third of the members are dead or accused by others, as in a partition. Then the
 * fault is probably not ours, and this node should refute immediately: if it stayed silent now,
 * others might have trouble finding it again. */
static bool are_many_members_down(const struct gossip *g)
{
    int64_t recent_ms = (int64_t)g->now.mono_ms - DEATHS_REMEMBERED_MS;
    size_t all = members_n(g->members);
    if (3 * g->members->counts[MEMBER_ALIVE] > 2 * (all + g->members->counts[MEMBER_DEAD]))
        return false;
    size_t ill = 0;
    for (size_t i = 0; i < g->members->count; i++) {
        const struct member *member = g->members->ring[i];
        bool is_dead = member->state == MEMBER_DEAD && member->since_ms > recent_ms;
        all += is_dead;
        ill += is_dead || is_doubted_by_others(g, member);
    }
    return 3 * ill >= all;
}

/* Returns true for a few seconds after the end of a partition. This is needed because members
 * return one by one, so are_many_members_down() soon returns false. */
static bool has_just_healed(const struct gossip *g)
{
    const struct damping *damping = g->damping;
    return damping->healed_ms != 0 && g->now.mono_ms < damping->healed_ms + PARTITION_HEALED_MS;
}

static bool is_trouble_shared(const struct gossip *g)
{
    return has_just_healed(g) || are_many_members_down(g);
}

void refute_on_return(struct gossip *g)
{
    if (has_just_healed(g) || g->now.mono_ms < g->detector->partition_search_ms)
        return;
    g->detector->partition_search_ms = members_next_search_ms(g);
    if (!are_many_members_down(g))
        return;
    g->damping->healed_ms = g->now.mono_ms;
    join_settle_again(g);
}

/* Returns true if this PING is too recent to count as lost. After a pause, a node sends new PINGs
 * before it has read the answers that arrived during the pause. */
static bool refute_awaits(const struct gossip *g, const struct damping_ping *ping)
{
    const struct probe *probe = probes_find(g, ping->random);
    return probe != NULL && probe->phase == PHASE_DIRECT && probe_may_accuse(probe);
}

static bool was_heard_lately(const struct gossip *g)
{
    const struct damping *damping = g->damping;
    if (damping_shares_losses(damping, detector_terms(g).quorum))
        return true;
    uint32_t heard = 0;
    for (uint32_t i = 1; heard < 2 && i <= damping->ping_count; i++) {
        uint32_t index = (damping->ping_next + DAMPING_PINGS_KEPT - i) % DAMPING_PINGS_KEPT;
        const struct damping_ping *ping = &damping->pings[index];
        if (ping->steps > 0)
            heard++;
        else if (!refute_awaits(g, ping))
            return false;
    }
    return true;
}

/* Sends PINGs to up to `count` different members and returns their number. If no other member is
 * live, tries a dead one. */
static size_t refute_ask(struct gossip *g, uint32_t count)
{
    struct member *targets[DAMPING_PINGS_MAX];
    assert(count <= DAMPING_PINGS_MAX);
    size_t found = members_pick(g, targets, count, 0);
    if (found == 0 && g->members->count > 1) {
        size_t any = prng_below(&g->prng, (uint32_t)g->members->count);
        if (g->members->ring[any] == g->members->self)
            any = (any + 1) % g->members->count;
        targets[found++] = g->members->ring[any];
    }
    for (size_t i = 0; i < found; i++) {
        struct probe *probe = probes_begin(g, PROBE_REFUTE, targets[i]);
        /* Keep the probe open for longer than the longest round of PINGs, because late answers also
         * count. */
        if (probe != NULL)
            probes_step_at(g, probe, g->now.mono_ms + (DAMPING_ROUND_MS << DAMPING_DOUBLINGS));
    }
    return found;
}

/* Tests whether one particular member reliably receives our packets. Picks the member that last
 * answered us, or the one that sent us the last packet. */
static void fallback_ping(struct gossip *g)
{
    struct fallback *fallback = &g->damping->fallback;
    const struct detector *d = g->detector;
    if (fallback_must_change(fallback, d->answered_ms))
        *fallback =
            (struct fallback){.member = d->answered != fallback->member ? d->answered : d->heard,
                              .chosen_ms = g->now.mono_ms};
    struct member *member = members_find(g, fallback->member);
    struct probe *probe = NULL;
    if (member != NULL && member != g->members->self)
        probe = probes_begin(g, PROBE_FALLBACK, member);
    if (probe == NULL)
        return;
    probe->origin_random = fallback_ask(fallback);
    probes_step_at(g, probe, g->now.mono_ms + 2ull * g->config.probe_timeout_max_ms);
}

/* Asks the member that still receives our packets to broadcast our new ALIVE. Sends two packets,
 * because one may get lost. */
static void fallback_refute(struct gossip *g)
{
    uint8_t bytes[WIRE_NEWS_BYTES];
    uint64_t to = g->damping->fallback.member;
    struct member *member = members_find(g, to);
    if (member == NULL || !fallback_works(&g->damping->fallback, g->now.mono_ms))
        return;
    struct wire_message news = wire_news_of(blob_span(g->members->self->life->statement), bytes);
    struct wire_message message = {.type = WIRE_SPREAD_NEWS,
                                   .spread = {.token = prng_next(&g->prng),
                                              .arc_low = to,
                                              .arc_high = to,
                                              .statements = news.news.statements}};
    outbox_send(g, member, PRIORITY_PROBE, &message);
    outbox_send(g, member, PRIORITY_MEMBERSHIP, &message);
}

/* Signs our ALIVE with the next incarnation. Also sends it directly to each accuser, because we may
 * consider the accusers dead, and broadcasts do not reach dead members. */
static void refute_now(struct gossip *g)
{
    uint64_t accusers[ACCUSATIONS_MAX];
    size_t count = g->damping->accuser_count;
    memcpy(accusers, g->damping->accusers, sizeof accusers);
    own_refute(g, 0);
    fallback_refute(g);
    for (size_t i = 0; i < count; i++) {
        struct member *accuser = members_find(g, accusers[i]);
        member_dossier(g->members->self)->told_ms = 0;
        if (accuser != NULL)
            compare_tell(g, accuser, g->members->self);
    }
}

static void refute_step(struct gossip *g, struct damping_step step)
{
    if (step.must_refute)
        refute_now(g);
    size_t asked = step.asks > 0 ? refute_ask(g, step.asks) : 0;
    if (step.wake_ms > 0)
        fallback_ping(g);
    /* If there were fewer live members to PING than planned, continue sooner, in proportion. */
    if (asked > 0)
        step.wake_ms = step.wake_ms * asked / step.asks;
    if (step.wake_ms > 0)
        timer_set(&g->timers, &g->damping->timer, TIMER_REFUTE, g->now.mono_ms + step.wake_ms);
}

void refute_on_timer(struct gossip *g)
{
    struct damping *damping = g->damping;
    bool was_dead = damping->is_declared_dead;
    if (g->is_leaving)
        return;
    struct suspicion_terms terms = detector_terms(g);
    /* If one accuser is enough, as in a cluster of two, the accuser may be the one that flaps. */
    if (terms.quorum == 1)
        damping->deaths = 0;
    struct damping_step step =
        damping_next(damping, terms.quorum, terms.min_ms, is_trouble_shared(g), g->now.mono_ms);
    if (damping->is_declared_dead != was_dead)
        event_status_soon(g);
    refute_step(g, step);
}

static bool may_refute(const struct gossip *g)
{
    /* In a mass start, answers to our PINGs are late because of the load, and not lost. */
    if (!g->policy.variant->is_adaptive || g->is_leaving || g->policy.load->ignores_silence)
        return true;
    return !g->damping->is_held && (was_heard_lately(g) || is_trouble_shared(g) ||
                                    fallback_works(&g->damping->fallback, g->now.mono_ms));
}

/* Sends our new ALIVE directly to random members, so that they learn from which address our packets
 * come now. Most members receive a broadcast from others, so they would not see this address. Even
 * in a large cluster, these few members are enough for the others to find us. */
static void refute_tell_address(struct gossip *g)
{
    uint8_t bytes[WIRE_NEWS_BYTES];
    struct member *receivers[ADDRESS_RECEIVERS_MAX];
    struct wire_message news = wire_news_of(blob_span(g->members->self->life->statement), bytes);
    size_t count = members_pick(g, receivers, ADDRESS_RECEIVERS_MAX, 0);
    for (size_t i = 0; i < count; i++)
        outbox_send(g, receivers[i], PRIORITY_MEMBERSHIP, &news);
}

/* If we are accused because our address refuses packets, refute immediately: our outgoing packets
 * may still get through, and after such accusations a member is soon declared dead. */
bool refute_accuser(struct gossip *g, uint64_t accuser, bool is_refused)
{
    if (may_refute(g) || (is_refused && !g->damping->is_declared_dead)) {
        own_refute(g, 0);
        fallback_refute(g);
        if (is_refused)
            refute_tell_address(g);
        return true;
    }
    refute_step(g,
                damping_on_accuser(g->damping, accuser, detector_terms(g).quorum, g->now.mono_ms));
    return false;
}

void refute_death(struct gossip *g)
{
    if (g->damping->is_declared_dead || may_refute(g))
        return;
    refute_step(g, damping_hold(g->damping, g->now.mono_ms));
    damping_on_death(g->damping, g->now.mono_ms);
    event_status_soon(g);
}

bool refute_is_declared_dead(const struct gossip *g)
{
    return g->damping->is_declared_dead;
}

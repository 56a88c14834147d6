// SPDX-License-Identifier: Apache-2.0
/* detector.c - the failure detector: handles answers, failed probes, and being cut off from all
 * other members. */
#include "gossip/membership/detector.h"

#include "gossip/core/core.h"
#include "gossip/membership/accusation.h"
#include "gossip/membership/compare.h"
#include "gossip/membership/damping.h"
#include "gossip/membership/join.h"
#include "gossip/membership/members.h"
#include "gossip/membership/outbox.h"
#include "gossip/membership/path.h"
#include "gossip/membership/ping_request.h"
#include "gossip/membership/probes.h"
#include "gossip/membership/reconnect.h"
#include "gossip/membership/refusal.h"
#include "gossip/membership/relay.h"
#include "gossip/membership/schedule.h"
#include "gossip/membership/suspicion.h"

void detector_init(struct gossip *g)
{
    struct detector *d = g->detector;
    uint64_t now_ms = g->now.mono_ms;
    d->health = (struct health){.rules = g->rules, .config = &g->config, .heard_ms = now_ms};
    d->round = 1;
    timer_set(&g->timers, &d->period, TIMER_PROBE_PERIOD, now_ms + schedule_first_ms(g));
    timer_set(&g->timers, &d->old_members, TIMER_OLD_MEMBERS,
              now_ms + 1 + prng_below(&g->prng, g->config.old_member_probe_ms));
    timer_set(&g->timers, &d->cut_off_timer, TIMER_CUT_OFF, now_ms + health_silence_ms(&d->health));
}

void detector_on_period(struct gossip *g)
{
    struct detector *d = g->detector;
    /* health_on_start() does this sooner, unless the last members that we learned of are old. */
    if (g->members->count >= MASS_START_MEMBERS)
        d->health.offered_until_ms = 0;
    health_on_time(&d->health, g->now.mono_ms);
    timer_set(&g->timers, &d->period, TIMER_PROBE_PERIOD, g->now.mono_ms + schedule_pause_ms(g));
    uint64_t silence_ms = d->health.heard_ms + health_silence_ms(&d->health);
    if (!d->health.is_cut_off && silence_ms > d->cut_off_timer.at_ms)
        timer_set(&g->timers, &d->cut_off_timer, TIMER_CUT_OFF, silence_ms);
    struct member *target = schedule_next(g);
    if (target != NULL)
        probes_begin(g, PROBE_ROUND, target);
    schedule_expect(g);
}

/* --- Failed probes --- */

/* Handles a failed probe. It proves nothing if the target has restarted in the meantime, or if this
 * node has not received a packet from anybody. In the latter case, our local health does not change
 * either, because longer timeouts would only delay the discovery that we are cut off.
 *
 * Lifeguard lowers local health with each failed probe, and more if NACKs are missing. We lower it
 * only if no relay answered either: a NACK shows that our packets get through, so the target is at
 * fault. Otherwise, if half of the members died together, the others would blame themselves and
 * take minutes to notice. Failed probes of a member that is already UNREACHABLE do not count,
 * because a node without relays may have such members for a day. */
static void detector_on_failure(struct gossip *g, const struct probe *probe)
{
    struct member *target = members_find(g, probe->target);
    if (target == NULL || member_class_of(target->state) != CLASS_ALIVE)
        return;
    g->stats.probes_failed++;
    if (life_compare(probe->epoch, probe->incarnation, target->life) != 0)
        return;
    /* The target may have forgotten us, and nodes ignore packets from unknown senders. So add our
     * ALIVE to the next packets. */
    target->knows_our_life = false;
    if (!health_may_accuse(&g->detector->health, members_n(g->members), probe->began_ms,
                           g->now.mono_ms))
        return;
    /* Nobody knows us yet, so nobody would accept our accusation. And the few members that we know,
     * such as the seed, may be busy with other joining nodes. */
    if (g->join->phase == JOIN_MEMBERS && !g->join->is_joined)
        return;
    /* The seed is the first to be overloaded, before we have met enough members to know why. */
    if (probe->target == g->join->seed && join_is_recent(g) &&
        health_expects_mass_start(&g->detector->health, g->now.mono_ms))
        return;
    if (!g->rules->has_evidence || (probe->nacks == 0 && target->state != MEMBER_UNREACHABLE))
        health_worsen(&g->detector->health, probe->nacks < probe->asked ? 2 : 1);
    accusation_make(g, target);
}

/* If the target is still silent after others were asked to probe it, also looks for a relay. */
void detector_on_step(struct gossip *g, struct probe *probe)
{
    if (probe->purpose == PROBE_ASKER) {
        schedule_on_late(g, probe);
        return;
    }
    if (!refusal_must_ask(g, probe)) {
        probes_end(g, probe);
        return;
    }
    bool has_asked_others = probe->phase == PHASE_INDIRECT;
    uint8_t pings = probe->pings_more;
    if (!probes_step(g, probe)) {
        struct member *target = members_find(g, probe->target);
        if (has_asked_others && probe->is_used && probe->pings_more != pings && target != NULL)
            relay_search(g, target);
        return;
    }
    struct probe failed = *probe;
    probes_end(g, probe);
    detector_on_failure(g, &failed);
}

/* --- PINGs --- */

/* Compares the digests in a PING or ACK with ours. A digest of 0 means that the packet has none. */
static void detector_compare(struct gossip *g, struct member *from,
                             const struct wire_message *message)
{
    if (message->probe.members_digest == 0)
        return;
    bool is_equal = message->probe.members_digest == g->members->digest;
    health_on_digest(&g->detector->health, is_equal, g->now.mono_ms);
    join_on_digest(g, is_equal);
    if (!is_equal)
        compare_with(g, from);
    notice_leave(g, (struct notice){.kind = NOTICE_DIGEST,
                                    .tag = from->life->tag,
                                    .number = message->probe.records_digest});
}

/* If we consider this member dead or gone, informs it. It then signs a newer ALIVE, without which
 * we would never consider it alive again. */
static void detector_tell_if_old(struct gossip *g, struct member *member)
{
    if (member_class_of(member->state) != CLASS_ALIVE)
        compare_tell(g, member, member);
}

/* Sends the ACK to the address that the PING came from, even if it is not the one that we usually
 * use for this member. */
void detector_acknowledge(struct gossip *g, struct member *from, const struct addr *addr,
                          const struct wire_message *ping)
{
    struct wire_message ack = probes_message(g, WIRE_ACK, ping->probe.random);
    outbox_send_to(g, addr, from->life->tag, PRIORITY_PROBE, &ack);
}

/* Handles a small PING from an address that is new for this member. Our answer would be larger than
 * the PING, so it is sent there only if we are probing that address ourselves, for example because
 * NATs have changed both nodes' addresses. Otherwise it goes to the known address, within the limit
 * for unanswered bytes. */
static void detector_on_question_elsewhere(struct gossip *g, struct member *from,
                                           const struct addr *addr,
                                           const struct wire_message *message)
{
    const struct link *link = link_of(g, from);
    if (probes_open_at(g, PROBE_MOVED, from, addr))
        detector_acknowledge(g, from, addr, message);
    else if (link->addr.family != ADDR_NONE && link_may_send_more(link))
        detector_acknowledge(g, from, &link->addr, message);
    else
        drop_count(g, DROP_UNSOLICITED);
}

/* Handles a PING from an address that is new for this member. Answers with a single packet that is
 * no larger than the PING: our own PING, to verify the address, or the ACK if we have already sent
 * one. Omits the digests, because our packet header may be longer than the sender's. */
static void detector_on_ping_elsewhere(struct gossip *g, struct member *from,
                                       const struct addr *addr, const struct wire_message *message)
{
    struct wire_message ack = {.type = WIRE_ACK, .probe = {.random = message->probe.random}};
    bool is_large =
        message->probe.random > UINT32_MAX && message->probe.members_digest > UINT32_MAX;
    if (g->relay.family != ADDR_NONE) {
        outbox_send_to(g, addr, from->life->tag, PRIORITY_PROBE, &ack);
        /* Our own PING in return has no digests, and must not be answered with another one.
         * Otherwise the two nodes would continue forever. */
        if (message->probe.members_digest != 0)
            path_on_relayed_ping(g, from, addr);
    } else if (!is_large)
        detector_on_question_elsewhere(g, from, addr, message);
    else if (!probes_path(g, from, addr))
        outbox_send_to(g, addr, from->life->tag, PRIORITY_PROBE, &ack);
}

void detector_on_ping(struct gossip *g, struct member *from, const struct addr *addr,
                      const struct wire_message *message)
{
    join_on_partner_ping(g, from);
    schedule_on_ping(g, from);
    if (!path_is_known(from, addr)) {
        detector_on_ping_elsewhere(g, from, addr, message);
        return;
    }
    from->is_replaced = false;
    detector_acknowledge(g, from, addr, message);
    if (from->state == MEMBER_UNREACHABLE)
        reconnect_probe_once(g, from);
    detector_tell_if_old(g, from);
    detector_compare(g, from, message);
}

/* --- ACKs and NACKs --- */

static void detector_on_rtt(struct gossip *g, struct member *member, const struct probe *probe,
                            uint64_t random)
{
    struct link *link = link_of(g, member);
    uint64_t sent_ms;
    if (!probe_sent_ms(probe, random, &sent_ms))
        return;
    /* Times are in whole milliseconds, so add half a millisecond, the average error. */
    uint32_t rtt_us = (uint32_t)(g->now.mono_ms - sent_ms) * 1000 + 500;
    link_rtt_sample(link, rtt_us);
    link_answered(g, rtt_us);
    uint32_t reported_us = link->reported_rtt_us;
    if (link->rtt_us > 2 * reported_us || link->rtt_us < reported_us / 2)
        member_report(g, member);
}

/* Handles an answer from the probed member itself. It echoes the number in our PING, which proves
 * that the PING arrived at the address to which we sent it. */
static void detector_on_direct_answer(struct gossip *g, struct member *member,
                                      const struct probe *probe, uint64_t random)
{
    struct link *link = link_of(g, member);
    member->knows_our_life = true;
    member->is_replaced = false;
    link->hop_asked_ms = 0;
    path_on_answer(g, member, probe);
    path_try_local(g, member);
    join_on_answer(g, member);
    if (link->is_relayed)
        relay_remember(g, &link->addr);
    link->answered_ms = g->now.mono_ms;
    detector_on_rtt(g, member, probe, random);
    member_answered(g, member);
    detector_tell_if_old(g, member);
}

/* Counts a relay's answer, which shows that our own packets get through. */
static void detector_on_relay(struct probe *probe)
{
    if (probe->nacks < probe->asked)
        probe->nacks++;
}

/* Handles a relay's report that the target has another address. Sends a single PING there, and only
 * if we had asked this relay, to limit the traffic that a malicious relay can direct at other
 * hosts. */
static void detector_on_moved(struct gossip *g, struct member *target,
                              const struct wire_message *message)
{
    struct addr moved;
    if (target != NULL && message->type == WIRE_ACK_MOVED &&
        wire_address_read(message->probe.address, &moved) &&
        !addr_equal(&moved, &link_of(g, target)->addr))
        probes_at(g, PROBE_MOVED, target, &moved);
}

/* Records that this member has answered us, and so receives our packets (fallback.h). */
static void detector_on_any_answer(struct gossip *g, const struct member *member)
{
    g->detector->answered = member->life->tag;
    g->detector->answered_ms = g->now.mono_ms;
}

/* Handles an ACK, which echoes the number of our PING. The number identifies the probe, and proves
 * which address the PING has reached. The ACK's source address proves nothing, because it can be
 * forged. */
void detector_on_ack(struct gossip *g, struct member *from, const struct wire_message *message,
                     uint32_t steps)
{
    if (mtu_on_answer(g, from, message->probe.random))
        return;
    struct probe *probe = probes_find(g, message->probe.random);
    bool is_direct = probe != NULL && from->life->tag == probe->target;
    if (probe == NULL || (!is_direct && probe->phase != PHASE_INDIRECT)) {
        drop_count(g, DROP_UNSOLICITED);
        return;
    }
    struct member *target = members_find(g, probe->target);
    detector_on_any_answer(g, from);
    if (!is_direct) {
        detector_on_moved(g, target, message);
        if (target != NULL)
            relay_try(g, target, from);
    }
    struct probe answered = *probe;
    if (!is_direct && probe_may_accuse(probe))
        probes_await_own_answer(g, probe);
    else
        probes_end(g, probe);
    g->stats.probes_answered += probe_may_accuse(&answered);
    if (is_direct)
        detector_on_direct_answer(g, from, &answered, message->probe.random);
    if (probe_is_trial(&answered) && is_direct)
        damping_on_answer(g->damping, answered.random, steps, g->now.mono_ms);
    const struct suspicion *s = member_suspicion(from);
    /* A member that answers at a new address is accused by others that probe its old one. Tell it,
     * so that it can refute the accusation. */
    if (is_direct && probe_is_elsewhere(&answered) && s != NULL && s->count > 0)
        accusation_tell_subject(g, from, s->held[0].blob);
    if (answered.purpose == PROBE_FALLBACK && answered.target == g->damping->fallback.member)
        fallback_on_answer(&g->damping->fallback, answered.origin_random,
                           g->damping->is_declared_dead, g->now.mono_ms);
    if (answered.purpose == PROBE_REQUESTED)
        ping_request_answer(g, &answered);
    else if (probe_may_accuse(&answered) || answered.purpose == PROBE_OLD)
        health_improve(&g->detector->health);
    if (target != NULL)
        accusation_on_answer(g, target);
    detector_compare(g, from, message);
}

void detector_on_nack(struct gossip *g, struct member *from, const struct wire_message *message)
{
    struct probe *probe = probes_find(g, message->nack.random);
    if (probe == NULL || probe->phase != PHASE_INDIRECT || from->life->tag == probe->target) {
        drop_count(g, DROP_UNSOLICITED);
        return;
    }
    g->stats.nacks_in++;
    detector_on_any_answer(g, from);
    detector_on_relay(probe);
}

/* --- Being cut off --- */

/* Sets whether this node considers itself cut off from all others. */
static void detector_cut_off(struct gossip *g, bool is_cut_off)
{
    struct health *health = &g->detector->health;
    health->is_cut_off = is_cut_off;
    if (is_cut_off) {
        health->cut_off_since_ms = g->now.mono_ms;
    } else {
        health->silence_ended_ms = g->now.mono_ms;
        accusation_freeze(g, g->now.mono_ms - health->cut_off_since_ms + CUT_OFF_AFTERMATH_MS);
    }
    notice_leave(g, (struct notice){.kind = NOTICE_CUT_OFF});
    event_status_soon(g);
}

/* Called for every packet, so it only stores the time. The cut-off timer checks that time when it
 * fires. */
void detector_on_packet(struct gossip *g, struct member *from)
{
    if (from != NULL) {
        if (g->relay.family == ADDR_NONE)
            g->detector->heard = from->life->tag;
        link_of(g, from)->heard_ms = g->now.mono_ms;
    }
    g->detector->health.heard_ms = g->now.mono_ms;
    if (g->detector->health.is_cut_off)
        detector_cut_off(g, false);
}

void detector_on_cut_off_timer(struct gossip *g)
{
    struct health *health = &g->detector->health;
    bool has_third_member = health_has_third_member(members_n(g->members));
    uint64_t now_ms = g->now.mono_ms;
    if (!g->rules->has_evidence)
        return;
    if (health->is_cut_off && !has_third_member)
        detector_cut_off(g, false); /* there are no other members to hear from */
    uint64_t later_ms = now_ms + health_silence_ms(health);
    uint64_t due_ms = health->heard_ms + health_silence_ms(health);
    if (health->is_cut_off || !has_third_member)
        due_ms = later_ms;
    else if (due_ms <= now_ms)
        detector_cut_off(g, true);
    timer_set(&g->timers, &g->detector->cut_off_timer, TIMER_CUT_OFF,
              due_ms > now_ms ? due_ms : later_ms);
}

/* Extends all timers that measure silence. Packets that arrived while our event loop was blocked
 * are still unread, so the other members were not really silent. */
void detector_on_stall(struct gossip *g, uint64_t ms)
{
    struct detector *d = g->detector;
    uint64_t heard_ms = d->health.heard_ms + ms;
    if (!g->rules->has_evidence)
        return;
    d->health.heard_ms = heard_ms < g->now.mono_ms ? heard_ms : g->now.mono_ms;
    for (size_t i = 0; i < PROBES_MAX && d->probes[i] != NULL; i++) {
        struct probe *probe = d->probes[i];
        if (!probe->is_used || !timer_is_set(&probe->timer))
            continue;
        probe->began_ms += ms;
        probe->pinged_ms += ms;
        probes_step_at(g, probe, probe->timer.at_ms + ms);
    }
    accusation_freeze(g, ms);
}

// SPDX-License-Identifier: Apache-2.0
/* detector.c - the failure detector: the states of a member, and every transition between them
 *
 * This is SWIM's suspicion mechanism (Das, Gupta and Motivala 2002, section 4.2) with Lifeguard's
 * extensions (Dadgar, Phillips and Currey 2017). Aurora adds that a suspicion is a signed
 * accusation, and that a death needs a quorum of accusers. A suspect without one is UNREACHABLE.
 *
 * The file follows a failure from the probe to the death. ARCHITECTURE.md has the diagram. */
#include "gossip/membership/detector.h"

#include <assert.h>

#include "base/mem.h"
#include "gossip/core/core.h"
#include "gossip/core/signing.h"
#include "gossip/membership/compare.h"
#include "gossip/membership/join.h"
#include "gossip/membership/members.h"
#include "gossip/membership/outbox.h"
#include "gossip/membership/probes.h"
#include "gossip/membership/relay.h"
#include "gossip/membership/rounds.h"
#include "gossip/membership/schedule.h"
#include "gossip/membership/suspicion.h"

/* How often to recheck an expired suspicion while this node is isolated. */
#define ISOLATED_RECHECK_MS 500
/* How often to recheck an expired suspicion while a refutation may still arrive. */
#define REFUTATION_RECHECK_MS 200
/* How many members a joining node probes at once if their deaths are reported without proof. It
 * probes the rest in its regular rounds. */
#define UNPROVEN_PROBES_MAX 16
#define LOG2_OF_10          217706u /* in the format of suspicion_log2() */

/* --- States and transitions --- */

enum transition {
    ON_ACCUSATION,
    ON_ACK,
    ON_REFUTATION,
    ON_TIMEOUT_WITH_QUORUM,
    ON_TIMEOUT_WITHOUT_QUORUM,
    ON_REPORT_TO_REFUTE,
    ON_REPORT_PROVEN,
    ON_REPORT_UNPROVEN,
    ON_LEAVE,
};

enum {
    IS_ALIVE = 1 << MEMBER_ALIVE,
    IS_SUSPECT = 1 << MEMBER_SUSPECT,
    IS_UNREACHABLE = 1 << MEMBER_UNREACHABLE,
    IS_DEAD = 1 << MEMBER_DEAD,
    IS_LEFT = 1 << MEMBER_LEFT,
};

static const struct {
    unsigned from;
    enum member_state to;
} transitions[] = {
    [ON_ACCUSATION] = {IS_ALIVE, MEMBER_SUSPECT},
    [ON_ACK] = {IS_SUSPECT | IS_UNREACHABLE, MEMBER_ALIVE},
    [ON_REFUTATION] = {IS_SUSPECT | IS_UNREACHABLE | IS_DEAD | IS_LEFT, MEMBER_ALIVE},
    [ON_TIMEOUT_WITH_QUORUM] = {IS_SUSPECT | IS_UNREACHABLE, MEMBER_DEAD},
    [ON_TIMEOUT_WITHOUT_QUORUM] = {IS_SUSPECT, MEMBER_UNREACHABLE},
    [ON_REPORT_TO_REFUTE] = {IS_ALIVE | IS_SUSPECT, MEMBER_SUSPECT},
    [ON_REPORT_PROVEN] = {IS_ALIVE | IS_SUSPECT | IS_UNREACHABLE, MEMBER_DEAD},
    [ON_REPORT_UNPROVEN] = {IS_ALIVE | IS_SUSPECT, MEMBER_UNREACHABLE},
    [ON_LEAVE] = {IS_ALIVE | IS_SUSPECT | IS_UNREACHABLE | IS_DEAD, MEMBER_LEFT},
};

/* The only place where a member's state changes. */
static void detector_transition(struct gossip *g, struct member *member, enum transition on,
                                int64_t since_ms)
{
    assert(transitions[on].from & 1u << member->state);
    member_set_state(g, member, transitions[on].to, since_ms);
}

/* --- The quorum and the suspicion timeout --- */

static size_t quorum_of(size_t members)
{
    size_t half = members > 1 ? (members + 1) / 2 : 1;
    return half < QUORUM_MAX ? half : QUORUM_MAX;
}

struct suspicion_terms detector_terms(const struct gossip *g)
{
    const struct detector_variant *variant = g->policy.variant;
    size_t members = members_n(g->members);
    uint64_t interval_ms = g->config.probe_interval_ms, slowness = health_slowness(g->health);
    uint64_t log10_ms = interval_ms * suspicion_log2(members > 1 ? members : 1) / LOG2_OF_10;
    struct suspicion_terms terms = {.quorum = 1, .confirmations = LIFEGUARD_CONFIRMATIONS};
    if (variant->has_quorum) {
        uint64_t least_ms = g->config.suspicion_min_ms;
        terms.quorum = quorum_of(members);
        terms.confirmations = terms.quorum - 1;
        terms.min_ms = (log10_ms > least_ms ? log10_ms : least_ms) * slowness;
        terms.max_ms = g->config.suspicion_max_factor * terms.min_ms;
    } else {
        uint64_t alpha_ms = variant->alpha * log10_ms;
        terms.min_ms = alpha_ms > interval_ms ? alpha_ms : interval_ms;
        terms.max_ms = variant->beta * terms.min_ms;
    }
    /* Add two round trips, because accusation and refutation each travel through another member. */
    terms.refused_ms =
        REFUSED_OBJECT_MS * slowness + UINT64_C(2) * g->members->typical.rtt_us / 1000;
    return terms;
}

/* Lifeguard's timeout (section IV-B) falls from max_ms to min_ms as more members confirm the first
 * accusation. It ends sooner after a quorum of refusals, which are better evidence than silence. */
uint64_t detector_timeout_ms(const struct suspicion *s, const struct suspicion_terms *terms,
                             size_t accusers)
{
    size_t confirmations = accusers > 0 ? accusers - 1 : 0;
    uint64_t timeout_ms = terms->min_ms;
    if (!s->is_hearsay && confirmations < terms->confirmations)
        timeout_ms = terms->max_ms - (terms->max_ms - terms->min_ms) *
                                         suspicion_log2(confirmations + 1) /
                                         suspicion_log2(terms->confirmations + 1);
    uint64_t refused_ms = suspicion_elapsed_ms(s, s->refused_ms + terms->refused_ms);
    return s->refused_ms != 0 && refused_ms < timeout_ms ? refused_ms : timeout_ms;
}

static bool accuser_counts(const struct gossip *g, const struct suspicion *s,
                           const struct accusation_held *held, uint64_t max_ms)
{
    if (held->heard_ms + max_ms < g->now.mono_ms)
        return false;
    if (s->has_proof || held->accuser == g->tag)
        return true;
    const struct member *accuser = members_find(g, held->accuser);
    return accuser != NULL && member_class_of(accuser->state) == CLASS_ALIVE;
}

/* Counts the accusers in `s` that count towards a quorum, except those that are also in `except`.
 * Both may be NULL. */
static size_t accusers_in(const struct gossip *g, const struct suspicion *s,
                          struct suspicion *except)
{
    uint64_t max_ms = s != NULL ? detector_terms(g).max_ms : 0;
    size_t count = 0;
    for (size_t i = 0; s != NULL && i < s->count; i++)
        if (suspicion_by(except, s->held[i].accuser) == NULL)
            count += accuser_counts(g, s, &s->held[i], max_ms);
    return count;
}

size_t detector_accusers(const struct gossip *g, const struct member *member)
{
    const struct suspicion *s = member_suspicion(member);
    /* The accusations that have proved a death stay valid even if the accusers leave. */
    return s != NULL && member->state == MEMBER_DEAD ? s->count : accusers_in(g, s, NULL);
}

/* Records when a quorum of accusers got "port unreachable" from the suspect's host, unless we have
 * received its packets since. One report is not enough, because anybody on the path can forge it.
 */
static void count_refusals(const struct gossip *g, struct suspicion *s,
                           const struct suspicion_terms *terms)
{
    const struct link *link = s->subject->link;
    size_t refused = 0;
    for (size_t i = 0; i < s->count; i++)
        refused += s->held[i].is_refused &&
                   (link == NULL || link->heard_ms + REFUSED_AGAIN_MS <= s->held[i].heard_ms) &&
                   accuser_counts(g, s, &s->held[i], terms->max_ms);
    if (refused < terms->quorum || terms->quorum < 2)
        s->refused_ms = 0;
    else if (s->refused_ms == 0)
        s->refused_ms = g->now.mono_ms;
}

/* Returns true if this node has accused the subject within a third of the longest timeout. */
static bool has_accused_recently(const struct gossip *g, const struct member *subject)
{
    const struct accusation_held *own = suspicion_by(member_suspicion(subject), g->tag);
    return own != NULL && g->now.mono_ms < own->heard_ms + detector_terms(g).max_ms / 3;
}

static struct suspicion *suspicion_of(struct member *subject)
{
    struct dossier *dossier = member_dossier(subject);
    if (dossier->suspicion == NULL) {
        dossier->suspicion = mem_alloc(sizeof *dossier->suspicion);
        dossier->suspicion->subject = subject;
    }
    return dossier->suspicion;
}

static void suspicion_begin(struct gossip *g, struct suspicion *s, enum transition on)
{
    s->started_ms = g->now.mono_ms;
    s->frozen_ms = 0;
    detector_transition(g, s->subject, on, (int64_t)g->now.mono_ms);
}

static void suspicion_expire_at(struct gossip *g, struct suspicion *s, uint64_t age_ms)
{
    timer_set(&g->timers, &s->timer, TIMER_SUSPICION, s->started_ms + s->frozen_ms + age_ms);
}

/* --- 1. Probing --- */

void detector_init(struct gossip *g)
{
    struct detector *d = g->detector;
    uint64_t now_ms = g->now.mono_ms;
    *g->health =
        (struct local_health){.policy = &g->policy, .config = &g->config, .heard_ms = now_ms};
    d->round = 1;
    timer_set(&g->timers, &d->period, TIMER_PROBE_PERIOD, now_ms + schedule_first_ms(g));
    timer_set(&g->timers, &d->old_members, TIMER_OLD_MEMBERS,
              now_ms + 1 + prng_below(&g->prng, g->config.old_member_probe_ms));
    timer_set(&g->timers, &d->cut_off_timer, TIMER_CUT_OFF, now_ms + health_silence_ms(g->health));
}

void detector_on_period(struct gossip *g)
{
    struct detector *d = g->detector;
    policy_on_period(&g->policy, g->members->count, g->now.mono_ms);
    timer_set(&g->timers, &d->period, TIMER_PROBE_PERIOD, g->now.mono_ms + schedule_pause_ms(g));
    uint64_t silence_ms = g->health->heard_ms + health_silence_ms(g->health);
    if (!g->health->is_cut_off && !g->network.is_down && silence_ms > d->cut_off_timer.at_ms)
        timer_set(&g->timers, &d->cut_off_timer, TIMER_CUT_OFF, silence_ms);
    struct member *target = schedule_next(g);
    if (target != NULL)
        probes_begin(g, PROBE_ROUND, target);
    schedule_expect(g);
}

/* Returns true if a failed probe is evidence against its target. */
static bool is_target_at_fault(const struct gossip *g, const struct probe *probe)
{
    /* If no packet at all has arrived since the probe began, our own connection may be at fault. */
    bool is_silent =
        health_has_third_member(members_n(g->members)) && g->health->heard_ms <= probe->began_ms;
    if (g->policy.variant->detects_isolation &&
        (is_silent || health_is_frozen(g->health, g->now.mono_ms) ||
         g->policy.load->ignores_silence))
        return false;
    /* Nobody knows us yet, so nobody would accept our accusation. And the few members that we know,
     * such as the seed, may be busy with other joining nodes. */
    if (g->join->phase == JOIN_MEMBERS && !g->join->is_joined)
        return false;
    /* The seed is the first to be overloaded, before we have met enough members to know why. */
    return probe->target != g->join->seed || !join_is_recent(g) ||
           !policy_expects_busy_seed(&g->policy, g->now.mono_ms);
}

/* Lifeguard lowers local health with each failed probe, and more if NACKs are missing. We lower it
 * only if no NACK arrived, because one shows that our packets get through. Otherwise, if half of
 * the members died together, the others would blame themselves and take minutes to notice.
 * UNREACHABLE targets do not count, because a node without relays may have them for a day. Nor does
 * total silence: longer timeouts would only delay the discovery that we are isolated. */
static void detector_on_probe_failed(struct gossip *g, const struct probe *probe,
                                     struct member *target)
{
    if (member_class_of(target->state) != CLASS_ALIVE)
        return;
    g->stats.probes_failed++;
    if (life_compare(probe->epoch, probe->incarnation, target->life) != 0)
        return;
    /* The target may have forgotten us, and nodes ignore packets from unknown senders. So add our
     * ALIVE to the next packets. */
    target->knows_our_life = false;
    if (!is_target_at_fault(g, probe))
        return;
    if (!g->policy.variant->detects_isolation ||
        (probe->nacks == 0 && target->state != MEMBER_UNREACHABLE))
        health_worsen(g->health, probe->nacks < probe->asked ? 2 : 1);
    detector_accuse(g, target, false);
}

void detector_on_step(struct gossip *g, struct probe *probe)
{
    struct member *target = members_find(g, probe->target);
    struct probe before = *probe;
    if (probe->purpose == PROBE_ASKER) {
        schedule_on_late(g, probe);
    } else if (target == NULL ||
               (probe->purpose == PROBE_REFUSED && !link_is_refused(target->link))) {
        probes_end(g, probe); /* the target was forgotten, or has sent a packet since the refusal */
    } else if (probes_step(g, probe, target)) {
        probes_end(g, probe);
        detector_on_probe_failed(g, &before, target);
    } else if (before.phase == PHASE_INDIRECT && probe->is_used &&
               probe->pings_more != before.pings_more) {
        relay_search(g, target); /* the first indirect probes were not answered either */
    }
}

/* --- 2. Suspecting --- */

/* Unlike in SWIM, every accuser counts towards the quorum, so each must sign and repeat its own
 * accusation. But slightly more than a quorum is enough: otherwise, after a partition, each node
 * would receive eight accusations for every member on the other side. */
void detector_accuse(struct gossip *g, struct member *subject, bool is_refused)
{
    const struct accusation_held *own = suspicion_by(member_suspicion(subject), g->tag);
    bool has_new_reason = is_refused && own != NULL && !own->is_refused;
    bool has_enough = !is_refused && member_is_doubted(subject) &&
                      detector_accusers(g, subject) >= g->policy.variant->accusers_max;
    if (subject == g->members->self || member_class_of(subject->state) != CLASS_ALIVE)
        return;
    if (g->is_leaving || health_is_frozen(g->health, g->now.mono_ms) ||
        (has_accused_recently(g, subject) && !has_new_reason) || has_enough)
        return;
    g->stamp = g->stamp + 1 > g->now.wall_ms ? g->stamp + 1 : g->now.wall_ms;
    struct accusation accusation = {
        g->tag,   subject->life->tag, subject->life->epoch, subject->life->incarnation,
        g->stamp, is_refused};
    struct blob *blob = statement_of_accusation(&accusation, &g->config.identity, &g->scope);
    assert(blob != NULL && "an accusation always fits");
    signing_made(g, blob);
    g->stats.accusations_made++;
    detector_suspect(g, subject, &accusation, blob_retain(blob));
    notice_news(g, blob);
    blob_release(blob);
}

/* Lifeguard's buddy system (section IV-C), but without waiting for the next PING. */
void detector_notify_suspect(struct gossip *g, struct member *subject,
                             const struct blob *accusation)
{
    uint8_t bytes[WIRE_NEWS_BYTES];
    if (!g->policy.variant->has_lifeguard)
        return;
    struct wire_message news = wire_news_of(blob_span(accusation), bytes);
    outbox_send(g, subject, PRIORITY_PROBE, &news);
}

static void emit_accused(struct gossip *g, const struct member *subject, uint64_t accuser,
                         size_t accusers, bool is_reported)
{
    event_push(g, (struct gossip_event){.kind = GOSSIP_EVENT_ACCUSED,
                                        .accused = {.accuser = accuser,
                                                    .subject = subject->life->tag,
                                                    .epoch = subject->life->epoch,
                                                    .incarnation = subject->life->incarnation,
                                                    .accusers = (uint32_t)accusers,
                                                    .is_told = is_reported}});
}

void detector_suspect(struct gossip *g, struct member *subject, const struct accusation *accusation,
                      struct blob *blob)
{
    struct suspicion *s = suspicion_of(subject);
    struct suspicion_terms terms = detector_terms(g);
    bool is_first = subject->state == MEMBER_ALIVE;
    assert(subject != g->members->self && member_class_of(subject->state) == CLASS_ALIVE);
    suspicion_hold(s, accusation->accuser, accusation->stamp, blob, g->now.mono_ms)->is_refused =
        accusation->is_refused;
    if (is_first)
        suspicion_begin(g, s, ON_ACCUSATION);
    count_refusals(g, s, &terms);
    size_t accusers = detector_accusers(g, subject);
    suspicion_expire_at(g, s, detector_timeout_ms(s, &terms, accusers));
    emit_accused(g, subject, accusation->accuser, accusers, false);
    bool is_observer = rounds_is_observer(g->members, subject);
    if (accusation->accuser == g->tag || (is_first && is_observer))
        detector_notify_suspect(g, subject, blob);
    /* The suspect's observers confirm or clear it with their own probes. Each waits for a random
     * time, because otherwise one burst of packet loss could drop every ACK. */
    if (g->policy.variant->has_quorum && is_observer && !has_accused_recently(g, subject) &&
        (s->observed_ms == 0 || g->now.mono_ms >= s->observed_ms + terms.max_ms / 3)) {
        s->observed_ms = g->now.mono_ms;
        probes_soon(g, subject, prng_below(&g->prng, OBSERVER_JITTER_MS + 1));
    }
}

void detector_pause(struct gossip *g, uint64_t ms)
{
    struct suspicion_terms terms = detector_terms(g);
    for (size_t i = 0; ms > 0 && i < g->members->count; i++) {
        struct suspicion *s = member_suspicion(g->members->ring[i]);
        if (s == NULL || !member_is_doubted(s->subject))
            continue;
        s->frozen_ms += ms;
        s->refused_ms += s->refused_ms > 0 ? ms : 0;
        for (size_t k = 0; k < s->count; k++)
            s->held[k].heard_ms += ms;
        suspicion_expire_at(g, s, detector_timeout_ms(s, &terms, accusers_in(g, s, NULL)));
    }
}

/* --- 3. Returning to ALIVE, or leaving --- */

/* An ACK withdraws only our own accusation. Those of others must be refuted, or expire. */
void detector_on_ack(struct gossip *g, struct member *subject)
{
    struct suspicion *s = member_suspicion(subject);
    if (!member_is_doubted(subject))
        return;
    assert(s != NULL && "a suspect was accused");
    struct accusation_held *own = suspicion_by(s, g->tag);
    if (own != NULL)
        suspicion_drop(s, own);
    if (subject->state == MEMBER_SUSPECT &&
        suspicion_elapsed_ms(s, g->now.mono_ms) < detector_terms(g).max_ms &&
        detector_accusers(g, subject) > 0)
        return;
    timer_cancel(&g->timers, &s->timer);
    s->is_hearsay = s->has_proof = false;
    detector_transition(g, subject, ON_ACK, (int64_t)g->now.mono_ms);
}

/* A higher incarnation refutes all accusations, and unlike in SWIM even a death (refute.c). */
bool detector_on_alive(struct gossip *g, struct member *member, struct life *life)
{
    bool is_renamed = member_renew(g, member, life);
    if (member->state != MEMBER_ALIVE)
        detector_transition(g, member, ON_REFUTATION, (int64_t)g->now.mono_ms);
    return is_renamed;
}

void detector_on_left(struct gossip *g, struct member *member, int64_t since_ms)
{
    member_acquit(g, member);
    detector_transition(g, member, ON_LEAVE, since_ms);
}

/* --- 4. Declaring a member dead --- */

/* Ends a suspicion that found no quorum. Without a recent failed probe of our own, probes first. */
static void suspicion_give_up(struct gossip *g, struct suspicion *s, uint64_t age_ms)
{
    if (s->subject->state != MEMBER_SUSPECT)
        return;
    if (g->policy.variant->is_adaptive && !has_accused_recently(g, s->subject)) {
        probes_soon(g, s->subject, 0);
        suspicion_expire_at(g, s, age_ms + 2 * health_interval_ms(g->health));
        return;
    }
    detector_transition(g, s->subject, ON_TIMEOUT_WITHOUT_QUORUM, (int64_t)g->now.mono_ms);
    probes_soon(g, s->subject, prng_below(&g->prng, g->config.probe_interval_ms));
}

/* A suspect is declared dead when all of the following are true:
 *
 * 1. This node is not isolated, and has not been for CUT_OFF_AFTERMATH_MS.
 * 2. Silence is evidence, which it is not in a mass start, or the suspect's host refuses packets.
 * 3. A quorum accuses the suspect's current incarnation: half of the members, up to QUORUM_MAX. An
 *    accusation counts for max_ms, and only while its accuser is neither DEAD nor LEFT.
 * 4. The suspect has not refuted within the suspicion timeout, see detector_timeout_ms().
 * 5. No refutation is likely to be on its way or lost: the suspect's packets have stopped, and our
 *    local health is good. This delays the death only until max_ms, because packets can be spoofed,
 *    and deaths must also be detected in bad networks.
 *
 * The only other way to DEAD is another node's proof of a death, see detector_on_death_report(). */
void detector_on_suspicion_timer(struct gossip *g, struct suspicion *s)
{
    struct suspicion_terms terms = detector_terms(g);
    uint64_t now_ms = g->now.mono_ms, age_ms = suspicion_elapsed_ms(s, now_ms);
    assert(member_suspicion(s->subject) == s);
    if (!member_is_doubted(s->subject))
        return;
    if (health_is_frozen(g->health, now_ms)) { /* 1 */
        timer_set(&g->timers, &s->timer, TIMER_SUSPICION, now_ms + ISOLATED_RECHECK_MS);
        return;
    }
    count_refusals(g, s, &terms);
    size_t accusers = detector_accusers(g, s->subject);
    uint64_t timeout_ms = detector_timeout_ms(s, &terms, accusers);
    if (g->policy.load->ignores_silence && s->refused_ms == 0) { /* 2 */
        timer_set(&g->timers, &s->timer, TIMER_SUSPICION, now_ms + MASS_START_BUSY_MS);
    } else if (accusers < terms.quorum) { /* 3 */
        if (age_ms < terms.max_ms)
            suspicion_expire_at(g, s, terms.max_ms);
        else
            suspicion_give_up(g, s, age_ms);
    } else if (age_ms < timeout_ms) { /* 4 */
        suspicion_expire_at(g, s, timeout_ms);
    } else if (g->policy.variant->has_quorum && age_ms < terms.max_ms && /* 5 */
               (health_hears_few(g->health) ||
                link_is_heard_well(s->subject->link, s->started_ms, now_ms))) {
        uint64_t recheck_ms = age_ms + REFUTATION_RECHECK_MS;
        suspicion_expire_at(g, s, recheck_ms < terms.max_ms ? recheck_ms : terms.max_ms);
    } else {
        detector_transition(g, s->subject, ON_TIMEOUT_WITH_QUORUM,
                            s->is_hearsay ? s->died_ms : (int64_t)now_ms);
    }
}

/* --- 5. Deaths that other nodes report (SWIM's "confirm") --- */

static void evidence_keep(struct gossip *g, struct member *subject,
                          const struct suspicion *evidence)
{
    struct suspicion *s = suspicion_of(subject);
    s->has_proof = true;
    for (size_t i = 0; i < evidence->count; i++) {
        const struct accusation_held *held = &evidence->held[i];
        suspicion_hold(s, held->accuser, held->stamp, blob_retain(held->blob), held->heard_ms)
            ->is_refused = held->is_refused;
        emit_accused(g, subject, held->accuser, i + 1, true);
    }
}

/* Gives the subject the shortest timeout to refute its reported death. SWIM and Lifeguard count the
 * time for which it has already been a suspect. */
static void await_refutation(struct gossip *g, struct suspicion *s, int64_t died_ms)
{
    if (s->is_hearsay && member_is_doubted(s->subject))
        return;
    s->is_hearsay = true;
    s->died_ms = died_ms;
    if (!member_is_doubted(s->subject) || g->policy.variant->has_quorum)
        suspicion_begin(g, s, ON_REPORT_TO_REFUTE);
    suspicion_expire_at(g, s, detector_terms(g).min_ms);
    probes_soon(g, s->subject, 0);
}

void detector_on_unproven_death(struct gossip *g, struct member *subject, int64_t died_ms)
{
    struct suspicion *s = suspicion_of(subject);
    s->is_hearsay = true;
    s->died_ms = died_ms;
    detector_transition(g, subject, ON_REPORT_UNPROVEN, died_ms);
}

/* A joining node believes that a member is gone until that member responds, unless it has already
 * heard from it. Finding out for itself would send traffic to lost peers for many seconds. */
void detector_on_gone_report(struct gossip *g, struct member *subject, int64_t since_ms)
{
    if (!member_is_live(g, subject) || (subject->link != NULL && subject->link->heard_ms != 0))
        return;
    detector_on_unproven_death(g, subject, since_ms);
    if (g->members->counts[MEMBER_UNREACHABLE] <= UNPROVEN_PROBES_MAX)
        probes_soon(g, subject, 0);
}

/* A report is proven if its accusers and those that we know of are a quorum together; the reporter
 * may have known fewer members. If we have found the member UNREACHABLE ourselves, one accuser is
 * enough: it may have died in a cluster of two or three, and our larger quorum may never be
 * reached.
 *
 * - A proven report makes a member DEAD at once if it is UNREACHABLE, or new to a joining node.
 * - Any other member may refute first, and becomes SUSPECT only if a quorum of the accusers is
 *   alive here. After a partition, one side's accusations must not prove deaths on the other.
 * - A joining node may not know all accusers yet. So it takes an unproven report as a reason to
 *   probe the member. It does not pass the report on, so a false one does no harm. */
void detector_on_death_report(struct gossip *g, struct member *subject, struct suspicion *evidence,
                              int64_t died_ms)
{
    struct suspicion *s = member_suspicion(subject);
    bool is_unreachable = subject->state == MEMBER_UNREACHABLE;
    bool is_new_to_us = subject->link == NULL && join_is_recent(g);
    bool is_unchecked =
        join_is_recent(g) && s != NULL && s->is_hearsay && !has_accused_recently(g, subject);
    size_t quorum = is_unreachable && !is_unchecked ? 1 : detector_terms(g).quorum;
    size_t others = accusers_in(g, s, evidence);
    if (evidence->count == 0 || evidence->count + others < quorum) {
        if (subject->state == MEMBER_ALIVE && is_new_to_us)
            detector_on_gone_report(g, subject, died_ms);
    } else if (is_new_to_us || is_unreachable) {
        evidence_keep(g, subject, evidence);
        detector_transition(g, subject, ON_REPORT_PROVEN, died_ms);
    } else {
        if (accusers_in(g, evidence, NULL) + others >= quorum) {
            evidence_keep(g, subject, evidence);
            await_refutation(g, member_suspicion(subject), died_ms);
        }
        if (compare_may_tell(g, subject)) {
            member_dossier(subject)->told_ms = g->now.mono_ms;
            detector_notify_suspect(g, subject, evidence->held[0].blob);
        }
    }
}

// SPDX-License-Identifier: Apache-2.0
/* accusation.c - accuses silent members, handles accusations by others, and decides whether to
 * believe reported deaths. */
#include "gossip/membership/accusation.h"

#include <assert.h>

#include "base/mem.h"
#include "gossip/core/core.h"
#include "gossip/core/signing.h"
#include "gossip/membership/accusers.h"
#include "gossip/membership/compare.h"
#include "gossip/membership/damping.h"
#include "gossip/membership/detector.h"
#include "gossip/membership/join.h"
#include "gossip/membership/members.h"
#include "gossip/membership/outbox.h"
#include "gossip/membership/probes.h"
#include "gossip/membership/refute.h"
#include "gossip/membership/rounds.h"
#include "gossip/membership/suspicion.h"

/* How often to recheck expired suspicions while this node is cut off from all others. */
#define FROZEN_RECHECK_MS 500
/* How often to recheck an expired suspicion while packets from the suspect still arrive. */
#define HEARD_RECHECK_MS 200
/* While joining, a node may be told that members are dead without a quorum of accusers to confirm
 * it. It probes up to this many of them immediately, and the rest in its regular probe rounds. */
#define DOUBTED_ASKED 16

/* --- Which accusers count --- */

static bool accuser_counts(const struct gossip *g, const struct suspicion *s,
                           const struct accusation_held *held, uint64_t max_ms)
{
    if (held->heard_ms + max_ms < g->now.mono_ms)
        return false;
    if (s->is_hearsay || held->accuser == g->tag)
        return true;
    const struct member *accuser = members_find(g, held->accuser);
    return accuser != NULL && member_class_of(accuser->state) == CLASS_ALIVE;
}

size_t accusation_accusers(const struct gossip *g, const struct member *member)
{
    const struct suspicion *s = member_suspicion(member);
    if (s == NULL)
        return 0;
    /* A quorum has already declared this member dead, so the accusations against it stay valid even
     * if the accusers leave. */
    if (member->state == MEMBER_DEAD)
        return s->count;
    uint64_t max_ms = members_terms(g).max_ms;
    size_t count = 0;
    for (size_t i = 0; i < s->count; i++)
        count += accuser_counts(g, s, &s->held[i], max_ms);
    return count;
}

/* Returns true if the suspect's host answered the accuser with "port unreachable", and this node
 * has not heard from the suspect since. */
static bool accuser_was_refused(const struct suspicion *s, const struct accusation_held *held)
{
    const struct link *link = s->subject->link;
    return held->is_refused &&
           (link == NULL || link->heard_ms + REFUSED_AGAIN_MS <= held->heard_ms);
}

/* If a quorum of accusers got "port unreachable" from the suspect's host, records when that
 * happened. A single report is not enough, because anybody on the path can forge one. */
static void accusation_weigh(const struct gossip *g, struct suspicion *s)
{
    struct suspicion_terms terms = members_terms(g);
    size_t refused = 0;
    for (size_t i = 0; i < s->count; i++)
        refused +=
            accuser_was_refused(s, &s->held[i]) && accuser_counts(g, s, &s->held[i], terms.max_ms);
    if (refused < terms.quorum || terms.quorum < 2)
        s->refused_ms = 0;
    else if (s->refused_ms == 0)
        s->refused_ms = g->now.mono_ms;
}

static struct suspicion *accusation_record(struct member *subject)
{
    struct dossier *dossier = member_dossier(subject);
    if (dossier->suspicion == NULL) {
        dossier->suspicion = mem_alloc(sizeof *dossier->suspicion);
        dossier->suspicion->subject = subject;
    }
    return dossier->suspicion;
}

/* --- From suspicion to death --- */

static void accusation_arm(struct gossip *g, struct suspicion *s, uint64_t after_ms)
{
    timer_set(&g->timers, &s->timer, TIMER_SUSPICION, s->started_ms + s->frozen_ms + after_ms);
}

static void accusation_begin(struct gossip *g, struct member *subject, struct suspicion *s)
{
    s->started_ms = g->now.mono_ms;
    s->frozen_ms = 0;
    member_set_state(g, subject, MEMBER_SUSPECT, (int64_t)g->now.mono_ms);
}

/* Returns true if this node accused the subject recently: less than a third of the maximum
 * suspicion timeout ago. */
static bool said_lately(const struct gossip *g, const struct member *subject)
{
    const struct accusation_held *own = suspicion_by(member_suspicion(subject), g->tag);
    return own != NULL && g->now.mono_ms < own->heard_ms + members_terms(g).max_ms / 3;
}

/* If this node is one of the accused member's observers, which must check accusations, schedules a
 * probe after a random delay. If all observers sent their probes together, one burst of packet loss
 * could drop every answer. */
static void accusation_observe(struct gossip *g, struct member *subject, struct suspicion *s)
{
    if (!g->rules->has_observers || !rounds_is_observer(g->members, subject) ||
        said_lately(g, subject) ||
        (s->observed_ms != 0 && g->now.mono_ms < s->observed_ms + members_terms(g).max_ms / 3))
        return;
    s->observed_ms = g->now.mono_ms;
    probes_soon(g, subject, prng_below(&g->prng, OBSERVER_JITTER_MS + 1));
}

/* Sends the accusation to its subject, like Lifeguard's buddy system (section IV-C). Lifeguard
 * waits for the next PING. We send it immediately, so that the subject can refute it sooner. */
void accusation_tell_subject(struct gossip *g, struct member *subject,
                             const struct blob *accusation)
{
    uint8_t bytes[WIRE_NEWS_BYTES];
    if (!g->rules->has_buddies)
        return;
    struct wire_message news = wire_news_of(blob_span(accusation), bytes);
    outbox_send(g, subject, PRIORITY_PROBE, &news);
}

static void accusation_report(struct gossip *g, const struct member *subject, uint64_t accuser,
                              size_t accusers, bool is_told)
{
    event_push(g, (struct gossip_event){.kind = GOSSIP_EVENT_ACCUSED,
                                        .accused = {.accuser = accuser,
                                                    .subject = subject->life->tag,
                                                    .epoch = subject->life->epoch,
                                                    .incarnation = subject->life->incarnation,
                                                    .accusers = (uint32_t)accusers,
                                                    .is_told = is_told}});
}

/* Stores a new, verified accusation whose accuser counts towards the quorum. Takes ownership of
 * `blob`. */
static void accusation_take(struct gossip *g, struct member *subject,
                            const struct accusation *accusation, struct blob *blob)
{
    struct suspicion *s = accusation_record(subject);
    struct suspicion_terms terms = members_terms(g);
    bool is_first = !member_is_doubted(subject);
    assert(subject != g->members->self && member_class_of(subject->state) == CLASS_ALIVE);
    suspicion_hold(s, accusation->accuser, accusation->stamp, blob, g->now.mono_ms)->is_refused =
        accusation->is_refused;
    if (is_first)
        accusation_begin(g, subject, s);
    accusation_weigh(g, s);
    size_t accusers = accusation_accusers(g, subject);
    accusation_arm(g, s, suspicion_timeout_ms(s, &terms, accusers));
    accusation_report(g, subject, accusation->accuser, accusers, false);
    if (accusation->accuser == g->tag || (is_first && rounds_is_observer(g->members, subject)))
        accusation_tell_subject(g, subject, blob);
    accusation_observe(g, subject, s);
}

/* Ends a suspicion that timed out without a quorum: marks the member UNREACHABLE until it answers a
 * probe. If this node has not recently accused the member itself, it probes the member first. */
static void accusation_give_up(struct gossip *g, struct member *subject, struct suspicion *s)
{
    if (subject->state != MEMBER_SUSPECT)
        return;
    if (g->rules->asks_again && !said_lately(g, subject)) {
        probes_soon(g, subject, 0);
        accusation_arm(g, s,
                       suspicion_elapsed_ms(s, g->now.mono_ms) +
                           2 * health_interval_ms(&g->detector->health));
        return;
    }
    member_set_state(g, subject, MEMBER_UNREACHABLE, (int64_t)g->now.mono_ms);
    probes_soon(g, subject, prng_below(&g->prng, g->config.probe_interval_ms));
}

/* Called when a quorum has accused the suspect for long enough. Returns true to postpone its death
 * if its packets still arrive, or if we receive so few packets from anybody that its refutation may
 * have been lost. Never waits beyond `max_ms`: a malicious member could spoof the suspect's
 * packets, and deaths must also be detected in bad networks. */
static bool accusation_must_wait(struct gossip *g, struct suspicion *s,
                                 const struct suspicion_terms *terms)
{
    uint64_t elapsed_ms = suspicion_elapsed_ms(s, g->now.mono_ms);
    if (!g->rules->has_quorum || elapsed_ms >= terms->max_ms ||
        !(health_hears_few(&g->detector->health) ||
          link_is_heard_well(s->subject->link, s->started_ms, g->now.mono_ms)))
        return false;
    /* Recheck no later than `max_ms`, because that is when the oldest accusations expire. */
    uint64_t until_ms = elapsed_ms + HEARD_RECHECK_MS;
    accusation_arm(g, s, until_ms < terms->max_ms ? until_ms : terms->max_ms);
    return true;
}

void accusation_on_timer(struct gossip *g, struct suspicion *s)
{
    struct member *subject = s->subject;
    struct suspicion_terms terms = members_terms(g);
    int64_t now_ms = (int64_t)g->now.mono_ms;
    uint64_t until_ms;
    assert(member_suspicion(subject) == s);
    if (!member_is_doubted(subject))
        return;
    if (health_is_frozen(&g->detector->health, g->now.mono_ms)) {
        timer_set(&g->timers, &s->timer, TIMER_SUSPICION, g->now.mono_ms + FROZEN_RECHECK_MS);
        return;
    }
    accusation_weigh(g, s);
    /* In a mass start, the suspect may take very long to even read the accusation. */
    if (g->detector->health.is_mass_start && s->refused_ms == 0) {
        timer_set(&g->timers, &s->timer, TIMER_SUSPICION, g->now.mono_ms + MASS_START_BUSY_MS);
        return;
    }
    switch (
        suspicion_judge(s, &terms, accusation_accusers(g, subject), g->now.mono_ms, &until_ms)) {
    case SUSPICION_RUNS: accusation_arm(g, s, until_ms); break;
    case SUSPICION_PROVED:
        if (accusation_must_wait(g, s, &terms))
            break;
        member_set_state(g, subject, MEMBER_DEAD, s->is_hearsay ? s->died_ms : now_ms);
        break;
    case SUSPICION_UNCLEAR: accusation_give_up(g, subject, s); break;
    }
}

void accusation_on_answer(struct gossip *g, struct member *subject)
{
    struct suspicion *s = member_suspicion(subject);
    if (!member_is_doubted(subject))
        return;
    assert(s != NULL && "a suspect was accused");
    struct accusation_held *own = suspicion_by(s, g->tag);
    if (own != NULL)
        suspicion_drop(s, own);
    if (subject->state == MEMBER_SUSPECT &&
        suspicion_elapsed_ms(s, g->now.mono_ms) < members_terms(g).max_ms &&
        accusation_accusers(g, subject) > 0)
        return;
    timer_cancel(&g->timers, &s->timer);
    s->is_hearsay = false;
    member_set_state(g, subject, MEMBER_ALIVE, (int64_t)g->now.mono_ms);
}

void accusation_freeze(struct gossip *g, uint64_t ms)
{
    struct suspicion_terms terms = members_terms(g);
    if (!g->rules->has_evidence || ms == 0)
        return;
    for (size_t i = 0; i < g->members->count; i++) {
        struct suspicion *s = member_suspicion(g->members->ring[i]);
        if (s == NULL || !member_is_doubted(s->subject))
            continue;
        s->frozen_ms += ms;
        s->refused_ms += s->refused_ms > 0 ? ms : 0;
        for (size_t k = 0; k < s->count; k++)
            s->held[k].heard_ms += ms;
        accusation_arm(g, s, suspicion_timeout_ms(s, &terms, accusation_accusers(g, s->subject)));
    }
}

/* --- Our own accusations --- */

/* Signs and spreads an accusation. Unlike in SWIM and Lifeguard, every accuser counts towards the
 * quorum, so each one must sign and repeat its own accusation. Does nothing once slightly more than
 * a quorum has accused the subject: otherwise, after a partition, each node would receive eight
 * accusations for every member on the other side. */
static void accusation_say(struct gossip *g, struct member *subject, bool is_refused)
{
    const struct accusation_held *own = suspicion_by(member_suspicion(subject), g->tag);
    size_t most = g->rules->accusers_enough;
    bool says_more = is_refused && own != NULL && !own->is_refused;
    bool is_told_enough = most > 0 && !is_refused && member_is_doubted(subject) &&
                          accusation_accusers(g, subject) >= most;
    if (subject == g->members->self || member_class_of(subject->state) != CLASS_ALIVE)
        return;
    if (g->is_leaving || health_is_frozen(&g->detector->health, g->now.mono_ms) ||
        (said_lately(g, subject) && !says_more) || is_told_enough)
        return;
    g->stamp = g->stamp + 1 > g->now.wall_ms ? g->stamp + 1 : g->now.wall_ms;
    struct accusation accusation = {
        g->tag,   subject->life->tag, subject->life->epoch, subject->life->incarnation,
        g->stamp, is_refused};
    struct blob *blob = statement_of_accusation(&accusation, &g->config.identity, &g->scope);
    assert(blob != NULL && "an accusation always fits");
    signing_made(g, blob);
    g->stats.accusations_made++;
    accusation_take(g, subject, &accusation, blob_retain(blob));
    notice_news(g, blob);
    blob_release(blob);
}

void accusation_make(struct gossip *g, struct member *subject)
{
    accusation_say(g, subject, false);
}

void accusation_make_refused(struct gossip *g, struct member *subject)
{
    accusation_say(g, subject, true);
}

/* --- Accusations by others --- */

/* Counts an accusation against the accuser's rate limit. Does nothing if the simulator has selected
 * SWIM or Lifeguard, which have no such limit. */
static void accuser_spoke(struct gossip *g, uint64_t tag)
{
    if (g->rules->has_quorum)
        accusers_spoke(g->accusers, tag, g->now.mono_ms, g->config.probe_interval_ms);
}

/* Sends our ALIVE directly to the accuser. After a partition we may still consider the accuser
 * dead, and broadcasts do not reach dead members. */
static void answer_accuser(struct gossip *g, const struct accusation *accusation)
{
    struct member *accuser = members_find(g, accusation->accuser);
    if (accuser != NULL && accuser != g->members->self)
        compare_tell(g, accuser, g->members->self);
}

static uint64_t last_stamp(const struct member *accuser)
{
    return accuser->dossier == NULL ? 0 : accuser->dossier->stamp;
}

static struct blob *accusation_admit(struct gossip *g, struct span statement,
                                     const struct accusation *accusation, struct member *accuser)
{
    struct blob *blob = signing_verify(g, statement, STATEMENT_ACCUSATION, &accuser->life->id);
    if (blob != NULL && accusation->stamp > last_stamp(accuser))
        member_dossier(accuser)->stamp = accusation->stamp;
    return blob;
}

static enum news_verdict on_own_accusation(struct gossip *g, struct span statement,
                                           const struct accusation *accusation,
                                           const struct member *accuser)
{
    const struct member *self = g->members->self;
    int order = life_compare(accusation->epoch, accusation->incarnation, self->life);
    if (order < 0)
        answer_accuser(g, accusation);
    if (order != 0)
        return NEWS_STALE;
    if (damping_waits_for(g->damping, accusation->accuser))
        return NEWS_KNOWN;
    if (!accusers_may_speak(g->accusers, accusation->accuser, g->now.mono_ms,
                            g->config.probe_interval_ms))
        return NEWS_EXCESS;
    struct blob *blob = signing_verify(g, statement, STATEMENT_ACCUSATION, &accuser->life->id);
    if (blob == NULL)
        return NEWS_BAD;
    blob_release(blob);
    accuser_spoke(g, accusation->accuser);
    struct suspicion_terms terms = members_terms(g);
    if (accusers_are_many(g->accusers, accusation->accuser, g->now.mono_ms, &terms) ||
        !g->rules->has_quorum)
        health_worsen(&g->detector->health, 1);
    if (refute_accuser(g, accusation->accuser, accusation->is_refused))
        answer_accuser(g, accusation);
    return NEWS_NEW;
}

/* Runs the cheap checks on an accusation, so that we verify its signature only if necessary. */
static enum news_verdict accusation_filter(const struct gossip *g,
                                           const struct accusation *accusation,
                                           const struct member *accuser,
                                           const struct member *subject)
{
    if (life_compare(accusation->epoch, accusation->incarnation, subject->life) != 0)
        return NEWS_STALE;
    struct accusation_held *held = suspicion_by(member_suspicion(subject), accusation->accuser);
    if (held != NULL && accusation->stamp <= held->stamp)
        return accusation->stamp == held->stamp ? NEWS_KNOWN : NEWS_STALE;
    if (member_class_of(subject->state) != CLASS_ALIVE)
        return NEWS_KNOWN;
    if (accuser == g->members->self || member_class_of(accuser->state) != CLASS_ALIVE)
        return NEWS_STALE;
    if (accusation->stamp + members_terms(g).max_ms < last_stamp(accuser))
        return NEWS_STALE;
    bool may_speak = accusers_may_speak(g->accusers, accusation->accuser, g->now.mono_ms,
                                        g->config.probe_interval_ms);
    return may_speak ? NEWS_NEW : NEWS_EXCESS;
}

enum news_verdict accusation_on_statement(struct gossip *g, struct span statement)
{
    struct accusation accusation;
    if (!statement_read_accusation(statement, &accusation) ||
        accusation.accuser == accusation.subject) {
        drop_count(g, DROP_MALFORMED);
        return NEWS_BAD;
    }
    struct member *accuser = members_find(g, accusation.accuser);
    struct member *subject = members_find(g, accusation.subject);
    if (accuser == NULL || subject == NULL)
        return NEWS_STALE;
    if (subject == g->members->self)
        return on_own_accusation(g, statement, &accusation, accuser);
    enum news_verdict verdict = accusation_filter(g, &accusation, accuser, subject);
    if (verdict != NEWS_NEW)
        return verdict;
    struct blob *blob = accusation_admit(g, statement, &accusation, accuser);
    if (blob == NULL)
        return NEWS_BAD;
    accuser_spoke(g, accusation.accuser);
    accusation_take(g, subject, &accusation, blob);
    return NEWS_NEW;
}

/* --- Deaths reported by others --- */

/* Collects the valid accusations against the subject's current incarnation, at most one per
 * accuser. */
static void evidence_gather(struct gossip *g, const struct member *subject,
                            const struct span *statements, size_t count, struct suspicion *evidence)
{
    for (size_t i = 0; i < count && evidence->count < ACCUSATIONS_MAX; i++) {
        struct accusation accusation;
        if (!statement_read_accusation(statements[i], &accusation) ||
            accusation.subject != subject->life->tag || accusation.accuser == subject->life->tag ||
            life_compare(accusation.epoch, accusation.incarnation, subject->life) != 0)
            continue;
        struct member *accuser = members_find(g, accusation.accuser);
        if (accuser == NULL || suspicion_by(evidence, accusation.accuser) != NULL)
            continue;
        struct blob *blob = accusation_admit(g, statements[i], &accusation, accuser);
        if (blob == NULL)
            drop_count(g, DROP_BAD_SIGNATURE);
        else
            suspicion_hold(evidence, accusation.accuser, accusation.stamp, blob, g->now.mono_ms)
                ->is_refused = accusation.is_refused;
    }
}

static void evidence_keep(struct gossip *g, struct member *subject,
                          const struct suspicion *evidence)
{
    struct suspicion *s = accusation_record(subject);
    for (size_t i = 0; i < evidence->count; i++) {
        const struct accusation_held *held = &evidence->held[i];
        suspicion_hold(s, held->accuser, held->stamp, blob_retain(held->blob), held->heard_ms)
            ->is_refused = held->is_refused;
        accusation_report(g, subject, held->accuser, i + 1, true);
    }
}

/* Called when another node reports the death of a member that we consider alive. Starts a short
 * suspicion, so that the member can refute the report. SWIM and Lifeguard accept such a report
 * immediately, because the suspect has already had time to refute. */
static void evidence_wait(struct gossip *g, struct member *subject, int64_t died_ms)
{
    struct suspicion *s = member_suspicion(subject);
    if (s->is_hearsay && member_is_doubted(subject))
        return;
    s->is_hearsay = true;
    s->died_ms = died_ms;
    if (!member_is_doubted(subject) || g->rules->has_tree)
        accusation_begin(g, subject, s);
    accusation_arm(g, s, members_terms(g).min_ms);
    probes_soon(g, subject, 0);
}

/* Counts the accusers we know of that are missing from the reported evidence. The reporting node
 * may have known fewer members, and so needed fewer accusers for a quorum than we do. */
static size_t count_besides(const struct gossip *g, const struct suspicion *s,
                            struct suspicion *evidence, uint64_t max_ms)
{
    size_t count = 0;
    for (size_t i = 0; s != NULL && i < s->count; i++)
        count += accuser_counts(g, s, &s->held[i], max_ms) &&
                 suspicion_by(evidence, s->held[i].accuser) == NULL;
    return count;
}

/* Called when other nodes report a death to this node while it joins, but without accusations by a
 * quorum. We may not know all accusers yet, or may know more members than there were when this one
 * died. So we only mark the member UNREACHABLE and probe it. We do not spread the report, so a
 * false one does no harm. */
static void evidence_doubt(struct gossip *g, struct member *subject, int64_t died_ms)
{
    struct suspicion *s = accusation_record(subject);
    s->is_hearsay = true;
    s->died_ms = died_ms;
    member_set_state(g, subject, MEMBER_UNREACHABLE, died_ms);
    if (g->members->counts[MEMBER_UNREACHABLE] <= DOUBTED_ASKED)
        probes_soon(g, subject, 0);
}

/* Returns true if we marked the member UNREACHABLE only because others reported its death while we
 * joined, and our own probe has not failed yet. */
static bool is_only_doubted(const struct gossip *g, const struct member *subject)
{
    const struct suspicion *s = member_suspicion(subject);
    return join_is_recent(g) && s != NULL && s->is_hearsay && !said_lately(g, subject);
}

/* Decides whether to believe a reported death. If the member is UNREACHABLE here or new to us,
 * marks it dead immediately. Otherwise counts only accusers that we consider alive, because after a
 * partition, accusations from one side must not prove deaths on the other. Also sends the subject
 * one of the accusations, so that it can refute it.
 *
 * For an UNREACHABLE member, one accuser is enough. It may have died in a cluster of two or three
 * nodes, where one or two accusations were a quorum. A node that joins later counts every member
 * that ever died there, so it would wait for a larger quorum that can never be reached. */
static void evidence_judge(struct gossip *g, struct member *subject, struct suspicion *evidence,
                           int64_t died_ms)
{
    struct suspicion_terms terms = members_terms(g);
    bool is_unreachable = subject->state == MEMBER_UNREACHABLE;
    bool is_new_to_us = subject->link == NULL && join_is_recent(g);
    size_t quorum = is_unreachable && !is_only_doubted(g, subject) ? 1 : terms.quorum;
    size_t besides = count_besides(g, member_suspicion(subject), evidence, terms.max_ms);
    if (evidence->count == 0 || evidence->count + besides < quorum)
        return;
    if (is_new_to_us || is_unreachable) {
        evidence_keep(g, subject, evidence);
        member_set_state(g, subject, MEMBER_DEAD, died_ms);
        return;
    }
    size_t live = 0;
    for (size_t i = 0; i < evidence->count; i++)
        live += accuser_counts(g, evidence, &evidence->held[i], terms.max_ms);
    if (live + besides >= quorum) {
        evidence_keep(g, subject, evidence);
        evidence_wait(g, subject, died_ms);
    }
    if (compare_may_tell(g, subject)) {
        member_dossier(subject)->told_ms = g->now.mono_ms;
        accusation_tell_subject(g, subject, evidence->held[0].blob);
    }
}

void accusation_on_evidence(struct gossip *g, struct member *subject, const struct span *statements,
                            size_t count, uint64_t age_ms)
{
    struct suspicion evidence = {.count = 0};
    assert(subject != g->members->self);
    if (member_class_of(subject->state) != CLASS_ALIVE)
        return;
    evidence_gather(g, subject, statements, count, &evidence);
    int64_t died_ms = (int64_t)g->now.mono_ms - (int64_t)age_ms;
    evidence_judge(g, subject, &evidence, died_ms);
    if (subject->state == MEMBER_ALIVE && subject->link == NULL && join_is_recent(g))
        evidence_doubt(g, subject, died_ms);
    suspicion_clear(&evidence);
}

bool accusation_proves_our_death(struct gossip *g, const struct span *statements, size_t count)
{
    struct suspicion evidence = {.count = 0};
    evidence_gather(g, g->members->self, statements, count, &evidence);
    bool is_quorum = evidence.count >= members_terms(g).quorum;
    suspicion_clear(&evidence);
    return is_quorum;
}

// SPDX-License-Identifier: Apache-2.0
/* restore_rule.c - decides whether a saved peer yields to the members that a restarted node meets
 */
#include "gossip/lease/restore_rule.h"

#include "gossip/lease/lease.h"
#include "gossip/membership/link.h"
#include "gossip/membership/members.h"
#include "gossip/membership/own.h"
#include "gossip/membership/rejoin.h"
#include "gossip/records/sync.h"
#include "gossip/wire/health_data.h"

/* The longest life of a deletion. */
#define DAY_MS (PEER_TTL_MAX_S * UINT64_C(1000))
/* Hosts that are switched off for a weekend stop within this time of each other. */
#define OUTLAST_MS (DAY_MS / 2)
/* After a power cut, the saved stop times differ by up to a minute. */
#define SAME_STOP_MS 90000
/* After rejoining a running member, a node announces its stop time until all have seen it. */
#define ANNOUNCE_MS 60000
/* The members of one cluster become known within this time of each other. */
#define SAME_CLUSTER_MS 10000

/* A member as it was when this node first met it. Afterwards, it shares our data, so what it
 * announces later shows nothing about our downtime. */
struct met_member {
    uint64_t tag;
    uint64_t started_ms, stopped_ms; /* on its wall clock; `stopped_ms` is 0 if not announced */
    int64_t met_ms;
    bool is_saved, has_saved_epoch;
    bool was_present; /* otherwise, its ALIVE may have come from a disk (is_present) */
};

static uint64_t time_max(uint64_t a, uint64_t b)
{
    return a > b ? a : b;
}

/* --- The rule --- */

/* A saved peer may have been deregistered while this node was down, and the deletion forgotten. It
 * therefore yields to any newer record or deletion (conflict.h), and to a member that knows better
 * and does not list it. The more speaks for the peer, the more that member must know:
 *
 *  1. A copy yields to a member that kept running or stopped later. An unknown member counts once
 *     it has run for a day, as does the copy's home node. A copy that only its client can keep
 *     alive also yields to a member that started apart, which has had the same copy.
 *  2. Once this node has taken over its check, a peer yields only to an informed member: one that
 *     kept running, or stopped so much later that it may have forgotten a deregistration.
 *  3. If it was taken over before the restart, a running member must also have run for half a day
 *     longer, and the cluster must have dropped our earlier log.
 *  4. A peer that registered here never yields to a member that merely lacks it. It may only have
 *     expired there while its host was off, and no client would register it again.
 *
 * A copy that has outlived every deletion is held until a member is met. */
enum restore_verdict restore_rule_judge(const struct gossip *g, enum restore_kind kind,
                                        const struct record *record, int64_t saved_ms)
{
    const struct restore_rule *rule = &g->leases->rule;
    const struct restore_evidence *known = &rule->evidence;
    uint64_t stopped_ms =
        time_max((uint64_t)(saved_ms + rule->boot_offset_ms), rule->stopped_wall_ms);
    bool is_outlasted =
        (known->has_running ? known->started_ms : known->stopped_ms) >= stopped_ms + OUTLAST_MS;
    bool has_later = known->stopped_ms > stopped_ms;

    if (kind == RESTORE_OWN)
        return health_data_is_taken_over(record) && (is_outlasted || has_later) &&
                       !rule->has_earlier_log
                   ? RESTORE_YIELD
                   : RESTORE_LIST;
    if (known->has_running || has_later)
        return RESTORE_YIELD;
    if (kind == RESTORE_CHECKED_COPY)
        return RESTORE_LIST;
    const struct member *home = members_find(g, record->home);
    bool has_home_run = home != NULL && home != g->members->self && home->state == MEMBER_ALIVE &&
                        home->life->epoch * 1000 + DAY_MS <= known->started_ms;
    if (known->later_ms > stopped_ms || has_home_run ||
        (known->has_apart && !health_data_any_node_renews(record)))
        return RESTORE_YIELD;
    bool is_old = (int64_t)g->now.mono_ms - saved_ms >= (int64_t)DAY_MS;
    return is_old && !known->has_member ? RESTORE_HOLD : RESTORE_LIST;
}

/* --- What a member knows --- */

static struct met_member *met_at(const struct restore_rule *rule, size_t index)
{
    return (struct met_member *)(void *)rule->met.data + index;
}

static struct met_member *met_find(const struct gossip *g, uint64_t tag)
{
    const struct restore_rule *rule = &g->leases->rule;
    size_t cursor = 0;
    uint32_t number;

    while ((number = refs_next(&rule->met_by_tag, tag, &cursor)) != 0)
        if (met_at(rule, number - 1)->tag == tag)
            return met_at(rule, number - 1);
    return NULL;
}

/* Both nodes get the same result, even if one of them has started with an old date. */
static bool is_old_for(const struct gossip *g, const struct met_member *met, uint64_t stopped_ms)
{
    return time_max(met->started_ms, g->epoch * 1000) >= stopped_ms + DAY_MS;
}

/* While their deletions last, nodes that stopped at about the same time combine their data. */
static bool is_later_stop(const struct gossip *g, const struct met_member *met, uint64_t stopped_ms,
                          uint64_t than_ms)
{
    return stopped_ms > than_ms + (is_old_for(g, met, than_ms) ? 0 : SAME_STOP_MS);
}

static bool is_much_later_stop(const struct gossip *g, const struct met_member *met,
                               uint64_t stopped_ms, uint64_t than_ms)
{
    return stopped_ms >= than_ms + (is_old_for(g, met, than_ms) ? SAME_STOP_MS : OUTLAST_MS);
}

/* Clocks may differ, so the first node to sync after a common start ignores the start times. */
static bool trusts_start_times(const struct gossip *g)
{
    return g->sync->is_complete || !g->sync->is_first_listed;
}

/* A saved epoch must have begun before our stop, because this node may have saved it in a later run
 * that restored nothing. A restarted member announces a stop time until it has current data. */
static bool is_running(const struct gossip *g, const struct met_member *met)
{
    const struct restore_rule *rule = &g->leases->rule;
    uint64_t slack_ms = g->config.orphan_grace_ms;

    if (met->has_saved_epoch &&
        (rule->stopped_wall_ms == 0 || met->started_ms <= rule->stopped_wall_ms))
        return true;
    return met->is_saved && met->stopped_ms == 0 && trusts_start_times(g) &&
           met->started_ms > rule->stopped_wall_ms + slack_ms &&
           met->started_ms + slack_ms < rule->evidence.started_ms;
}

static bool is_informed(const struct gossip *g, const struct met_member *met)
{
    return is_running(g, met) ||
           (met->is_saved &&
            is_much_later_stop(g, met, met->stopped_ms, g->leases->rule.stopped_wall_ms));
}

static bool has_started_apart(const struct gossip *g, const struct met_member *met)
{
    uint64_t own_ms = g->epoch * 1000, slack_ms = g->config.orphan_grace_ms;

    return met->is_saved && trusts_start_times(g) &&
           (met->started_ms + slack_ms < own_ms || met->started_ms > own_ms + slack_ms) &&
           (met->stopped_ms == 0 || met->started_ms < met->stopped_ms + DAY_MS);
}

/* Returns until when the member knows the registry, if that is later than our stop, or else 0. A
 * saved member without a stop time may be an older release, which restores all its copies. An
 * unknown one that claims to have started before our stop has a wrong date. */
static uint64_t knows_until_ms(const struct gossip *g, const struct met_member *met)
{
    const struct restore_rule *rule = &g->leases->rule;
    uint64_t own_ms = rule->stopped_wall_ms;

    if (met->stopped_ms != 0) {
        bool counts = met->is_saved || met->stopped_ms + DAY_MS <= rule->evidence.started_ms;
        return counts && is_later_stop(g, met, met->stopped_ms, own_ms) ? met->stopped_ms : 0;
    }
    bool is_current = met->is_saved ? is_old_for(g, met, own_ms) || has_started_apart(g, met)
                                    : met->started_ms / 1000 >= own_ms / 1000 &&
                                          met->started_ms + DAY_MS <= rule->evidence.started_ms;
    return is_current ? UINT64_MAX : 0;
}

/* A member that has stopped again cannot supply the peers that would yield to it. And restarted
 * nodes pass on the saved ALIVE of one that stays down (recall.h), which looks as if it had kept
 * running. Beside such nodes, it takes a packet to prove that. */
static bool is_present(const struct gossip *g, const struct met_member *met)
{
    const struct restore_rule *rule = &g->leases->rule;
    const struct member *member = members_find(g, met->tag);
    bool may_be_recalled = met->has_saved_epoch
                               ? rule->has_met_restarted || rule->has_met_announcing
                               : met->stopped_ms == 0 && rule->has_met_announcing;

    return member != NULL && member->state == MEMBER_ALIVE &&
           member->life->epoch * 1000 == met->started_ms &&
           (!may_be_recalled || (member->link != NULL && member->link->heard_ms != 0));
}

/* A member that we met before may have the peer from us. One that comes with the informed member
 * has withdrawn its own outdated copies, which leaves only expiries. */
bool restore_rule_confirms(const struct gossip *g, uint64_t tag, bool is_record)
{
    const struct met_member *met = met_find(g, tag);

    return met == NULL || (is_informed(g, met) && is_present(g, met)) ||
           (is_record &&
            met->met_ms + SAME_CLUSTER_MS > g->leases->rule.evidence.first_informed_ms);
}

bool restore_rule_yields_to_us(const struct gossip *g, uint64_t tag)
{
    const struct restore_rule *rule = &g->leases->rule;
    const struct met_member *met = met_find(g, tag);

    if (met == NULL || g->members->own_stopped_wall_ms == 0)
        return false;
    return met->stopped_ms != 0 ? is_later_stop(g, met, rule->stopped_wall_ms, met->stopped_ms)
                                : rule->evidence.has_outdated;
}

bool restore_rule_may_revive(const struct gossip *g, uint64_t tag)
{
    return g->leases->rule.evidence.has_outdated && restore_rule_yields_to_us(g, tag);
}

/* --- Collecting the evidence --- */

/* A machine without a hardware clock starts with the date of its shutdown. The other members' HEADs
 * and epochs then show how late it is at least. */
static uint64_t start_time_ms(const struct gossip *g)
{
    const struct restore_rule *rule = &g->leases->rule;
    uint64_t now_ms = g->now.wall_ms, uptime_ms = g->now.mono_ms - rule->boot_ms;

    for (size_t i = 0; i < g->registry->log_count; i++)
        now_ms = time_max(now_ms, g->registry->logs[i]->head.wall_ms);
    for (size_t i = 0; i < rule->met_by_tag.count; i++)
        now_ms = time_max(now_ms, met_at(rule, i)->started_ms);
    return time_max(now_ms, uptime_ms) - uptime_ms;
}

static void evidence_add_member(const struct gossip *g, struct restore_evidence *known,
                                struct met_member *met)
{
    met->was_present = true;
    known->has_running |= is_running(g, met);
    known->has_apart |= has_started_apart(g, met);
    known->has_outdated |=
        met->stopped_ms != 0 &&
        is_much_later_stop(g, met, g->leases->rule.stopped_wall_ms, met->stopped_ms);
    known->later_ms = time_max(known->later_ms, knows_until_ms(g, met));
    if (!is_informed(g, met))
        return;
    known->stopped_ms = time_max(known->stopped_ms, met->stopped_ms);
    if (known->first_informed_ms < 0 || met->met_ms < known->first_informed_ms)
        known->first_informed_ms = met->met_ms;
    if (met->met_ms > known->last_informed_ms)
        known->last_informed_ms = met->met_ms;
}

/* Our data is now as good as that of the running member, and no better: a reboot soon after an
 * outage must not make this node look as if it had run all along. */
static void announcement_follow(struct gossip *g, const struct met_member *running)
{
    struct timer *timer = &g->leases->rule.timer;

    if (running->stopped_ms != 0 && running->stopped_ms < g->members->own_stopped_wall_ms)
        own_announce_stop_time(g, running->stopped_ms);
    if (running->stopped_ms == 0 && timer_is_set(timer) &&
        timer->at_ms > g->now.mono_ms + ANNOUNCE_MS)
        timer_set(&g->timers, timer, TIMER_STOP_TIME, g->now.mono_ms + ANNOUNCE_MS);
}

void restore_rule_update(struct gossip *g)
{
    struct restore_rule *rule = &g->leases->rule;
    const struct met_member *best = NULL;

    rule->has_earlier_log |= g->registry->own->older != NULL;
    rule->evidence = (struct restore_evidence){.started_ms = start_time_ms(g),
                                               .has_member = rule->met_by_tag.count > 0,
                                               .first_informed_ms = -1,
                                               .last_informed_ms = -1};
    for (size_t i = 0; i < rule->met_by_tag.count; i++) {
        struct met_member *met = met_at(rule, i);
        rule->evidence.may_have_running |=
            met->has_saved_epoch || (met->is_saved && met->stopped_ms == 0);
        if (!is_present(g, met))
            continue;
        uint64_t announced_ms = members_find(g, met->tag)->life->stopped_wall_ms;
        if (announced_ms != 0) /* it can only have become earlier (announcement_follow) */
            met->stopped_ms = announced_ms;
        evidence_add_member(g, &rule->evidence, met);
        if (is_running(g, met) && (best == NULL || met->stopped_ms == 0))
            best = met;
    }
    if (best != NULL)
        announcement_follow(g, best);
}

/* --- Meeting members --- */

static bool is_restoring(const struct gossip *g)
{
    return g->members->own_stopped_wall_ms != 0 || g->leases->restored != NULL ||
           g->leases->copies != NULL || g->leases->provisional != NULL;
}

/* Without a running member, our data counts as current after a day. */
static void announce_for_a_day(struct gossip *g)
{
    if (g->members->own_stopped_wall_ms != 0)
        timer_set(&g->timers, &g->leases->rule.timer, TIMER_STOP_TIME, g->now.mono_ms + DAY_MS);
}

static bool member_meet(struct gossip *g, const struct member *member)
{
    struct restore_rule *rule = &g->leases->rule;
    struct met_member met = {.tag = member->life->tag,
                             .started_ms = member->life->epoch * 1000,
                             .stopped_ms = member->life->stopped_wall_ms,
                             .met_ms = (int64_t)g->now.mono_ms};
    struct met_member *known = met_find(g, met.tag);

    if (member == g->members->self || member->state != MEMBER_ALIVE ||
        (known != NULL && (known->was_present || known->started_ms == met.started_ms)))
        return false;
    uint64_t saved_epoch = rejoin_saved_epoch(g, met.tag);
    met.is_saved = saved_epoch != 0;
    met.has_saved_epoch = saved_epoch == member->life->epoch;
    if (rule->met_by_tag.count == 0)
        announce_for_a_day(g);
    rule->has_met_restarted |= met.is_saved && !met.has_saved_epoch;
    rule->has_met_announcing |= met.stopped_ms != 0 && !met.has_saved_epoch;
    if (known != NULL) {
        *known = met;
        return true;
    }
    buffer_add(&rule->met, &met, sizeof met);
    refs_add(&rule->met_by_tag, met.tag, (uint32_t)rule->met_by_tag.count + 1);
    return true;
}

/* A list of members is judged as a whole, because one of them may have recalled another. */
static void members_meet(struct gossip *g)
{
    for (size_t i = 0; i < g->members->count; i++)
        (void)member_meet(g, g->members->ring[i]);
    restore_rule_update(g);
}

bool restore_rule_on_member(struct gossip *g, uint64_t tag)
{
    if (!g->sync->is_first_done || !is_restoring(g))
        return false;
    const struct member *member = members_find(g, tag);
    if (member == NULL || !member_meet(g, member))
        return false;
    members_meet(g);
    return true;
}

void restore_rule_begin(struct gossip *g)
{
    if (!is_restoring(g))
        return;
    announce_for_a_day(g);
    members_meet(g);
}

/* Without health checks, no peer outlives its grace period, and the order of stops is irrelevant.
 * The time 1 says that this node knows less than any other, whereas 0 would claim current data. */
void restore_rule_announce(struct gossip *g, uint64_t stopped_wall_ms)
{
    if (stopped_wall_ms != 0)
        g->leases->rule.stopped_wall_ms = stopped_wall_ms;
    if (g->config.check_places > 0 && (stopped_wall_ms != 0 || rejoin_expects_member(g)))
        own_announce_stop_time(g, time_max(stopped_wall_ms, 1));
}

void restore_rule_assume_recent(struct gossip *g)
{
    g->leases->rule.stopped_wall_ms = g->now.wall_ms;
}

void restore_rule_on_timer(struct gossip *g, bool holds_copies)
{
    if (holds_copies)
        announce_for_a_day(g);
    else
        own_announce_stop_time(g, 0);
}

void restore_rule_init(struct gossip *g)
{
    g->leases->rule = (struct restore_rule){
        .boot_ms = g->now.mono_ms, .boot_offset_ms = (int64_t)(g->now.wall_ms - g->now.mono_ms)};
    buffer_init(&g->leases->rule.met, SIZE_MAX);
}

void restore_rule_free(struct gossip *g)
{
    timer_cancel(&g->timers, &g->leases->rule.timer);
    buffer_free(&g->leases->rule.met);
    refs_free(&g->leases->rule.met_by_tag);
}

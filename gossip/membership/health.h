// SPDX-License-Identifier: Apache-2.0
/* health.h - detects whether this node itself is slow or cut off (Lifeguard's local health), and
 * adapts probe intervals and timeouts */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct detector_rules;
struct gossip_config;

struct health {
    const struct detector_rules *rules;
    const struct gossip_config *config;
    /* Lifeguard's local health score, from 0 (good) to HEALTH_MAX. It multiplies the probe interval
     * and the timeouts. */
    uint32_t doubts;
    uint32_t answer_us; /* smoothed round-trip time over all members */
    uint64_t heard_ms;  /* time of the last authentic packet from any member */
    bool is_cut_off;
    uint64_t cut_off_since_ms;
    /* When this node last recovered from being cut off. For 1.5 s afterwards, it accuses nobody and
     * no suspicion expires. */
    uint64_t silence_ended_ms;
    /* True while many members start at the same time, and CPU time is short. Each
     * member must verify all others, so all of them answer late. Accusations, resends and
     * comparisons would add to that load, until live members are declared dead. So during a mass
     * start, timeouts are longer, and silence is no reason for an accusation. */
    bool is_mass_start;
    bool is_table_shared;   /* the last member that we compared digests with had the same table */
    uint64_t starts_due_ms; /* when recent starts will have drained, one per MASS_START_GAP_MS */
    uint64_t last_start_ms; /* when we last learned of a member that has just started */
    uint64_t starting_until_ms; /* until when many members count as starting */
    /* Until when the mass start lasts just because our seed has reported it. Reset once we know
     * enough members to judge for ourselves. */
    uint64_t offered_until_ms;
    uint64_t busy_until_ms; /* until when CPU time counts as short */
};

void health_improve(struct health *);
void health_worsen(struct health *, uint32_t by);
/* Adds the round-trip time of a member's answer to the average. */
void health_on_answer(struct health *, uint32_t rtt_us);
/* Counts a member whose process has just started. `members` is the size of our table. */
void health_on_start(struct health *, size_t members, uint64_t now_ms);
/* Begins a mass start, because our seed has seen many starts. */
void health_on_offer(struct health *, size_t members, uint64_t now_ms);
/* Returns true if members are starting at a rate that may soon amount to a mass start. */
bool health_expects_mass_start(const struct health *, uint64_t now_ms);
/* Reports whether a member's table equals ours. A difference prolongs a mass start. */
void health_on_digest(struct health *, bool is_equal, uint64_t now_ms);
/* Reports a sign that this node or another member is short of CPU time. */
void health_on_busy(struct health *, uint64_t now_ms);
/* Returns true if many members have started lately, whether or not CPU time is short. */
bool health_are_many_starting(const struct health *, uint64_t now_ms);
/* Ends a mass start if few members have started lately, or all keep up again. */
void health_on_time(struct health *, uint64_t now_ms);
/* Returns the factor by which to extend timeouts, because busy members take longer to answer and to
 * refute accusations. It is 1 until the average answer takes a quarter of a probe interval, or a
 * mass start begins. */
uint32_t health_slowness(const struct health *);
/* Returns the probe interval, which is longer if our local health is bad. */
uint64_t health_interval_ms(const struct health *);
/* Returns how long to wait for a direct answer if the round-trip time is `way_ms`. Longer if our
 * local health is bad, but always shorter than the probe interval. */
uint64_t health_timeout_ms(const struct health *, uint32_t way_ms);
/* Returns how long this node must go without packets before it considers itself cut off. */
uint64_t health_silence_ms(const struct health *);
/* Returns true while this node is cut off, and for 1.5 s afterwards. */
bool health_is_frozen(const struct health *, uint64_t now_ms);
/* Returns true if a failed probe may lead to an accusation. We must have heard from some other
 * member since the probe began: otherwise our own connection may be at fault. */
bool health_may_accuse(const struct health *, size_t members, uint64_t probe_began_ms,
                       uint64_t now_ms);
/* Returns true if hardly any members have answered recently, not even the relays. */
bool health_hears_few(const struct health *);
/* Returns true if there are at least three members. With only two, a node cannot tell whether the
 * other one has died or it is itself cut off. */
bool health_has_third_member(size_t members);

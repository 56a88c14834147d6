// SPDX-License-Identifier: Apache-2.0
/* health.h - detects whether this node itself is slow or cut off (Lifeguard's local health), and
 * adapts probe intervals and timeouts */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct gossip_config;
struct policy;

struct local_health {
    const struct policy *policy;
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
    uint64_t stall_ended_ms; /* when this process last resumed after being paused */
};

void health_improve(struct local_health *);
void health_worsen(struct local_health *, uint32_t by);
/* Adds the round-trip time of a member's answer to the average. */
void health_on_answer(struct local_health *, uint32_t rtt_us);
/* Returns the factor by which to extend timeouts, because busy members take longer to answer and to
 * refute accusations. It is 1 until the average answer takes a quarter of a probe interval, or a
 * mass start begins. */
uint32_t health_slowness(const struct local_health *);
/* Returns the probe interval, which is longer if our local health is bad. */
uint64_t health_interval_ms(const struct local_health *);
/* Returns how long to wait for a direct answer if the round-trip time is `way_ms`. Longer if our
 * local health is bad, but always shorter than the probe interval. */
uint64_t health_timeout_ms(const struct local_health *, uint32_t way_ms);
/* Returns how long this node must go without packets before it considers itself cut off. */
uint64_t health_silence_ms(const struct local_health *);
/* Returns true while this node is cut off, and for 1.5 s afterwards. */
bool health_is_frozen(const struct local_health *, uint64_t now_ms);
/* Returns true if hardly any members have answered recently, not even the relays. */
bool health_hears_few(const struct local_health *);
/* Returns true if there are at least three members. With only two, a node cannot tell whether the
 * other one has died or it is itself cut off. */
bool health_has_third_member(size_t members);

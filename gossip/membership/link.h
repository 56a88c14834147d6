// SPDX-License-Identifier: Apache-2.0
/* link.h - the path to a member: its address, its replay window, its round-trip time */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "gossip/base/addr.h"
#include "gossip/membership/mtu.h"
#include "gossip/membership/outbox.h"

struct gossip;
struct member;

/* Created when we first exchange a packet with the member. Freed only with the member, because the
 * replay window must be kept. Fields that every probe needs come first, to share cache lines. */
struct link {
    uint64_t sent_counter;
    /* Replay window: highest counter received in the member's current epoch. */
    uint64_t seen_highest;
    /* Replay window: bit i is set if counter seen_highest - i was received. */
    uint64_t seen_window;
    uint64_t heard_ms;    /* time of the last authentic packet from the member */
    uint64_t answered_ms; /* time of the last answer to one of our PINGs */
    /* When we sent the first broadcast packet since the member's last answer, or 0. If that was too
     * long ago, the member is not considered prompt (member_is_prompt). */
    uint64_t hop_asked_ms;
    uint32_t rtt_us; /* smoothed round-trip time (RFC 6298), or 0 without a sample */
    uint32_t rtt_var_us;
    uint32_t rtt_least_us; /* lowest round-trip time: the path's latency without queueing */
    uint32_t reported_rtt_us;
    /* True if the member has answered a PING at `addr`, so that large packets may be sent there. */
    bool is_verified;
    /* True if `addr` belongs to a relay, because the member does not answer directly (relay.h). */
    bool is_relayed;
    /* True if the member has proved that it is alive although its address refuses packets
     * (refusal.h). */
    bool is_refuted;
    /* Bytes sent to the address while it is unverified, minus bytes received from it. */
    uint16_t unanswered_bytes;
    /* Number of packets in the outbox for this member, except probes, bulk data and letters. */
    uint16_t waiting;
    /* Address in the member's ALIVE, or another one at which it has answered. */
    struct addr addr;
    struct bucket egress; /* token bucket for EGRESS_PEER_BYTES_PER_S (outbox.c) */
    struct mtu mtu;

    /* Candidate for a new rtt_least_us: the lowest round-trip time in the current run of slower
     * answers. It replaces rtt_least_us if the run lasts, because the path has then become
     * longer. */
    uint32_t rtt_longer_us;
    /* Number of answers in a row with a round-trip time longer than rtt_least_us. Excludes answers
     * that were delayed by other work. */
    uint32_t rtt_longer_run;
    uint64_t direct_ms;       /* when we last tried to reach the member without its relay */
    uint64_t search_ms;       /* when we began to look for a relay to the member (relay.c) */
    uint64_t refused_ms;      /* time of the first "port unreachable" since heard_ms (refusal.h) */
    uint64_t hop_heard_ms;    /* time at which the member last acknowledged a broadcast packet */
    uint64_t hop_answered_ms; /* when we sent the latest broadcast packet that was acknowledged */
    /* Earliest time to resend while the member is not acknowledging broadcast packets. */
    uint64_t hop_resend_ms;
    uint32_t hop_resends; /* broadcast packets resent since the last acknowledgement */
    /* Number of broadcast packets that the member has not acknowledged. Excludes packets that were
     * resent to a different member instead. */
    uint32_t hops_open;
    uint64_t catching_up_until_ms; /* see member_is_catching_up */
};

/* Creates the link of a member that has none. Callers usually want link_of(). */
struct link *link_new(struct gossip *, struct member *);
/* Sets *out to the address to send to. Returns false if the member has no usable one. */
bool link_address(struct gossip *, struct member *, struct addr *out);
/* Resets the link when the member starts a new epoch: packets of the old one become invalid, and
 * the address is taken from the new ALIVE. */
void link_restart(struct link *, const struct addr *listed);

/* Returns how far this packet counter is ahead of the last one, at most DAMPING_STEPS_MAX. More
 * than 1 means that packets were lost. Returns 1 if there is no earlier counter. Call this before
 * link_window_admit(). */
uint32_t link_steps(const struct link *, uint64_t counter);
/* Marks a packet counter as received. Returns false if the packet is a replay or too old. */
bool link_window_admit(struct link *, uint64_t counter);
/* Restarts the replay window at a counter that is known to be recent. From now on, only packets
 * with higher counters are accepted. */
void link_window_restart(struct link *, uint64_t counter);

/* Records that `len` bytes came from this address, so that we may send as many there before it is
 * verified. The member may be NULL. */
void link_credit(struct member *, const struct addr *from, size_t len);
/* Returns true if we may send more to the member's address: it is verified, or still below the
 * limit for unanswered bytes. */
bool link_may_send_more(const struct link *);

/* Returns true if most of the member's recent packets arrived, and it has answered us since
 * `since_ms`. The link may be NULL. */
bool link_is_heard_well(const struct link *, uint64_t since_ms, uint64_t now_ms);
/* Returns true if the member's host answered "port unreachable" and we have heard nothing from the
 * member since. The link may be NULL. */
bool link_is_refused(const struct link *);

/* Records that the member acknowledged a broadcast packet that was sent at `sent_ms`. */
void link_hop_answered(struct gossip *, struct member *, uint64_t sent_ms);
void link_rtt_sample(struct link *, uint32_t rtt_us);
/* Handles the round-trip time of an answer that was not delayed by other work. Several round-trip
 * times in a row above the lowest one so far mean that the path has become longer. */
void link_way_sample(struct link *, uint32_t rtt_us);
/* Returns the retransmission timeout of this link: srtt + 4 var, but at least min_ms and at most
 * max_ms. Without samples it is max_ms / 4. */
uint32_t link_timeout_ms(const struct link *, uint32_t min_ms, uint32_t max_ms);
/* Returns how long to wait for this member's answer before it counts as lost, at least min_ms. For
 * a link without samples, uses the cluster's typical round-trip time. */
uint32_t link_answer_ms(const struct gossip *, const struct member *, uint32_t min_ms);

/* Updates the cluster's typical round-trip time with a newly measured one. */
void link_answered(struct gossip *, uint32_t rtt_us);
/* Returns the timeout for a typical link of the cluster, at least min_ms. */
uint32_t link_typical_ms(const struct gossip *, uint32_t min_ms);

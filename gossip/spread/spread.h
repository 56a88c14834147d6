// SPDX-License-Identifier: Apache-2.0
/* spread.h - broadcasts messages to all members through a tree, and resends lost packets */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/span.h"
#include "base/timers.h"
#include "gossip/base/limits.h"
#include "gossip/spread/dedup.h"
#include "gossip/spread/flow.h"
#include "gossip/wire/wire.h"

struct gossip;
struct member;
struct blob;

struct hop; /* a packet of a broadcast that has not been acknowledged yet (spread.c) */
struct member_update;

/* Number of hash buckets for unacknowledged packets. This is enough for the thousands of packets of
 * a busy node, and does not waste much memory on an idle one. */
#define HOP_LISTS 512

struct spread {
    /* Hash table with separate chaining, by the lowest bits of the token. */
    struct hop *hops[HOP_LISTS];
    size_t hop_count;
    struct dedup_table handled;
    struct flow flow;       /* flow control for our own log */
    uint64_t batches_seen;  /* number of batches sent or received, for all logs */
    uint64_t busy_until_ms; /* until then, another home node counts as writing */
    /* How many resends are currently allowed, up to RESENDS_SAVED_MAX. */
    uint32_t resends_left;

    struct timer infect_timer; /* TIMER_INFECT: sends updates to random members (variants.c) */
    struct member_update *member_updates;
    size_t member_update_count, member_update_capacity;
};

void spread_init(struct gossip *);
void spread_free(struct gossip *);
/* Broadcasts an ALIVE, a LEFT, an accusation, or the HEAD of our own log. Everything except a HEAD
 * is also sent along with the next probes. Keeps its own reference to the blob. */
void spread_news(struct gossip *, struct blob *statement);
/* Broadcasts operations of our own log: those after version v0, up to and including v1.
 * `statements` contains the encoded list. */
void spread_batch(struct gossip *, const struct wire_batch *);
/* Returns true if flow control allows another batch. If not, a NOTICE_FLOW is sent as soon as it
 * does. */
bool spread_has_room(const struct gossip *);
bool spread_is_half_used(const struct gossip *);

void spread_on_batch(struct gossip *, struct member *from, const struct wire_message *);
/* Acknowledges a broadcast after its statements have been handled. If `is_passed_on` is true, also
 * forwards it. */
void spread_on_news(struct gossip *, struct member *from, const struct wire_message *,
                    bool is_passed_on);
void spread_on_hop_acks(struct gossip *, struct member *from, const struct wire_message *);
void spread_on_hop_timer(struct gossip *, struct timer *);

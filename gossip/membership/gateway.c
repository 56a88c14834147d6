// SPDX-License-Identifier: Apache-2.0
/* gateway.c - notices at once when the member through which this node reaches the cluster is back
 */
#include "gossip/membership/gateway.h"

#include "gossip/core/core.h"
#include "gossip/membership/detector.h"
#include "gossip/membership/join.h"
#include "gossip/membership/members.h"
#include "gossip/membership/own.h"
#include "gossip/membership/probes.h"
#include "gossip/membership/rejoin.h"

/* Pause between two attempts. For a relay, it grows with the outage up to the maximum, which is
 * short enough for relayed traffic to resume within 2 s. */
#define GATEWAY_PAUSE_MS     400
#define GATEWAY_PAUSE_MAX_MS 1000

/* Returns the relay that last worked, if we still reach any member through it. */
static struct member *gateway_relay(const struct gossip *g)
{
    struct member *relay = members_find(g, g->detector->last_relay);
    if (relay == NULL || relay->link == NULL || relay->link->is_relayed || relay->is_dismissed)
        return NULL;
    for (size_t i = 0; i < g->members->count; i++) {
        const struct member *member = g->members->ring[i];
        if (member->link != NULL && member->link->is_relayed && member->state != MEMBER_LEFT &&
            addr_equal(&member->link->addr, &relay->link->addr))
            return relay;
    }
    return NULL;
}

/* Returns the member that answered last, if it is a seed and no live member is left. */
static struct member *gateway_seed(const struct gossip *g)
{
    const size_t *counts = g->members->counts;
    if (counts[MEMBER_ALIVE] + counts[MEMBER_SUSPECT] > 1)
        return NULL;
    struct member *last = members_find(g, g->detector->answered);
    bool is_usable = last != NULL && last->link != NULL && !last->is_dismissed;
    return is_usable && rejoin_is_seed(g, last) ? last : NULL;
}

void gateway_on_change(struct gossip *g)
{
    struct detector *d = g->detector;
    if (!timer_is_set(&d->gateway) && (d->last_relay != 0 || gateway_seed(g) != NULL))
        timer_set(&g->timers, &d->gateway, TIMER_GATEWAY, members_next_search_ms(g) + 1);
}

/* A restarted gateway cannot introduce itself in its answer to a PING from an unverified address,
 * because the answer would be larger than the PING. So it also gets a JOIN, which is padded. The
 * PING goes first and carries our ALIVE: if the gateway held an older one, it would take us for
 * another process with our key. */
static void gateway_ask(struct gossip *g, struct member *gateway, bool is_silent)
{
    if (is_silent)
        gateway->knows_our_life = false;
    probes_begin(g, PROBE_OLD, gateway);
    if (is_silent && g->join->phase == JOIN_DONE)
        own_join(g, &gateway->link->addr);
}

void gateway_on_timer(struct gossip *g)
{
    struct detector *d = g->detector;
    struct member *relay = gateway_relay(g), *gateway = relay != NULL ? relay : gateway_seed(g);
    uint64_t now_ms = g->now.mono_ms, asked_ms = d->gateway_asked_ms;
    bool is_live = gateway != NULL && member_is_live(g, gateway);
    d->gateway_asked_ms = 0;
    if (gateway == NULL || g->is_leaving ||
        (is_live && asked_ms != 0 && gateway->link->answered_ms >= asked_ms))
        return;
    gateway_ask(g, gateway, asked_ms != 0);
    d->gateway_asked_ms = now_ms;
    uint64_t pause_ms = (now_ms - gateway->link->answered_ms) / RECONNECT_BACKOFF_SHARE;
    if (relay != NULL && pause_ms > GATEWAY_PAUSE_MAX_MS)
        pause_ms = GATEWAY_PAUSE_MAX_MS;
    if (pause_ms < GATEWAY_PAUSE_MS)
        pause_ms = GATEWAY_PAUSE_MS;
    timer_set(&g->timers, &d->gateway, TIMER_GATEWAY, now_ms + pause_ms);
}

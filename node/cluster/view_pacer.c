// SPDX-License-Identifier: Apache-2.0
/* view_pacer.c - wakes the threads with views once for several writes of other nodes */
#include "node/cluster/view_pacer.h"

#include "node/system/clock.h"

#define VIEW_PAUSE_MS     5
#define VIEW_DELAY_MAX_MS 10
#define VIEW_WAITING_MAX  32 /* a request may have to apply this many events first */

static void view_pacer_wake(void *context)
{
    struct view_pacer *pacer = context;

    pacer->waiting_count = 0;
    pacer->is_urgent = false;
    loop_timer_stop(&pacer->timer);
    bridge_flush_events(pacer->bridge);
}

void view_pacer_init(struct view_pacer *pacer, struct loop *loop, struct bridge *bridge)
{
    pacer->bridge = bridge;
    loop_timer_init(&pacer->timer, loop, view_pacer_wake, pacer);
}

void view_pacer_count(struct view_pacer *pacer, const struct gossip_event *event, uint64_t self)
{
    pacer->waiting_count++;
    if (event->kind >= GOSSIP_EVENT_PEER_UP && event->kind <= GOSSIP_EVENT_PEER_DOWN)
        pacer->is_urgent |= event->peer.home == self;
    else
        pacer->is_urgent |= event->kind != GOSSIP_EVENT_DELETION && event->kind != GOSSIP_EVENT_LOG;
}

void view_pacer_flush(struct view_pacer *pacer)
{
    if (pacer->waiting_count == 0)
        return;
    if (pacer->is_urgent || pacer->waiting_count >= VIEW_WAITING_MAX) {
        view_pacer_wake(pacer);
    } else if (clock_mono_ms() >= pacer->pause_until_ms) {
        pacer->pause_until_ms = clock_mono_ms() + VIEW_PAUSE_MS;
        view_pacer_wake(pacer);
    } else if (!loop_timer_is_running(&pacer->timer)) {
        loop_timer_start(&pacer->timer, VIEW_DELAY_MAX_MS);
    }
}

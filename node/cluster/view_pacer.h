// SPDX-License-Identifier: Apache-2.0
/* view_pacer.h - wakes the threads with views once for several writes of other nodes
 *
 * Waking a thread costs more than applying a write. The pause delays only watchers, because a
 * thread applies its queued events before each request. Any other event ends the pause, including
 * the barrier of a write that this node has to confirm. */
#pragma once

#include "node/cluster/bridge/bridge.h"
#include "node/system/loop.h"

struct view_pacer {
    struct bridge *bridge;
    struct loop_timer timer; /* in case no input follows the pause */
    uint64_t pause_until_ms;
    size_t waiting_count;
    bool is_urgent;
};

void view_pacer_init(struct view_pacer *, struct loop *, struct bridge *);
/* Call this for each event of the gossip core. `self` is this node's tag. */
void view_pacer_count(struct view_pacer *, const struct gossip_event *, uint64_t self);
/* Calls bridge_flush_events, now or soon. */
void view_pacer_flush(struct view_pacer *);

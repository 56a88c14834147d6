// SPDX-License-Identifier: Apache-2.0
/* loss_sync.h - sends a member that starts or returns the departures that it has missed,
 * if they decide about losses */
#pragma once

#include "node/cluster/control_message.h"
#include "node/registry/api/departures.h"

/* A node informs only this many members, those that follow it by tag, so that a healed partition
 * does not cause a message between each pair. */
#define NEIGHBOURS_MAX 8

struct loss_sync {
    struct {
        uint64_t tag, due_ms;
    } returned[NEIGHBOURS_MAX]; /* members to inform; the tag is 0 in unused entries */
};

/* Initializes a NOTE_DEPARTURES, to which the caller adds with departure_encode. */
void loss_sync_begin(struct buffer *, uint64_t wall_ms);
/* Applies a control message if it is a NOTE_DEPARTURES. Applying it again changes nothing. */
void loss_sync_receive(struct departures *, const struct view *, struct span, uint64_t now_ms);
/* Sends and receives NOTE_DEPARTURES. Call this before view_apply. Only one thread may send, so the
 * others pass no bridge. */
void loss_sync_on_event(struct loss_sync *, struct departures *, struct view *, struct bridge_end *,
                        const struct gossip_event *);

// SPDX-License-Identifier: Apache-2.0
/* departure_sync.h - sends a member that starts or returns the departures that it has missed,
 * if they decide about outages */
#pragma once

#include "node/registry/api/departures.h"

/* A node informs only this many members, those that follow it by tag, so that a healed partition
 * does not cause a message between each pair. */
#define NEIGHBOURS_MAX 8

struct bridge_end;

struct departure_sync {
    struct {
        uint64_t tag, due_ms;
    } returned[NEIGHBOURS_MAX]; /* members to inform; the tag is 0 in unused entries */
};

/* Sends and receives NOTE_DEPARTURES. Call this before view_apply. Only one thread may send, so the
 * others pass no bridge. */
void departure_sync_on_event(struct departure_sync *, struct departures *, struct view *,
                             struct bridge_end *, const struct gossip_event *);

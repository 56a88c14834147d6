// SPDX-License-Identifier: Apache-2.0
/* events.h - the queue of events for the host program */
#pragma once

#include <stdbool.h>
#include <stddef.h>

#include "gossip/core/event.h"
#include "gossip/core/request.h"

struct gossip;

/* A zeroed struct is an empty queue. */
struct event_queue {
    struct gossip_event *ring;
    size_t first, count, capacity;
    bool has_urgent; /* the queue holds an event other than "this member is alive" */
};

/* Adds an event with the current time. The event takes over the caller's references to blobs. */
void event_push(struct gossip *, struct gossip_event);
void event_reply(struct gossip *, struct gossip_reply);
/* Makes the core report its status right after this input instead of waiting for the next regular
 * report. Call this when one of the status flags may have changed. */
void event_status_soon(struct gossip *);
void events_free(struct gossip *);

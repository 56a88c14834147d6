// SPDX-License-Identifier: Apache-2.0
/* watch_ring.h - a ring buffer of recent changes, for clients of /v1/watch
 *
 * Each change is rendered only once for all clients. Clients read directly from the ring, so its
 * limits bound the memory for all of them together. */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "node/cluster/view/limits.h"
#include "node/cluster/view/watch_filter.h"
#include "node/system/shared_text.h"

/* A change can mean different things to clients, depending on their filters. */
enum watch_news {
    WATCH_NOTHING = 0,
    WATCH_UP,
    WATCH_UPDATE,
    WATCH_DOWN,
    WATCH_OUT,  /* the peer still exists, but no longer matches the filter */
    WATCH_HOME, /* a node where peers are registered has died or come back */
};

/* Cached result of applying a filter to a change, because checking metadata is slow, and many
 * clients use the same filter. */
struct watch_finding {
    uint64_t filter; /* hash of the filter */
    bool is_set;
    enum watch_news news;
};

struct watch_change {
    /* The peer before and after the change, or NULL if it was not visible then. If the change is
     * about a node (WATCH_HOME), `before` and `after` are NULL. */
    struct watch_facts *before, *after;
    struct shared_text *text; /* the event without its first line, which differs per client */
    /* The event for clients whose filter the peer no longer matches after this change (WATCH_OUT).
     * NULL until a client needs it. */
    struct shared_text *out;
    /* Cached results of applying filters to this change, indexed by the filter's hash. */
    struct watch_finding found[WATCH_FINDINGS];
};

/* Contains the changes with the numbers `first` to `next` - 1. Numbering starts at 1. */
struct watch_ring {
    /* NULL while no client is watching. Changes are then counted, but not stored. */
    struct watch_change *changes;
    uint64_t first, next;
    size_t bytes;
};

void watch_ring_init(struct watch_ring *);
/* Starts storing changes, unless another client is watching already. */
void watch_ring_start(struct watch_ring *);
/* Drops all changes and frees their memory. Numbering continues with the next change. */
void watch_ring_stop(struct watch_ring *);
bool watch_ring_runs(const struct watch_ring *);
/* Adds a change as number `next`, and takes ownership of its contents. Drops the oldest changes if
 * a limit is exceeded. */
void watch_ring_add(struct watch_ring *, struct watch_change);
/* Returns the change with this number, which must still be in the ring. */
struct watch_change *watch_ring_at(const struct watch_ring *, uint64_t number);

enum watch_news watch_change_news(struct watch_change *, const struct watch_filter *);

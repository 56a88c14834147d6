// SPDX-License-Identifier: Apache-2.0
/* serving_watch.h - finds the events of a watch with serving=true */
#pragma once

#include "node/cluster/view/view.h"
#include "node/cluster/view/watch_ring.h"

struct api;
struct serving_watch;

struct serving_change {
    enum {
        SERVING_DONE = 0, /* the client is up to date */
        SERVING_LATER,    /* the step's time has run out */
        SERVING_UP,
        SERVING_UPDATE,
        SERVING_DOWN,
    } kind;
    struct view_peer *peer;   /* for SERVING_UP and SERVING_UPDATE */
    struct shared_text *text; /* NULL, or the peer's event in the ring buffer; not owned */
    struct blob *record;      /* for SERVING_DOWN; the caller releases it */
};

/* The filter must outlive the result. */
struct serving_watch *serving_watch_new(struct api *, const struct watch_filter *);
void serving_watch_free(struct serving_watch *);
/* Returns true if no comparison is due. The next one is then scheduled with watch_round. */
bool serving_watch_rests(struct serving_watch *);
/* Returns true if the client must now be told the opposite of `is_complete`. A list becomes
 * incomplete before its first removal, and complete after its last addition. */
bool serving_watch_flips(const struct serving_watch *, bool is_complete);
/* Returns true if the watch has exceeded WATCH_SERVING_MAX, and must be ended. */
bool serving_watch_is_full(const struct serving_watch *);
/* Returns the next change for the client. Removals come last, so that its list is not empty for a
 * moment when one group of peers replaces another. */
struct serving_change serving_watch_next(struct serving_watch *);

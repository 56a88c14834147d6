// SPDX-License-Identifier: Apache-2.0
/* serving.h - the filter serving=true, which selects the peers that should get traffic
 *
 * Those are the matching peers of the best grade (choice.h). Unlike other filters, this one depends
 * on the other peers and on the time, so a watcher cannot apply it to single changes. It compares
 * the current peers with those that its client has instead. */
#pragma once

#include "node/cluster/view/choice.h"

struct api;

/* A search for the best grade, which may take several steps. Zeroed memory starts one. */
struct serving {
    bool is_graded;          /* the search has ended */
    bool has_peers;          /* at least one peer should get traffic */
    enum choice_grade grade; /* valid if has_peers is set */
    size_t after_len;
    char after[PEER_ID_MAX_BYTES]; /* ID after which the next step starts */
};

/* Continues the search. Returns false if the step's time runs out first. */
bool serving_grade(struct serving *, const struct api *, const struct peer_query *);
/* Returns true if a peer that matches the query's other filters also passes this one. */
bool serving_takes(const struct serving *, const struct view *, const struct peer_query *,
                   const struct view_peer *);
/* Returns false if grades may change with time alone, because some peer's home node is absent. */
bool serving_is_settled(const struct view *);

/* --- Watching --- */

struct serving_watch;

struct serving_change {
    enum {
        SERVING_DONE = 0, /* the client is up to date */
        SERVING_LATER,    /* the step's time has run out */
        SERVING_UP,
        SERVING_UPDATE,
        SERVING_DOWN,
    } kind;
    struct view_peer *peer; /* for SERVING_UP and SERVING_UPDATE */
    struct blob *record;    /* for SERVING_DOWN; the caller releases it */
};

/* The query must outlive the result. */
struct serving_watch *serving_watch_new(struct api *, const struct peer_query *);
void serving_watch_free(struct serving_watch *);
/* Returns true if no comparison is due. The next one is then scheduled with watch_round. */
bool serving_watch_rests(const struct serving_watch *);
/* Returns true if the client must now be told the opposite of `is_complete`. A list becomes
 * incomplete before its first removal, and complete after its last addition. */
bool serving_watch_flips(const struct serving_watch *, bool is_complete);
/* Returns true if the watch has exceeded WATCH_SERVING_MAX, and must be ended. */
bool serving_watch_is_full(const struct serving_watch *);
/* Returns the next change for the client. Removals come last, so that its list is not empty for a
 * moment when one group of peers replaces another. */
struct serving_change serving_watch_next(struct serving_watch *);

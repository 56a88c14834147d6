// SPDX-License-Identifier: Apache-2.0
/* ranking.h - finds the oldest or newest peers without sorting all of them */
#pragma once

#include "node/cluster/view/peer_query.h"
#include "node/cluster/view/view.h"

struct ranked {
    uint64_t registered_ms;
    struct blob *record; /* owned, because the peer may disappear before it is listed */
};

/* The oldest or newest matching peers so far. Initialise it with zeros. */
struct ranking {
    struct ranked *all;
    size_t count, capacity;
    size_t unsorted; /* size of the heap at the beginning of `all`; the rest is sorted */
};

/* Adds a matching peer. Ignores peers up to the query's cursor, which the client already has. */
void ranking_add(struct ranking *, const struct peer_query *, const struct view_peer *);
/* Moves one peer from the heap to its final position, starting with the last one. Returns false
 * once all are sorted. Works in single steps, so that the caller can pause in between. */
bool ranking_sort(struct ranking *, const struct peer_query *);
/* Drops the one peer that exceeds the query's limit. Returns true if there was one, which means
 * that the list continues. */
bool ranking_cut(struct ranking *, const struct peer_query *);
void ranking_free(struct ranking *);

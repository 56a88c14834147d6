// SPDX-License-Identifier: Apache-2.0
/* selection.h - iterates over candidates for a query, sorted by peer id */
#pragma once

#include "node/cluster/view/peer_query.h"
#include "node/cluster/view/view.h"

/* Iterator over the smallest index that contains all matches. It becomes invalid with the next
 * event. */
struct selection {
    const struct view *view;
    const struct peer_query *query;
    /* The indexes that are merged: an archetype has a second one for visitors' peers. Unused ones
     * are NULL, and come last. */
    const struct peer_order *orders[2];
    struct peer_order_place places[2];
    struct span walked; /* archetype whose index is used, or empty for the index of all peers */
};

/* Starts after the peer id `after`, or at the beginning if that is empty. */
void selection_begin(struct selection *, const struct view *, const struct peer_query *,
                     struct span after);
/* Returns the size of the index, which no number of matches can exceed. */
size_t selection_candidate_count(const struct selection *);
/* Returns the next candidate, or NULL at the end. Check it with selection_takes. */
struct view_peer *selection_next(struct selection *);
/* Like peer_order_probe, for the candidates, of which there must be some. */
struct view_peer *selection_probe(const struct selection *, struct prng *);
/* Returns true if a candidate matches the query. Ignores the query's cursor and limit. */
bool selection_takes(const struct selection *, const struct view_peer *);

/* Like selection_takes, but works for any peer, not only for candidates from selection_next. */
bool selection_matches(const struct view *, const struct peer_query *, const struct view_peer *);
bool selection_audience_sees(enum peer_audience, bool is_visitor, bool is_hidden, struct span id);
bool selection_text_is_in(const struct span *list, size_t count, struct span text);
/* Returns true if the metadata contains all wanted values. */
bool selection_metadata_has(struct span metadata, const struct peer_query_meta *, size_t count);

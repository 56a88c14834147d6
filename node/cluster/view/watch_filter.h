// SPDX-License-Identifier: Apache-2.0
/* watch_filter.h - decides which changes to send to a client of /v1/watch */
#pragma once

#include "crypto/hash.h"
#include "gossip/gossip.h"
#include "node/cluster/view/health.h"
#include "node/cluster/view/peer_query.h"

struct view_peer;

/* The parts of a peer's record that filters check. This is a copy, because a stored change may
 * outlive its peer. */
struct watch_facts {
    struct blob *record; /* owned, because the strings below point into it */
    struct span peer_id, metadata;
    enum health_state health;
    unsigned score; /* how well the peer's recent jobs went (reputation_score) */
    bool is_unlisted, is_visitor, is_hidden;
    size_t archetype_count;
    struct span archetypes[];
};

/* Parses a peer's record. Returns NULL if it is invalid. */
struct watch_facts *watch_facts_new(const struct view_peer *);
void watch_facts_free(struct watch_facts *); /* does nothing for NULL */
size_t watch_facts_bytes(const struct watch_facts *);
/* Returns true if the records differ only in their stamps, as after a repeated write. */
bool watch_is_restamped(const struct blob *before, const struct blob *after);

/* The conditions of a query, including copies of its strings. */
struct watch_filter {
    struct peer_query query;
    /* Hash of all conditions except `excludes`. Clients typically exclude only themselves, so
     * leaving that out lets them share cached results. */
    uint64_t hash;
};

/* Returns a filter, or NULL if the query has no conditions. Free it with mem_free. Filters can
 * share cached results only if they were made with the same `hash_key`. */
struct watch_filter *watch_filter_new(const struct peer_query *,
                                      const uint8_t hash_key[HASH_SHORT_KEY_BYTES]);
/* Returns true if the filter excludes this peer by its id. The filter may be NULL. */
bool watch_filter_excludes(const struct watch_filter *, const struct watch_facts *);
/* Returns true if the peer meets all conditions except `excludes`. A NULL filter accepts all listed
 * peers. Eight times as fast as selection_matches, which parses the record each time. */
bool watch_filter_passes(const struct watch_filter *, const struct watch_facts *);

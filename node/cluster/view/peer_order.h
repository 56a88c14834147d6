// SPDX-License-Identifier: Apache-2.0
/* peer_order.h - a set of peers sorted by id, stored as an array of blocks
 *
 * All nodes list peers in this order, so that a client can continue a list on any node. Lists are
 * read far more often than peers come and go. Arrays are the fastest to read, and splitting the
 * array into blocks limits how many peers an insertion has to move. */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/span.h"
#include "node/cluster/view/limits.h"

struct cells;
struct prng;
struct view_peer;

struct peer_order_block;

/* Index entry of a block. It contains the beginning of the block's first id, because reading the id
 * from the peer's record would cost three cache misses per step of a binary search. */
struct peer_order_entry {
    /* The first 8 bytes of the block's first id, big endian, padded with zeros. Unused for the
     * first block. */
    uint64_t prefix;
    struct peer_order_block *block;
};

struct peer_order {
    const struct cells *cells; /* the pool that holds the peers; blocks contain its slot numbers */
    struct peer_order_entry *blocks;
    size_t block_count, block_capacity;
    size_t count;
};

struct peer_order_place {
    size_t block, index;
};

/* Frees the blocks, and leaves an empty set. To create an empty set, zero the struct and set
 * `cells`. */
void peer_order_free(struct peer_order *);
/* Returns an independent set of the same peers. */
struct peer_order peer_order_copy(const struct peer_order *);
/* Adds a peer, whose id must not be in the set yet. This is only checked, by an assertion, when the
 * set is sorted. */
void peer_order_add(struct peer_order *, uint32_t reference);
/* Like peer_order_add, but faster for a large number of peers, because they are sorted together the
 * first time that another function needs the order. */
void peer_order_gather(struct peer_order *, uint32_t reference);
/* Removes a peer, which must be in the set. */
void peer_order_remove(struct peer_order *, uint32_t reference);
/* Returns the position of the first peer whose id is greater than `peer_id`. If `peer_id` is empty,
 * that is the first peer of all. */
struct peer_order_place peer_order_after(const struct peer_order *, struct span peer_id);
/* Returns the next peer and advances the position. Returns NULL at the end. */
struct view_peer *peer_order_next(const struct peer_order *, struct peer_order_place *);
/* Like peer_order_next, but in no particular order, which avoids sorting after many changes. Starts
 * again after the last peer. The set must not be empty. */
struct view_peer *peer_order_any(const struct peer_order *, struct peer_order_place *);
/* Returns the peer in a random slot of a random block, or NULL if that slot is empty. Every peer is
 * equally likely, however full its block is. No block is empty, so on average at least one probe in
 * PEER_ORDER_BLOCK_MAX finds a peer. The set must not be empty. */
struct view_peer *peer_order_probe(const struct peer_order *, struct prng *);

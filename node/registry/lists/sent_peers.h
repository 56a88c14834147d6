// SPDX-License-Identifier: Apache-2.0
/* sent_peers.h - the peers that a watching client has, sorted by ID
 *
 * They are kept in blocks, so that adding or removing one moves only a few others. */
#pragma once

#include "gossip/gossip.h"

struct sent_peer {
    struct blob *record; /* owned */
    uint32_t kept_in;    /* for the caller */
    bool is_orphaned;
};

/* Zeroed memory is an empty set. */
struct sent_peers {
    struct sent_block *blocks; /* none is empty */
    size_t block_count, count;
    size_t block, at; /* the cursor */
};

/* Returns the peer at the cursor, or NULL at the end. It is valid until the set changes. */
struct sent_peer *sent_peers_current(struct sent_peers *);
void sent_peers_advance(struct sent_peers *);
void sent_peers_rewind(struct sent_peers *);
/* Moves the cursor to the place of this record's ID, and returns the peer with that ID, or NULL.
 * It needs no search if that very record closely follows the cursor. */
struct sent_peer *sent_peers_seek(struct sent_peers *, const struct blob *record);
/* Adds a zeroed peer, for the caller to fill in, where sent_peers_seek has just found none. */
struct sent_peer *sent_peers_insert(struct sent_peers *);
/* Removes the peer at the cursor, and returns its record, which the caller releases. */
struct blob *sent_peers_remove(struct sent_peers *);
void sent_peers_free(struct sent_peers *);

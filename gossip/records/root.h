// SPDX-License-Identifier: Apache-2.0
/* root.h - the hash tree over a log's records, whose root is signed in a HEAD
 *
 * A record's key is the first 4 bytes of BLAKE2b("aurora-root-key", peer_id), as a big-endian
 * number. Each node of the tree covers the records whose keys start with the same 2d bits, where d
 * is its depth. They are sorted by (key, peer_id). The node's hash is:
 *
 *     for up to ROOT_LEAF_MAX records, or at depth ROOT_DEPTH_MAX:
 *         BLAKE2b("aurora-root-leaf", each record's signature, 64 bytes, and place, 1 byte)
 *     otherwise:
 *         BLAKE2b("aurora-root-node", hashes of the four children,
 *                 or 32 zero bytes for a child without records)
 *
 * A statement is identified by its signature and place (statement_place), because nobody can create
 * a second statement with the same ones (docs/internals/protocol.md, section 7.6). */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/span.h"
#include "crypto/hash.h"
#include "gossip/base/limits.h"

struct cells;

/* A node of the hash tree, which covers all records whose keys start with the same bits. A zeroed
 * struct is an empty node. */
struct root_node {
    struct hash hash; /* only valid if is_fresh */
    union {
        struct root_node *children; /* if is_split: array of ROOT_FANOUT children */
        uint32_t first;             /* if not is_split: linked list of the leaf's records */
    };
    uint32_t count;
    bool is_split;
    bool is_ordered; /* only for leaves: true if the list is sorted by (key, peer_id) */
    bool is_fresh;
};

uint32_t root_key_of(struct span peer_id);
/* Adds a record, which is given as a reference into the pool of entries. Its `key` must be set. */
void root_add(const struct cells *entries, struct root_node *, uint32_t reference);
void root_remove(const struct cells *entries, struct root_node *, uint32_t reference);
/* Computes the root. Only hashes the parts of the tree that have changed. */
void root_compute(const struct cells *entries, struct root_node *, struct hash *out);
/* Returns the number of heap bytes used by the nodes below this one. */
size_t root_bytes(const struct root_node *);
void root_free(struct root_node *);

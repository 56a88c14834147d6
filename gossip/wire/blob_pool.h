// SPDX-License-Identifier: Apache-2.0
/* blob_pool.h - stores blobs of the same size next to each other, to save memory
 *
 * malloc adds a header to each blob and rounds its size up, which wastes 16 bytes per record on
 * average. Only one thread may use a pool. Its blobs are ordinary blobs: any thread may release
 * them, even after the pool has been freed. */
#pragma once

#include <stdbool.h>
#include <stddef.h>

#include "gossip/wire/blob.h"

#define BLOB_SLAB_SLOTS 63 /* number of blobs that are allocated together */

struct blob_slab;

/* A zeroed struct is an empty pool. */
struct blob_pool {
    struct blob_slab **rings; /* for each size, a circular list of slabs, or NULL */
    size_t slot_count;        /* number of slots in all slabs, whether they are in use or not */
    size_t packed_count;      /* calls of blob_pool_pack since the last blob_pool_trim */
    bool is_sparse;           /* true if the last blob_pool_trim found many free slots */
};

/* Takes ownership of the caller's reference, and returns a blob with the same bytes. If that was
 * the only reference, moves the blob into the pool. The pool does not grow while more than a
 * quarter of its slots are free, because blobs of other sizes could not use them. */
struct blob *blob_pool_pack(struct blob_pool *, struct blob *);
/* Frees the slabs that contain no blobs. */
void blob_pool_trim(struct blob_pool *);
/* Frees the pool. A slab that still contains blobs is freed when the last of them is released. */
void blob_pool_free(struct blob_pool *);

// SPDX-License-Identifier: Apache-2.0
/* blob_pool.c - stores blobs of the same size next to each other, to save memory
 *
 * Each slab has one bit for each slot that is in use, and one for the pool's own reference. Only
 * the pool's thread sets bits, and whichever thread clears the last one frees the slab. So no lock
 * is needed, but the pool is not told about free slots, and has to search for them. */
#include "gossip/wire/blob_pool.h"

#include <stdalign.h>
#include <string.h>

#include "base/mem.h"
#include "gossip/base/limits.h"
#include "gossip/wire/blob_slab.h"

#define POOL_BIT UINT64_C(1)
#define RINGS    (STATEMENT_MAX_BYTES / alignof(struct blob) + 3)
/* How many slabs to search for a free slot. The next search continues where this one ended. */
#define SEARCH_SLABS 4
/* This many free slots never count as sparse, because each size needs a slab to begin with. */
#define SPARSE_FROM (8 * BLOB_SLAB_SLOTS)
/* Trimming visits every slab, so a large pool does it less often. */
#define TRIM_EVERY_MIN     256
#define TRIM_EVERY_DIVISOR 16

static uint64_t slab_used(const struct blob_slab *slab)
{
    return atomic_load_explicit(&slab->used, memory_order_acquire);
}

/* Turns the ring until its first slab has a free slot. Returns false if none was found. */
static bool ring_search(struct blob_slab **ring)
{
    for (int i = 0; *ring != NULL && i < SEARCH_SLABS; i++, *ring = (*ring)->next)
        if (slab_used(*ring) != UINT64_MAX)
            return true;
    return false;
}

/* Adds an empty slab to the ring, and makes it the first. */
static void ring_extend(struct blob_slab **ring, size_t bytes)
{
    struct blob_slab *slab = mem_resize(NULL, sizeof *slab + BLOB_SLAB_SLOTS * bytes);
    atomic_init(&slab->used, POOL_BIT);
    slab->next = *ring == NULL ? slab : (*ring)->next;
    if (*ring != NULL)
        (*ring)->next = slab;
    *ring = slab;
}

struct blob *blob_pool_pack(struct blob_pool *pool, struct blob *blob)
{
    size_t bytes = slab_slot_bytes(blob), index = bytes / alignof(struct blob);
    if (index >= RINGS || blob->has_life ||
        atomic_load_explicit(&blob->references, memory_order_acquire) != 1)
        return blob;
    if (pool->rings == NULL)
        pool->rings = mem_alloc(RINGS * sizeof(struct blob_slab *));
    if (++pool->packed_count > TRIM_EVERY_MIN + pool->slot_count / TRIM_EVERY_DIVISOR)
        blob_pool_trim(pool);
    struct blob_slab **ring = &pool->rings[index];
    if (!ring_search(ring)) {
        if (pool->is_sparse)
            return blob;
        ring_extend(ring, bytes);
        pool->slot_count += BLOB_SLAB_SLOTS;
    }
    unsigned slot = (unsigned)__builtin_ctzll(~slab_used(*ring));
    atomic_fetch_or_explicit(&(*ring)->used, UINT64_C(1) << slot, memory_order_relaxed);
    struct blob *packed = (void *)((*ring)->slots + (slot - 1) * bytes);
    atomic_init(&packed->references, 1);
    packed->len = blob->len;
    packed->has_life = false;
    packed->slot = slot & BLOB_SLAB_SLOTS;
    memcpy(packed->bytes, blob->bytes, blob->len);
    blob_release(blob);
    return packed;
}

/* Removes the empty slabs from a ring, or all of them. Returns the number of blobs that remain. */
static size_t ring_trim(struct blob_pool *pool, struct blob_slab **ring, bool is_all)
{
    struct blob_slab *next = *ring, *slab, **at = ring;
    uintptr_t first = (uintptr_t)*ring; /* may be freed before the ring returns to it */
    size_t count = 0;
    while ((slab = next) != NULL) {
        next = (uintptr_t)slab->next == first ? NULL : slab->next;
        if (is_all || slab_used(slab) == POOL_BIT) {
            pool->slot_count -= BLOB_SLAB_SLOTS;
            slab_clear(slab, POOL_BIT);
            continue;
        }
        for (uint64_t bits = slab_used(slab) & ~POOL_BIT; bits != 0; bits &= bits - 1)
            count++;
        *at = slab;
        at = &slab->next;
    }
    *at = at == ring ? NULL : *ring;
    return count;
}

static void pool_trim(struct blob_pool *pool, bool is_all)
{
    size_t count = 0;
    for (size_t i = 0; pool->rings != NULL && i < RINGS; i++)
        if (pool->rings[i] != NULL)
            count += ring_trim(pool, &pool->rings[i], is_all);
    pool->packed_count = 0;
    pool->is_sparse = pool->slot_count - count > SPARSE_FROM + pool->slot_count / 4;
}

void blob_pool_trim(struct blob_pool *pool)
{
    pool_trim(pool, false);
}

void blob_pool_free(struct blob_pool *pool)
{
    pool_trim(pool, true);
    mem_free(pool->rings);
    pool->rings = NULL;
}

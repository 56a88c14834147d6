// SPDX-License-Identifier: Apache-2.0
/* blob_slab.h - a block of memory for several blobs of the same size (blob_pool.h). Internal. */
#pragma once

#include <stdalign.h>

#include "base/mem.h"
#include "gossip/wire/blob.h"

struct blob_slab {
    /* Bit n is set while slot n is in use. Slots are numbered from 1, and bit 0 stands for the
     * pool's own reference. */
    _Atomic uint64_t used;
    struct blob_slab *next;
    uint8_t slots[];
};

static inline size_t slab_slot_bytes(const struct blob *blob)
{
    size_t align = alignof(struct blob);
    return (offsetof(struct blob, bytes) + blob->len + align - 1) / align * align;
}

/* Clears a bit of `used`, and frees the slab if it was the last one. */
static inline void slab_clear(struct blob_slab *slab, uint64_t bit)
{
    if (atomic_fetch_and_explicit(&slab->used, ~bit, memory_order_acq_rel) == bit)
        mem_free(slab);
}

/* Frees the slot of a blob that is in a slab. */
static inline void slab_vacate(struct blob *blob)
{
    size_t offset = offsetof(struct blob_slab, slots) + (blob->slot - 1u) * slab_slot_bytes(blob);
    slab_clear((void *)((uint8_t *)blob - offset), UINT64_C(1) << blob->slot);
}

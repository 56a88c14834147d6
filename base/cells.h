// SPDX-License-Identifier: Apache-2.0
/* cells.h - a pool of equally sized items, referred to by 32-bit numbers, which need half the space
 * of pointers
 *
 * Items never move. Memory is returned to the system only when the whole pool is freed. */
#pragma once

#include <stddef.h>
#include <stdint.h>

/* To create an empty pool, zero this struct and set item_bytes. */
struct cells {
    /* Size of an item: at least 4 bytes, or that of a pointer for cells_new, since freed items
     * store the link of the free list. */
    size_t item_bytes;
    char **pieces;
    uint32_t piece_count, piece_capacity;
    uint32_t fresh; /* highest reference used so far */
    uint32_t room;  /* number of items that fit into the memory allocated so far */
    uint32_t spare; /* first item of the free list, or 0 */
    void *unnamed;  /* free list of items that were allocated with cells_new, or NULL */
};

/* Allocates a zeroed item and stores its reference, which is never 0. */
void *cells_take(struct cells *, uint32_t *reference);
void cells_give(struct cells *, uint32_t reference);
/* Returns the item with this reference, which must be in use. */
void *cells_at(const struct cells *, uint32_t reference);
/* Allocates a zeroed item for callers that need a pointer but no reference. */
void *cells_new(struct cells *);
void cells_drop(struct cells *, void *item);
/* Returns the number of heap bytes that the pool uses. */
size_t cells_bytes(const struct cells *);
void cells_free(struct cells *);

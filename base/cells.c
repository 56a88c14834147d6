// SPDX-License-Identifier: Apache-2.0
/* cells.c - a pool of equally sized items, referred to by 32-bit numbers
 *
 * Memory is allocated in pieces. The first ones hold 8, 16, ... 128 items, and all others 256, so
 * that small pools stay small. Larger pieces would not fit into the gaps that growing tables leave
 * in the heap. */
#include "base/cells.h"

#include <assert.h>
#include <string.h>

#include "base/mem.h"

#define FIRST_BITS   3 /* the first piece holds 8 items */
#define MOST_BITS    8
#define MOST_ITEMS   (1u << MOST_BITS)
#define SMALL_PIECES (MOST_BITS - FIRST_BITS)

struct place {
    uint32_t piece, index;
};

/* Returns the piece that holds an item, and the item's index in it. References start at 1. Since
 * the first pieces double in size (8, 16, ... items), adding 7 makes each of them start at a power
 * of two. */
static struct place cell_place(uint32_t reference)
{
    uint32_t number = reference - 1 + (1u << FIRST_BITS);
    if (number >= MOST_ITEMS)
        return (struct place){number / MOST_ITEMS - 1 + SMALL_PIECES, number % MOST_ITEMS};
    uint32_t bits = 31 - (uint32_t)__builtin_clz(number);
    return (struct place){bits - FIRST_BITS, number - (1u << bits)};
}

static uint32_t piece_items(uint32_t piece)
{
    return piece < SMALL_PIECES ? 1u << (FIRST_BITS + piece) : MOST_ITEMS;
}

void *cells_at(const struct cells *cells, uint32_t reference)
{
    struct place place = cell_place(reference);
    assert(reference > 0 && reference <= cells->fresh);
    return cells->pieces[place.piece] + place.index * cells->item_bytes;
}

static void cells_grow(struct cells *cells)
{
    if (cells->piece_count == cells->piece_capacity) {
        cells->piece_capacity = cells->piece_capacity == 0 ? 4 : 2 * cells->piece_capacity;
        cells->pieces = mem_resize(cells->pieces, cells->piece_capacity * sizeof *cells->pieces);
    }
    uint32_t items = piece_items(cells->piece_count);
    cells->pieces[cells->piece_count++] = mem_alloc(items * cells->item_bytes);
    cells->room += items;
    /* Make sure that the number of items has not overflowed 32 bits. No table within the limits of
     * limits.h gets that large. */
    assert(cells->room > items || cells->piece_count == 1);
}

void *cells_take(struct cells *cells, uint32_t *reference)
{
    assert(cells->item_bytes >= sizeof cells->spare);
    if (cells->spare != 0) {
        *reference = cells->spare;
        void *item = cells_at(cells, cells->spare);
        memcpy(&cells->spare, item, sizeof cells->spare);
        memset(item, 0, cells->item_bytes);
        return item;
    }
    if (cells->fresh == cells->room)
        cells_grow(cells);
    *reference = ++cells->fresh;
    return cells_at(cells, *reference);
}

void cells_give(struct cells *cells, uint32_t reference)
{
    memcpy(cells_at(cells, reference), &cells->spare, sizeof cells->spare);
    cells->spare = reference;
}

void *cells_new(struct cells *cells)
{
    uint32_t reference;
    void *item = cells->unnamed;
    assert(cells->item_bytes >= sizeof cells->unnamed);
    if (item == NULL)
        return cells_take(cells, &reference);
    memcpy(&cells->unnamed, item, sizeof cells->unnamed);
    return memset(item, 0, cells->item_bytes);
}

void cells_drop(struct cells *cells, void *item)
{
    memcpy(item, &cells->unnamed, sizeof cells->unnamed);
    cells->unnamed = item;
}

size_t cells_bytes(const struct cells *cells)
{
    return cells->room * cells->item_bytes + cells->piece_capacity * sizeof *cells->pieces;
}

void cells_free(struct cells *cells)
{
    for (uint32_t i = 0; i < cells->piece_count; i++)
        mem_free(cells->pieces[i]);
    mem_free(cells->pieces);
    *cells = (struct cells){.item_bytes = cells->item_bytes};
}

// SPDX-License-Identifier: Apache-2.0
/* archetype_order.h - finds the largest archetypes without visiting all of them
 *
 * Clients may register millions of archetypes. Sorting or only counting them would keep an HTTP
 * thread busy for too long, so they are kept in a binary heap: most peers first, then by name. */
#pragma once

#include <stddef.h>

struct view_archetype;

/* To create an empty heap, zero the struct. */
struct archetype_order {
    /* The root is at index 1. The children of index i are at 2 * i and 2 * i + 1. */
    struct view_archetype **heap;
    size_t count, capacity;
};

void archetype_order_free(struct archetype_order *);
/* Moves the archetype to its place. Call this after each change of its number of peers. Adds the
 * archetype if it is new, and removes it if it has no peers. */
void archetype_order_update(struct archetype_order *, struct view_archetype *);
/* Writes the `most` largest archetypes to `out`, the largest first, or all if there are fewer.
 * Returns their number. Visits only these and their children in the heap. */
size_t archetype_order_largest(const struct archetype_order *, const struct view_archetype **out,
                               size_t most);

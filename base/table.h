// SPDX-License-Identifier: Apache-2.0
/* table.h - a hash table of pointers, keyed by a 64-bit hash
 *
 * Callers compare the keys in a TABLE_FOREACH loop. The core never iterates over a whole table,
 * because its behaviour must not depend on the order of items. Other code may iterate over `slots`,
 * skipping the empty ones. */
#pragma once

#include <stddef.h>
#include <stdint.h>

struct table_slot {
    uint64_t hash;
    void *item; /* NULL marks an empty slot */
};

struct table {
    struct table_slot *slots;
    size_t capacity; /* a power of two, or 0 */
    size_t count;
};

void table_free(struct table *);
void table_add(struct table *, uint64_t hash, void *item);
/* Removes an item, which must be in the table. */
void table_remove(struct table *, uint64_t hash, const void *item);
/* Iterates over the items with this hash. Set *cursor to 0 before the first call, and do not change
 * the table between calls. Returns NULL at the end. */
void *table_next(const struct table *, uint64_t hash, size_t *cursor);
/* Loops over the items with this hash. To search for an item, break out of the loop when it
 * matches. If none matches, `item` is NULL after the loop. */
#define TABLE_FOREACH(item, table, hash) \
    for (size_t cursor_ = 0; ((item) = table_next(table, hash, &cursor_)) != NULL;)

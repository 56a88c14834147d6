// SPDX-License-Identifier: Apache-2.0
/* refs.h - a hash table of 32-bit references (cells.h), with six bytes per slot
 *
 * For tables with up to a million items. It uses a quarter as much memory as table.h, and grows in
 * small parts, so that the node never pauses to move a million items. Callers compare the keys.
 * There is no way to iterate over the table, because nothing in the core may depend on its
 * order. */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct refs_slot {
    uint16_t hash;         /* the bits of the hash that follow the number of the part */
    uint16_t reference[2]; /* high and low half, to avoid padding; 0 marks an empty slot */
};

/* A part of the table, which is itself a hash table with open addressing and linear probing. */
struct refs_part {
    struct refs_slot *slots;
    uint32_t capacity, count;
};

/* A zeroed struct is an empty table. */
struct refs {
    struct refs_part *parts; /* NULL until the first reference is added */
    size_t count;
};

void refs_free(struct refs *);
/* Adds a reference. Only the lowest 24 bits of the hash are used, so they must be well distributed,
 * as they are with hash_short(). */
void refs_add(struct refs *, uint64_t hash, uint32_t reference);
/* Removes a reference, which must be in the table. */
void refs_remove(struct refs *, uint64_t hash, uint32_t reference);
/* Iterates over the references with this hash. Set *cursor to 0 before the first call, and do not
 * change the table between calls. Returns 0 at the end. Different keys can have the same hash, so
 * the caller must compare them. */
uint32_t refs_next(const struct refs *, uint64_t hash, size_t *cursor);
/* Returns the number of heap bytes that the table uses. */
size_t refs_bytes(const struct refs *);

// SPDX-License-Identifier: Apache-2.0
/* refs.c - a hash table of 32-bit references, split into parts
 *
 * Doubling a single table of a million items would block the node for a tenth of a second and leave
 * the table half empty. So there are 512 parts with their own slots, and only one of them grows at
 * a time: by a quarter, when it is 80% full. */
#include "base/refs.h"

#include <assert.h>

#include "base/mem.h"

#define PART_BITS 9
#define PARTS     (1u << PART_BITS)
/* A table with more items than this is split into parts. Splitting a larger one would take too
 * long, because all items move at once. */
#define SINGLE_MAX     4096
#define FIRST_CAPACITY 8

/* Returns the slot where the search for a hash begins. The highest bits of the hash have already
 * selected the part, so they are skipped. The capacity need not be a power of two. */
static uint32_t slot_home(const struct refs_part *part, uint32_t hash)
{
    uint32_t rest = part->is_of_many ? hash << PART_BITS : hash;
    return (uint32_t)((uint64_t)rest * part->capacity >> 32);
}

static struct refs_part *part_of(const struct refs *refs, uint32_t hash)
{
    return &refs->parts[refs->part_count == 1 ? 0 : hash >> (32 - PART_BITS)];
}

static uint32_t slot_after(const struct refs_part *part, uint32_t at)
{
    return at + 1 < part->capacity ? at + 1 : 0;
}

static void slot_put(struct refs_part *part, struct refs_slot slot)
{
    uint32_t at = slot_home(part, slot.hash);
    while (part->slots[at].reference != 0)
        at = slot_after(part, at);
    part->slots[at] = slot;
}

static void part_resize(struct refs_part *part, uint32_t capacity)
{
    struct refs_part old = *part;
    assert(capacity > old.count);
    part->capacity = capacity;
    part->slots = mem_alloc(capacity * sizeof *part->slots);
    for (uint32_t i = 0; i < old.capacity; i++)
        if (old.slots[i].reference != 0)
            slot_put(part, old.slots[i]);
    mem_free(old.slots);
}

static void part_add(struct refs_part *part, struct refs_slot slot)
{
    if (5 * (part->count + 1) > 4 * part->capacity)
        part_resize(part, part->capacity + part->capacity / 4 + FIRST_CAPACITY);
    slot_put(part, slot);
    part->count++;
    assert(part->count < part->capacity); /* there must be an empty slot, where searches end */
}

static void parts_make(struct refs *refs, uint32_t count)
{
    refs->parts = mem_alloc(count * sizeof *refs->parts);
    refs->part_count = count;
    for (uint32_t i = 0; i < count; i++)
        refs->parts[i].is_of_many = count > 1;
}

static void parts_split(struct refs *refs)
{
    struct refs_part *single = refs->parts;
    parts_make(refs, PARTS);
    for (uint32_t i = 0; i < single->capacity; i++)
        if (single->slots[i].reference != 0)
            part_add(part_of(refs, single->slots[i].hash), single->slots[i]);
    mem_free(single->slots);
    mem_free(single);
}

void refs_free(struct refs *refs)
{
    for (uint32_t i = 0; i < refs->part_count; i++)
        mem_free(refs->parts[i].slots);
    mem_free(refs->parts);
    *refs = (struct refs){0};
}

void refs_add(struct refs *refs, uint64_t hash, uint32_t reference)
{
    assert(reference != 0);
    if (refs->part_count == 0)
        parts_make(refs, 1);
    else if (refs->part_count == 1 && refs->count == SINGLE_MAX)
        parts_split(refs);
    part_add(part_of(refs, (uint32_t)hash), (struct refs_slot){(uint32_t)hash, reference});
    refs->count++;
}

/* Empties a slot and moves later items back, like table_remove (Knuth's algorithm R). */
static void slot_empty(struct refs_part *part, uint32_t hole)
{
    for (uint32_t next = slot_after(part, hole); part->slots[next].reference != 0;
         next = slot_after(part, next)) {
        uint32_t home = slot_home(part, part->slots[next].hash);
        uint32_t round = part->capacity;
        /* Leave an item in place if its search starts after the hole: moved into the hole, it could
         * no longer be found. */
        if ((next + round - home) % round < (next + round - hole) % round)
            continue;
        part->slots[hole] = part->slots[next];
        hole = next;
    }
    part->slots[hole] = (struct refs_slot){0};
}

void refs_remove(struct refs *refs, uint64_t hash, uint32_t reference)
{
    assert(refs->count > 0);
    struct refs_part *part = part_of(refs, (uint32_t)hash);
    uint32_t at = slot_home(part, (uint32_t)hash);
    while (part->slots[at].reference != reference) {
        assert(part->slots[at].reference != 0); /* the reference must be in the table */
        at = slot_after(part, at);
    }
    slot_empty(part, at);
    part->count--;
    refs->count--;
    if (part->capacity > 4 * FIRST_CAPACITY && part->count < part->capacity / 4)
        part_resize(part, part->capacity / 2);
}

uint32_t refs_next(const struct refs *refs, uint64_t hash, size_t *cursor)
{
    if (refs->count == 0)
        return 0;
    const struct refs_part *part = part_of(refs, (uint32_t)hash);
    if (part->capacity == 0)
        return 0;
    size_t at = slot_home(part, (uint32_t)hash) + *cursor;
    if (at >= part->capacity)
        at -= part->capacity;
    assert(*cursor < part->capacity);
    for (;; at = slot_after(part, (uint32_t)at)) {
        const struct refs_slot *slot = &part->slots[at];
        if (slot->reference == 0)
            return 0; /* the cursor stays here, so another call returns 0 again */
        ++*cursor;
        if (slot->hash == (uint32_t)hash)
            return slot->reference;
    }
}

size_t refs_bytes(const struct refs *refs)
{
    size_t bytes = refs->part_count * sizeof *refs->parts;
    for (uint32_t i = 0; i < refs->part_count; i++)
        bytes += refs->parts[i].capacity * sizeof *refs->parts[i].slots;
    return bytes;
}

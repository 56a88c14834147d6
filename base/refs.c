// SPDX-License-Identifier: Apache-2.0
/* refs.c - a hash table of 32-bit references, split into parts
 *
 * Doubling a single table of a million items would block the node for a tenth of a second and leave
 * the table half empty. So there are 256 parts with their own slots, and only one of them grows at
 * a time: by a quarter, when it is 80% full. */
#include "base/refs.h"

#include <assert.h>

#include "base/mem.h"

#define PARTS          256
#define SLOT_HASH_BITS 16
#define FIRST_CAPACITY 4

static uint32_t slot_reference(struct refs_slot slot)
{
    return (uint32_t)slot.reference[0] << 16 | slot.reference[1];
}

/* Returns the slot where the search for a hash begins. The capacity need not be a power of two. */
static uint32_t slot_home(const struct refs_part *part, uint16_t hash)
{
    return (uint32_t)((uint64_t)hash * part->capacity >> SLOT_HASH_BITS);
}

static struct refs_part *part_of(const struct refs *refs, uint64_t hash)
{
    return &refs->parts[(hash >> SLOT_HASH_BITS) % PARTS];
}

static uint32_t slot_after(const struct refs_part *part, uint32_t at)
{
    return at + 1 < part->capacity ? at + 1 : 0;
}

static void slot_put(struct refs_part *part, struct refs_slot slot)
{
    uint32_t at = slot_home(part, slot.hash);
    while (slot_reference(part->slots[at]) != 0)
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
        if (slot_reference(old.slots[i]) != 0)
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

void refs_free(struct refs *refs)
{
    for (uint32_t i = 0; refs->parts != NULL && i < PARTS; i++)
        mem_free(refs->parts[i].slots);
    mem_free(refs->parts);
    *refs = (struct refs){0};
}

void refs_add(struct refs *refs, uint64_t hash, uint32_t reference)
{
    struct refs_slot slot = {(uint16_t)hash, {(uint16_t)(reference >> 16), (uint16_t)reference}};
    assert(reference != 0);
    if (refs->parts == NULL)
        refs->parts = mem_alloc(PARTS * sizeof *refs->parts);
    part_add(part_of(refs, hash), slot);
    refs->count++;
}

/* Empties a slot and moves later items back, like table_remove (Knuth's algorithm R). */
static void slot_empty(struct refs_part *part, uint32_t hole)
{
    for (uint32_t next = slot_after(part, hole); slot_reference(part->slots[next]) != 0;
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
    struct refs_part *part = part_of(refs, hash);
    uint32_t at = slot_home(part, (uint16_t)hash);
    while (slot_reference(part->slots[at]) != reference) {
        assert(slot_reference(part->slots[at]) != 0); /* the reference must be in the table */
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
    const struct refs_part *part = part_of(refs, hash);
    if (part->capacity == 0)
        return 0;
    size_t at = slot_home(part, (uint16_t)hash) + *cursor;
    if (at >= part->capacity)
        at -= part->capacity;
    assert(*cursor < part->capacity);
    for (;; at = slot_after(part, (uint32_t)at)) {
        const struct refs_slot *slot = &part->slots[at];
        if (slot_reference(*slot) == 0)
            return 0; /* the cursor stays here, so another call returns 0 again */
        ++*cursor;
        if (slot->hash == (uint16_t)hash)
            return slot_reference(*slot);
    }
}

size_t refs_bytes(const struct refs *refs)
{
    size_t bytes = 0;
    for (uint32_t i = 0; refs->parts != NULL && i < PARTS; i++)
        bytes += sizeof *refs->parts + refs->parts[i].capacity * sizeof *refs->parts[i].slots;
    return bytes;
}

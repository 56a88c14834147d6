// SPDX-License-Identifier: Apache-2.0
/* heap.c - the 4-ary heap of scheduled events */
#include "sim/base/heap.h"

#include "sim/base/memory.h"

#include <assert.h>
#include <stdlib.h>

enum { ARITY = 4 };

static bool heap_is_before(const struct heap_slot *a, const struct heap_slot *b)
{
    return a->at_us != b->at_us ? a->at_us < b->at_us : a->order < b->order;
}

static void heap_put(struct heap *heap, size_t at, struct heap_slot slot)
{
    heap->slots[at] = slot;
    if (slot.order % 2 == 0)
        slot.entry->place = at + 1;
}

static void sift_up(struct heap *heap, size_t at, struct heap_slot slot)
{
    while (at > 0) {
        size_t parent = (at - 1) / ARITY;

        if (!heap_is_before(&slot, &heap->slots[parent]))
            break;
        heap_put(heap, at, heap->slots[parent]);
        at = parent;
    }
    heap_put(heap, at, slot);
}

static void sift_down(struct heap *heap, size_t at, struct heap_slot slot)
{
    for (;;) {
        size_t child = at * ARITY + 1, first = child;
        size_t end = child + ARITY < heap->count ? child + ARITY : heap->count;

        if (child >= heap->count)
            break;
        while (++child < end)
            if (heap_is_before(&heap->slots[child], &heap->slots[first]))
                first = child;
        if (!heap_is_before(&heap->slots[first], &slot))
            break;
        heap_put(heap, at, heap->slots[first]);
        at = first;
    }
    heap_put(heap, at, slot);
}

/* Inserts a slot at the free index `at`, then moves it up or down to restore the heap order. */
static void heap_seat(struct heap *heap, size_t at, struct heap_slot slot)
{
    if (at > 0 && heap_is_before(&slot, &heap->slots[(at - 1) / ARITY]))
        sift_up(heap, at, slot);
    else
        sift_down(heap, at, slot);
}

static struct heap_slot slot_new(struct heap *heap, struct heap_entry *entry, uint64_t at_us)
{
    return (struct heap_slot){at_us, 2 * heap->sequence++ + (entry->kind == HEAP_PACKET), entry};
}

void heap_free(struct heap *heap)
{
    free(heap->slots);
    *heap = (struct heap){0};
}

void heap_insert(struct heap *heap, struct heap_entry *entry, uint64_t at_us)
{
    assert(entry->place == 0);
    if (heap->count == heap->capacity) {
        heap->capacity = heap->capacity ? heap->capacity * 2 : 64;
        heap->slots = memory_resize(heap->slots, heap->capacity * sizeof(*heap->slots));
    }
    heap->count++;
    sift_up(heap, heap->count - 1, slot_new(heap, entry, at_us));
}

void heap_move(struct heap *heap, struct heap_entry *entry, uint64_t at_us)
{
    assert(entry->place > 0 && entry->place <= heap->count);
    heap_seat(heap, entry->place - 1, slot_new(heap, entry, at_us));
}

static void take_out(struct heap *heap, size_t at)
{
    heap->slots[at].entry->place = 0;
    heap->count--;
    if (at < heap->count)
        heap_seat(heap, at, heap->slots[heap->count]);
}

void heap_remove(struct heap *heap, struct heap_entry *entry)
{
    assert(entry->place > 0 && entry->place <= heap->count);
    assert(heap->slots[entry->place - 1].entry == entry);
    take_out(heap, entry->place - 1);
}

uint64_t heap_next_us(const struct heap *heap)
{
    return heap->count ? heap->slots[0].at_us : UINT64_MAX;
}

struct heap_entry *heap_pop(struct heap *heap)
{
    struct heap_entry *entry = heap->count ? heap->slots[0].entry : NULL;

    if (entry != NULL)
        take_out(heap, 0);
    return entry;
}

uint64_t heap_due_us(const struct heap *heap, const struct heap_entry *entry)
{
    assert(entry->place <= heap->count);
    return entry->place ? heap->slots[entry->place - 1].at_us : UINT64_MAX;
}

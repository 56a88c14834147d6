// SPDX-License-Identifier: Apache-2.0
/* timers.c - all timers of the core, in a heap ordered by deadline */
#include "base/timers.h"

#include <assert.h>

#include "base/mem.h"

#define HEAP_FIRST_CAPACITY 16
/* Number of children per heap node. Four are faster than two, because there are fewer levels:
 * comparing neighbouring slots is cheap, but each level that a timer moves costs a write to the
 * timer itself, elsewhere in memory. */
#define ARITY 4

/* Timers with the same deadline fire in the order in which they were set. A heap alone does not
 * guarantee this, and simulator runs must be repeatable. */
static bool slot_before(const struct timer_slot *a, const struct timer_slot *b)
{
    return a->at_ms != b->at_ms ? a->at_ms < b->at_ms : a->order < b->order;
}

static void heap_place(struct timers *timers, size_t index, struct timer_slot slot)
{
    timers->heap[index] = slot;
    slot.timer->slot = (uint32_t)(index + 1);
}

static void heap_rise(struct timers *timers, size_t index, struct timer_slot slot)
{
    while (index > 0) {
        size_t parent = (index - 1) / ARITY;
        if (!slot_before(&slot, &timers->heap[parent]))
            break;
        heap_place(timers, index, timers->heap[parent]);
        index = parent;
    }
    heap_place(timers, index, slot);
}

static void heap_sink(struct timers *timers, size_t index, struct timer_slot slot)
{
    for (;;) {
        size_t child = ARITY * index + 1, first = child;
        size_t end = child + ARITY < timers->count ? child + ARITY : timers->count;
        while (++child < end)
            if (slot_before(&timers->heap[child], &timers->heap[first]))
                first = child;
        if (first >= timers->count || !slot_before(&timers->heap[first], &slot))
            break;
        heap_place(timers, index, timers->heap[first]);
        index = first;
    }
    heap_place(timers, index, slot);
}

/* Puts a timer into the empty slot at `index`, then moves it up or down to its place. */
static void heap_settle(struct timers *timers, size_t index, struct timer_slot slot)
{
    if (index > 0 && slot_before(&slot, &timers->heap[(index - 1) / ARITY]))
        heap_rise(timers, index, slot);
    else
        heap_sink(timers, index, slot);
}

static void heap_grow(struct timers *timers)
{
    if (timers->count < timers->capacity)
        return;
    size_t capacity = timers->capacity == 0 ? HEAP_FIRST_CAPACITY : 2 * timers->capacity;
    assert(capacity < UINT32_MAX);
    timers->heap = mem_resize(timers->heap, capacity * sizeof *timers->heap);
    timers->capacity = capacity;
}

void timers_free(struct timers *timers)
{
    for (size_t i = 0; i < timers->count; i++)
        timers->heap[i].timer->slot = 0;
    mem_free(timers->heap);
    *timers = (struct timers){0};
}

void timer_set(struct timers *timers, struct timer *timer, enum timer_kind kind, uint64_t at_ms)
{
    assert(kind != 0);
    assert(timer->slot == 0 || timers->heap[timer->slot - 1].timer == timer);
    struct timer_slot slot = {at_ms, ++timers->order, timer};
    timer->at_ms = at_ms;
    timer->kind = (uint16_t)kind;
    if (timer->slot == 0) {
        heap_grow(timers);
        heap_rise(timers, timers->count++, slot);
    } else {
        heap_settle(timers, timer->slot - 1, slot);
    }
}

void timer_cancel(struct timers *timers, struct timer *timer)
{
    if (timer->slot == 0)
        return;
    size_t index = timer->slot - 1;
    assert(index < timers->count && timers->heap[index].timer == timer);
    timer->slot = 0;
    struct timer_slot last = timers->heap[--timers->count];
    if (last.timer != timer)
        heap_settle(timers, index, last);
}

bool timer_is_set(const struct timer *timer)
{
    return timer->slot != 0;
}

struct timer *timers_pop(struct timers *timers, uint64_t now_ms)
{
    if (timers->count == 0 || timers->heap[0].at_ms > now_ms)
        return NULL;
    struct timer *due = timers->heap[0].timer;
    timer_cancel(timers, due);
    assert(!timer_is_set(due));
    return due;
}

uint64_t timers_next_ms(const struct timers *timers)
{
    return timers->count == 0 ? UINT64_MAX : timers->heap[0].at_ms;
}

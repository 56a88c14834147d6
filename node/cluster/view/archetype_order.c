// SPDX-License-Identifier: Apache-2.0
/* archetype_order.c - finds the largest archetypes without visiting all of them */
#include "node/cluster/view/archetype_order.h"

#include <assert.h>
#include <string.h>

#include "base/mem.h"
#include "node/cluster/view/view.h"

#define HEAP_FIRST_CAPACITY 16

static bool is_before(const struct view_archetype *one, const struct view_archetype *other)
{
    if (one->peers.count != other->peers.count)
        return one->peers.count > other->peers.count;
    return span_compare(one->name, other->name) < 0;
}

static void archetype_put(struct archetype_order *order, size_t at,
                          struct view_archetype *archetype)
{
    order->heap[at] = archetype;
    archetype->place = (uint32_t)at;
}

/* Puts an archetype into the empty slot `at`, then moves it up or down to its place. */
static void archetype_settle(struct archetype_order *order, size_t at,
                             struct view_archetype *archetype)
{
    for (; at > 1 && is_before(archetype, order->heap[at / 2]); at /= 2)
        archetype_put(order, at, order->heap[at / 2]);
    for (size_t child; (child = 2 * at) <= order->count; at = child) {
        if (child < order->count && is_before(order->heap[child + 1], order->heap[child]))
            child++;
        if (!is_before(order->heap[child], archetype))
            break;
        archetype_put(order, at, order->heap[child]);
    }
    archetype_put(order, at, archetype);
}

/* Adds an empty slot at the end, and returns its index. */
static size_t slot_append(struct archetype_order *order)
{
    if (++order->count >= order->capacity) {
        order->capacity = order->capacity == 0 ? HEAP_FIRST_CAPACITY : 2 * order->capacity;
        assert(order->capacity <= UINT32_MAX);
        order->heap = mem_resize(order->heap, order->capacity * sizeof order->heap[0]);
    }
    return order->count;
}

void archetype_order_free(struct archetype_order *order)
{
    mem_free(order->heap);
    *order = (struct archetype_order){0};
}

void archetype_order_update(struct archetype_order *order, struct view_archetype *archetype)
{
    if (archetype->peers.count > 0) {
        size_t at = archetype->place > 0 ? archetype->place : slot_append(order);

        archetype_settle(order, at, archetype);
        return;
    }
    assert(order->heap[archetype->place] == archetype);
    struct view_archetype *last = order->heap[order->count--];
    if (last != archetype)
        archetype_settle(order, archetype->place, last);
    archetype->place = 0;
}

/* Inserts the archetype at index `at` of the heap, if there is one, into the sorted list `out`. If
 * the list is full, drops its last item. Returns the new length. */
static size_t list_insert(const struct archetype_order *order, size_t at,
                          const struct view_archetype **out, size_t len, size_t most)
{
    size_t low = 0, high = len;

    if (at > order->count)
        return len;
    while (low < high) {
        size_t middle = low + (high - low) / 2;

        if (is_before(out[middle], order->heap[at]))
            low = middle + 1;
        else
            high = middle;
    }
    if (low == most)
        return len;
    len += len < most;
    memmove(out + low + 1, out + low, (len - 1 - low) * sizeof out[0]);
    out[low] = order->heap[at];
    return len;
}

size_t archetype_order_largest(const struct archetype_order *order,
                               const struct view_archetype **out, size_t most)
{
    size_t len = list_insert(order, 1, out, 0, most);

    /* No archetype in the heap is larger than its parent. So the next largest is either already in
     * `out`, or a child of an archetype in `out`. */
    for (size_t i = 0; i < len; i++) {
        size_t child = 2 * (size_t)out[i]->place;

        len = list_insert(order, child, out, len, most);
        len = list_insert(order, child + 1, out, len, most);
    }
    return len;
}

// SPDX-License-Identifier: Apache-2.0
/* peer_order.c - a set of peers sorted by id, stored as an array of blocks */
#include "node/cluster/view/peer_order.h"

#include <assert.h>
#include <string.h>

#include "base/cells.h"
#include "base/mem.h"
#include "base/prng.h"
#include "node/cluster/view/peer_sort.h"
#include "node/cluster/view/view.h"

/* Initial capacity of a block. Small, because many archetypes have only one peer. */
#define BLOCK_FIRST_CAPACITY 4
/* Up to this many new peers are inserted one by one, which is faster than sorting their block. */
#define INSERTED_MAX 8

/* A block of peers, here with two new ones at its end:
 *
 *   b  d  f  m │ k  c │ .  .
 *      sorted ─┘      │    └─ capacity
 *        count ─┘
 *
 * New peers stay unsorted at the end until the block is read or full. Then they are sorted
 * together, because finding the right place for each peer would read the records of six others.
 * That took a fifth of the time when a node received a million peers. Except in the very first
 * block, the peer with the lowest id always comes first.
 *
 * After peer_order_gather, none of the blocks is sorted: all peers are in order of arrival. */
struct peer_order_block {
    uint16_t sorted, count, capacity; /* a block is never empty, except during peer_order_add */
    uint32_t peers[];
};

static struct span id_at(const struct peer_order *order, const struct peer_order_block *block,
                         size_t index)
{
    return view_peer_id(cells_at(order->cells, block->peers[index]));
}

void peer_order_free(struct peer_order *order)
{
    for (size_t i = 0; i < order->block_count; i++)
        mem_free(order->blocks[i].block);
    mem_free(order->blocks);
    *order = (struct peer_order){.cells = order->cells};
}

struct peer_order peer_order_copy(const struct peer_order *order)
{
    struct peer_order copy = *order;

    if (order->block_capacity == 0)
        return copy;
    copy.blocks = mem_alloc(order->block_capacity * sizeof copy.blocks[0]);
    for (size_t i = 0; i < order->block_count; i++) {
        const struct peer_order_block *block = order->blocks[i].block;
        size_t bytes = sizeof *block + block->capacity * sizeof block->peers[0];

        copy.blocks[i].prefix = order->blocks[i].prefix;
        copy.blocks[i].block = memcpy(mem_alloc(bytes), block, bytes);
    }
    return copy;
}

/* Returns the number of sorted peers in the block whose id is not greater than `peer_id`. */
static size_t block_rank(const struct peer_order *order, const struct peer_order_block *block,
                         struct span peer_id)
{
    size_t low = 0, high = block->sorted;

    while (low < high) {
        size_t middle = low + (high - low) / 2;

        if (span_compare(id_at(order, block, middle), peer_id) <= 0)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

static void block_sort(const struct peer_order *order, struct peer_order_block *block)
{
    if (block->count - block->sorted > INSERTED_MAX) {
        peer_sort(order->cells, block->peers, block->count);
        block->sorted = block->count;
    }
    for (; block->sorted < block->count; block->sorted++) {
        uint32_t reference = block->peers[block->sorted];
        size_t at = block_rank(order, block, id_at(order, block, block->sorted));

        memmove(block->peers + at + 1, block->peers + at, (block->sorted - at) * sizeof reference);
        block->peers[at] = reference;
    }
}

/* Updates the block's index entry. Call this after the block's first peer has changed. */
static void block_begins(const struct peer_order *order, size_t at)
{
    order->blocks[at].prefix = peer_id_key(id_at(order, order->blocks[at].block, 0), 0);
}

static bool is_gathered(const struct peer_order *order)
{
    return order->block_count > 0 && order->blocks[order->block_count - 1].block->sorted == 0;
}

/* Sorts the peers added by peer_order_gather, if any. Call this before using the order. */
static void order_settle(const struct peer_order *order)
{
    if (!is_gathered(order))
        return;
    uint32_t *all = mem_alloc(order->count * sizeof *all), *next = all;
    for (size_t at = 0; at < order->block_count; at++) {
        const struct peer_order_block *block = order->blocks[at].block;

        memcpy(next, block->peers, block->count * sizeof *next);
        next += block->count;
    }
    peer_sort(order->cells, all, order->count);
    next = all;
    for (size_t at = 0; at < order->block_count; at++) {
        struct peer_order_block *block = order->blocks[at].block;

        memcpy(block->peers, next, block->count * sizeof *next);
        next += block->count;
        block->sorted = block->count;
        block_begins(order, at);
    }
    mem_free(all);
}

static bool begins_above(const struct peer_order *order, size_t at, uint64_t prefix,
                         struct span peer_id)
{
    const struct peer_order_entry *entry = &order->blocks[at];

    if (entry->prefix != prefix)
        return entry->prefix > prefix;
    return span_compare(id_at(order, entry->block, 0), peer_id) > 0;
}

/* Returns the block that contains this id, if any does: the last block whose first id is not
 * greater, or else the first block. */
static size_t block_find(const struct peer_order *order, struct span peer_id)
{
    size_t low = 1, high = order->block_count;
    uint64_t prefix = peer_id_key(peer_id, 0);

    if (high <= 1)
        return 0;
    if (!begins_above(order, high - 1, prefix, peer_id))
        return high - 1;
    while (low < high) {
        size_t middle = low + (high - low) / 2;

        if (begins_above(order, middle, prefix, peer_id))
            high = middle;
        else
            low = middle + 1;
    }
    return low - 1;
}

static struct peer_order_block *block_resize(struct peer_order_block *block, size_t capacity)
{
    struct peer_order_block *resized =
        mem_resize(block, sizeof *block + capacity * sizeof block->peers[0]);

    if (block == NULL)
        resized->count = resized->sorted = 0;
    resized->capacity = (uint16_t)capacity;
    return resized;
}

static void block_insert(struct peer_order *order, size_t at, struct peer_order_block *block)
{
    if (order->block_count == order->block_capacity) {
        order->block_capacity = order->block_capacity == 0 ? 1 : 2 * order->block_capacity;
        order->blocks = mem_resize(order->blocks, order->block_capacity * sizeof order->blocks[0]);
    }
    memmove(order->blocks + at + 1, order->blocks + at,
            (order->block_count - at) * sizeof order->blocks[0]);
    order->blocks[at] = (struct peer_order_entry){0, block};
    order->block_count++;
}

/* Splits a full block: moves its upper half into a new block right after it. */
static void block_halve(struct peer_order *order, size_t at)
{
    struct peer_order_block *full = order->blocks[at].block;
    uint16_t moved = full->count / 2, kept = (uint16_t)(full->count - moved);
    struct peer_order_block *upper = block_resize(NULL, moved + BLOCK_FIRST_CAPACITY);

    assert(full->sorted == full->count);
    memcpy(upper->peers, full->peers + kept, moved * sizeof upper->peers[0]);
    upper->count = upper->sorted = moved;
    full->count = full->sorted = kept;
    block_insert(order, at + 1, upper);
    block_begins(order, at + 1);
    order->blocks[at].block = block_resize(full, kept + BLOCK_FIRST_CAPACITY);
}

/* Appends an empty block, to which the caller must add a peer. */
static size_t block_append(struct peer_order *order)
{
    block_insert(order, order->block_count, block_resize(NULL, BLOCK_FIRST_CAPACITY));
    return order->block_count - 1;
}

/* Returns true if the id is greater than all ids in the set. `at` is the block that it belongs
 * to. */
static bool is_last(const struct peer_order *order, size_t at, struct span peer_id)
{
    struct peer_order_block *block = order->blocks[at].block;

    block_sort(order, block);
    return at + 1 == order->block_count &&
           span_compare(id_at(order, block, block->count - 1u), peer_id) < 0;
}

static void block_grow(struct peer_order *order, size_t at)
{
    struct peer_order_block *block = order->blocks[at].block;
    size_t capacity = block->capacity + block->capacity / 8u + BLOCK_FIRST_CAPACITY;

    order->blocks[at].block =
        block_resize(block, capacity < PEER_ORDER_BLOCK_MAX ? capacity : PEER_ORDER_BLOCK_MAX);
}

/* Returns the index of the block that this id belongs to, after making room for one more peer in
 * it. */
static size_t block_open(struct peer_order *order, struct span peer_id)
{
    if (order->block_count == 0)
        return block_append(order);
    size_t at = block_find(order, peer_id);
    if (order->blocks[at].block->count == PEER_ORDER_BLOCK_MAX) {
        /* If ids arrive in ascending order, append a block instead of splitting the last one. After
         * a split, the lower half would stay half empty forever, so the set would take twice the
         * memory. */
        if (is_last(order, at, peer_id))
            return block_append(order);
        block_halve(order, at);
        return block_find(order, peer_id);
    }
    if (order->blocks[at].block->count == order->blocks[at].block->capacity)
        block_grow(order, at);
    return at;
}

static void order_append(struct peer_order *order, uint32_t reference)
{
    size_t last = order->block_count == 0 ? block_append(order) : order->block_count - 1;
    if (order->blocks[last].block->count == PEER_ORDER_BLOCK_MAX)
        last = block_append(order);
    else if (order->blocks[last].block->count == order->blocks[last].block->capacity)
        block_grow(order, last);
    struct peer_order_block *block = order->blocks[last].block;
    block->peers[block->count++] = reference;
    order->count++;
}

static void order_insert(struct peer_order *order, uint32_t reference)
{
    order_settle(order);
    size_t at_block = block_open(order, view_peer_id(cells_at(order->cells, reference)));
    struct peer_order_block *block = order->blocks[at_block].block;

    assert(block->count < block->capacity);
    block->peers[block->count++] = reference;
    order->count++;
    if (block->count > 1)
        return;
    block->sorted = 1;
    block_begins(order, at_block);
}

void peer_order_gather(struct peer_order *order, uint32_t reference)
{
    if (order->count == 0 || is_gathered(order))
        order_append(order, reference);
    else
        order_insert(order, reference);
}

void peer_order_add(struct peer_order *order, uint32_t reference)
{
    if (order->count < PEER_ORDER_GATHERED_MAX)
        peer_order_gather(order, reference);
    else
        order_insert(order, reference);
}

static size_t block_index(const struct peer_order_block *block, uint32_t reference)
{
    size_t at = 0;

    while (at < block->count && block->peers[at] != reference)
        at++;
    return at;
}

void peer_order_remove(struct peer_order *order, uint32_t reference)
{
    assert(order->count > 0);
    order_settle(order);
    size_t at_block = block_find(order, view_peer_id(cells_at(order->cells, reference)));
    struct peer_order_block *block = order->blocks[at_block].block;
    size_t at = block_index(block, reference);

    assert(at < block->count);
    block->count--;
    block->sorted = (uint16_t)(block->sorted - (at < block->sorted));
    memmove(block->peers + at, block->peers + at + 1, (block->count - at) * sizeof block->peers[0]);
    order->count--;
    if (block->count > 0) {
        if (at > 0)
            return;
        block_sort(order, block);
        block_begins(order, at_block);
        return;
    }
    mem_free(block);
    order->block_count--;
    memmove(order->blocks + at_block, order->blocks + at_block + 1,
            (order->block_count - at_block) * sizeof order->blocks[0]);
}

struct peer_order_place peer_order_after(const struct peer_order *order, struct span peer_id)
{
    if (order->block_count == 0 || peer_id.len == 0)
        return (struct peer_order_place){0, 0};
    order_settle(order);
    size_t block = block_find(order, peer_id);
    block_sort(order, order->blocks[block].block);
    return (struct peer_order_place){block, block_rank(order, order->blocks[block].block, peer_id)};
}

struct view_peer *peer_order_next(const struct peer_order *order, struct peer_order_place *place)
{
    if (place->index == 0)
        order_settle(order);
    while (place->block < order->block_count) {
        struct peer_order_block *block = order->blocks[place->block].block;

        block_sort(order, block);
        if (place->index < block->count)
            return cells_at(order->cells, block->peers[place->index++]);
        place->block++;
        place->index = 0;
    }
    return NULL;
}

struct view_peer *peer_order_any(const struct peer_order *order, struct peer_order_place *place)
{
    assert(order->count > 0);
    while (place->index == order->blocks[place->block].block->count) {
        place->block = (place->block + 1) % order->block_count;
        place->index = 0;
    }
    return cells_at(order->cells, order->blocks[place->block].block->peers[place->index++]);
}

struct view_peer *peer_order_probe(const struct peer_order *order, struct prng *prng)
{
    assert(order->count > 0);
    const struct peer_order_block *block =
        order->blocks[prng_below(prng, (uint32_t)order->block_count)].block;
    uint32_t slot = prng_below(prng, PEER_ORDER_BLOCK_MAX);

    return slot < block->count ? cells_at(order->cells, block->peers[slot]) : NULL;
}

// SPDX-License-Identifier: Apache-2.0
/* peer_sort.c - sorts a large array of peers by id
 *
 * Ids often share a prefix, and the eight bytes after it tell nearly all of them apart. So these
 * bytes are copied from the records, and sorted. Comparing whole ids would read each record about
 * 20 times. */
#include "node/cluster/view/peer_sort.h"

#include <assert.h>
#include <endian.h>
#include <stdlib.h>
#include <string.h>

#include "base/cells.h"
#include "base/mem.h"
#include "node/cluster/view/view.h"

#define FETCHED_TOGETHER 128
/* Roughly where the part of the id that is needed ends in a record's body. */
#define ID_END_BYTES 48

struct keyed {
    uint64_t key;
    uint32_t reference;
};

uint64_t peer_id_key(struct span peer_id, size_t at)
{
    uint64_t key = 0;

    assert(at <= peer_id.len);
    if (peer_id.len - at >= sizeof key) {
        memcpy(&key, peer_id.data + at, sizeof key);
        return be64toh(key);
    }
    for (size_t i = at; i < at + sizeof key; i++)
        key = key << 8 | (i < peer_id.len ? peer_id.data[i] : 0);
    return key;
}

static struct span keyed_id(const struct cells *cells, const struct keyed *peer)
{
    return view_peer_id(cells_at(cells, peer->reference));
}

/* Loads the ids of these peers into the CPU cache in parallel. Reading them one after the other
 * would wait for two cache misses per peer, which takes longer than the sorting. */
static void keyed_fetch(const struct cells *cells, const struct keyed *peers, size_t count)
{
    for (size_t i = 0; i < count; i++)
        __builtin_prefetch(cells_at(cells, peers[i].reference));
    for (size_t i = 0; i < count; i++) {
        const struct view_peer *peer = cells_at(cells, peers[i].reference);

        __builtin_prefetch(peer->record);
        __builtin_prefetch(peer->record->bytes + STATEMENT_SIGNATURE_BYTES);
        __builtin_prefetch(peer->record->bytes + STATEMENT_SIGNATURE_BYTES + ID_END_BYTES);
    }
}

/* Returns the length of the longest common prefix of all ids. */
static size_t keyed_common_bytes(const struct cells *cells, const struct keyed *peers, size_t count)
{
    struct span first = keyed_id(cells, &peers[0]);
    size_t common = first.len;

    for (size_t i = 0; i < count; i++) {
        if (i % FETCHED_TOGETHER == 0)
            keyed_fetch(cells, peers + i,
                        count - i < FETCHED_TOGETHER ? count - i : FETCHED_TOGETHER);
        struct span peer_id = keyed_id(cells, &peers[i]);
        while (common > peer_id.len || memcmp(peer_id.data, first.data, common) != 0)
            common--;
    }
    return common;
}

static int keyed_compare(const void *a, const void *b)
{
    const struct keyed *left = a, *right = b;

    return (left->key > right->key) - (left->key < right->key);
}

/* Sorts by the eight bytes after the common prefix, then recursively sorts each group of peers that
 * have the same bytes there. The recursion ends because all ids differ, and contain no zero
 * bytes. */
static void keyed_sort(const struct cells *cells, struct keyed *peers, size_t count)
{
    size_t common = keyed_common_bytes(cells, peers, count), end;

    for (size_t i = 0; i < count; i++)
        peers[i].key = peer_id_key(keyed_id(cells, &peers[i]), common);
    qsort(peers, count, sizeof peers[0], keyed_compare);
    for (size_t i = 0; i < count; i = end) {
        for (end = i + 1; end < count && peers[end].key == peers[i].key; end++)
            assert(!span_equal(keyed_id(cells, &peers[i]), keyed_id(cells, &peers[end])));
        if (end - i > 1)
            keyed_sort(cells, peers + i, end - i);
    }
}

void peer_sort(const struct cells *cells, uint32_t *references, size_t count)
{
    if (count < 2)
        return;
    struct keyed *peers = mem_alloc(count * sizeof *peers);
    for (size_t i = 0; i < count; i++)
        peers[i].reference = references[i];
    keyed_sort(cells, peers, count);
    for (size_t i = 0; i < count; i++)
        references[i] = peers[i].reference;
    mem_free(peers);
}

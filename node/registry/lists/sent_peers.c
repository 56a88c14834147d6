// SPDX-License-Identifier: Apache-2.0
/* sent_peers.c - the peers that a watching client has, sorted by ID */
#include "node/registry/lists/sent_peers.h"

#include <string.h>

#include "base/mem.h"

#define SENT_BLOCK_MAX 128

struct sent_block {
    struct sent_peer *peers;
    size_t count;
};

struct sent_peer *sent_peers_current(struct sent_peers *set)
{
    if (set->block < set->block_count && set->at == set->blocks[set->block].count) {
        set->block++;
        set->at = 0;
    }
    return set->block < set->block_count ? &set->blocks[set->block].peers[set->at] : NULL;
}

void sent_peers_advance(struct sent_peers *set)
{
    set->at++;
}

void sent_peers_rewind(struct sent_peers *set)
{
    set->block = set->at = 0;
}

static int sent_peer_order(const struct sent_peer *peer, struct span id)
{
    return span_compare(statement_peer_id_of(blob_span(peer->record)), id);
}

struct sent_peer *sent_peers_seek(struct sent_peers *set, const struct blob *record)
{
    if (sent_peers_current(set) != NULL)
        for (struct sent_block *near = &set->blocks[set->block]; set->at < near->count; set->at++)
            if (near->peers[set->at].record == record)
                return &near->peers[set->at];
    if (set->count == 0)
        return NULL;
    struct span id = statement_peer_id_of(blob_span(record));
    sent_peers_rewind(set);
    for (size_t end = set->block_count; set->block + 1 < end;) {
        size_t middle = (set->block + end) / 2;

        if (sent_peer_order(set->blocks[middle].peers, id) <= 0)
            set->block = middle;
        else
            end = middle;
    }
    struct sent_block *block = &set->blocks[set->block];
    for (size_t end = block->count; set->at < end;) {
        size_t middle = (set->at + end) / 2;
        int order = sent_peer_order(&block->peers[middle], id);

        if (order == 0)
            return &block->peers[set->at = middle];
        if (order < 0)
            set->at = middle + 1;
        else
            end = middle;
    }
    return NULL;
}

static struct sent_block *sent_peers_add_block(struct sent_peers *set, size_t at)
{
    set->blocks = mem_resize(set->blocks, (set->block_count + 1) * sizeof *set->blocks);
    memmove(set->blocks + at + 1, set->blocks + at,
            (set->block_count++ - at) * sizeof *set->blocks);
    set->blocks[at] = (struct sent_block){0};
    return &set->blocks[at];
}

static void sent_block_resize(struct sent_block *block, size_t count)
{
    block->count = count;
    block->peers = mem_resize(block->peers, count * sizeof *block->peers);
}

static void sent_peers_split(struct sent_peers *set)
{
    struct sent_block *second = sent_peers_add_block(set, set->block + 1), *first = second - 1;
    size_t half = SENT_BLOCK_MAX / 2;

    sent_block_resize(second, half);
    memcpy(second->peers, first->peers + half, half * sizeof *first->peers);
    sent_block_resize(first, half);
    if (set->at > half) {
        set->block++;
        set->at -= half;
    }
}

struct sent_peer *sent_peers_insert(struct sent_peers *set)
{
    if (set->count++ == 0)
        (void)sent_peers_add_block(set, 0);
    if (set->blocks[set->block].count == SENT_BLOCK_MAX)
        sent_peers_split(set);
    struct sent_block *block = &set->blocks[set->block];
    sent_block_resize(block, block->count + 1);
    struct sent_peer *peer = &block->peers[set->at];
    memmove(peer + 1, peer, (block->count - set->at - 1) * sizeof *peer);
    *peer = (struct sent_peer){0};
    return peer;
}

struct blob *sent_peers_remove(struct sent_peers *set)
{
    struct sent_block *block = &set->blocks[set->block];
    struct sent_peer *peer = &block->peers[set->at];
    struct blob *record = peer->record;

    set->count--;
    if (block->count > 1) {
        memmove(peer, peer + 1, (block->count - set->at - 1) * sizeof *peer);
        sent_block_resize(block, block->count - 1);
    } else {
        mem_free(block->peers);
        memmove(block, block + 1, (--set->block_count - set->block) * sizeof *block);
    }
    return record;
}

void sent_peers_free(struct sent_peers *set)
{
    for (size_t i = 0; i < set->block_count; i++) {
        for (size_t k = 0; k < set->blocks[i].count; k++)
            blob_release(set->blocks[i].peers[k].record);
        mem_free(set->blocks[i].peers);
    }
    mem_free(set->blocks);
}

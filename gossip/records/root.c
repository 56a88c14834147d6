// SPDX-License-Identifier: Apache-2.0
/* root.c - the hash tree over a log's records, whose root is signed in a HEAD
 *
 * After a change, one leaf with about 17 signatures has to be hashed again, along with the nodes
 * above it (six in a log of 100,000 records). If a log has no more than ROOT_LEAF_MAX records, its
 * tree is a single leaf inside struct log.
 *
 * The records in a leaf form a linked list through their entries, because arrays would need more
 * memory. New records are added at the front, and the leaf is sorted when its hash is needed.
 * Inserting them in order would mean a cache miss for each record in the leaf, and hashing reads
 * all of them anyway. */
#include "gossip/records/root.h"

#include <assert.h>
#include <string.h>

#include "base/cells.h"
#include "base/mem.h"
#include "crypto/number.h"
#include "gossip/records/log.h"

#define KEY_BITS   32
#define DIGIT_BITS 2
static_assert(ROOT_FANOUT == 1 << DIGIT_BITS, "a digit of the key names a child");
static_assert(ROOT_DEPTH_MAX * DIGIT_BITS == KEY_BITS, "a key ends where the tree does");

uint32_t root_key_of(struct span peer_id)
{
    struct hash hash;
    hash_of("aurora-root-key", peer_id.data, peer_id.len, &hash);
    return (uint32_t)(number_from_bytes(hash.bytes) >> 32);
}

static unsigned key_digit(uint32_t key, unsigned depth)
{
    assert(depth < ROOT_DEPTH_MAX);
    return key >> (KEY_BITS - DIGIT_BITS * (depth + 1)) & (ROOT_FANOUT - 1);
}

/* --- Structure of the tree --- */

static bool entry_is_before(const struct entry *a, const struct entry *b)
{
    if (a->key != b->key)
        return a->key < b->key;
    struct span left = entry_peer_id(a), right = entry_peer_id(b);
    int order = memcmp(left.data, right.data, left.len < right.len ? left.len : right.len);
    return order != 0 ? order < 0 : left.len < right.len;
}

static struct entry *entry_at(const struct cells *entries, uint32_t reference)
{
    return cells_at(entries, reference);
}

static void chain_add(const struct cells *entries, struct root_node *leaf, uint32_t reference)
{
    assert(!leaf->is_split);
    entry_at(entries, reference)->next_in_leaf = leaf->first;
    leaf->first = reference;
    leaf->count++;
    leaf->is_ordered = leaf->is_fresh = false;
}

/* Sorts a leaf with insertion sort, which is fast because leaves are short and mostly sorted. */
static void leaf_order(const struct cells *entries, struct root_node *leaf)
{
    uint32_t left = leaf->first, reference;
    uint32_t *last = &leaf->first; /* refers to the record that was inserted last */
    assert(!leaf->is_split);
    if (leaf->is_ordered)
        return;
    leaf->first = 0;
    while ((reference = left) != 0) {
        struct entry *entry = entry_at(entries, reference);
        left = entry->next_in_leaf;
        bool is_after_last = *last != 0 && entry_is_before(entry_at(entries, *last), entry);
        uint32_t *at = is_after_last ? last : &leaf->first;
        while (*at != 0 && entry_is_before(entry_at(entries, *at), entry))
            at = &entry_at(entries, *at)->next_in_leaf;
        assert(*at == 0 || entry_is_before(entry, entry_at(entries, *at)));
        entry->next_in_leaf = *at;
        *at = reference;
        last = at;
    }
    leaf->is_ordered = true;
}

static void leaf_split(const struct cells *entries, struct root_node *node, unsigned depth)
{
    struct root_node *children = mem_alloc(ROOT_FANOUT * sizeof *children);
    uint32_t left = node->first, reference;
    while ((reference = left) != 0) {
        const struct entry *entry = entry_at(entries, reference);
        left = entry->next_in_leaf;
        chain_add(entries, &children[key_digit(entry->key, depth)], reference);
    }
    node->children = children;
    node->is_split = true;
    for (unsigned i = 0; i < ROOT_FANOUT && depth + 1 < ROOT_DEPTH_MAX; i++)
        if (children[i].count > ROOT_LEAF_MAX)
            leaf_split(entries, &children[i], depth + 1);
}

/* Turns a node back into a leaf that contains all records of its subtree, because few are left. */
static void node_merge(const struct cells *entries, struct root_node *node)
{
    if (!node->is_split)
        return;
    struct root_node *children = node->children;
    uint32_t first = 0, *at = &first;
    for (unsigned i = 0; i < ROOT_FANOUT; i++) {
        node_merge(entries, &children[i]);
        *at = children[i].first;
        while (*at != 0)
            at = &entry_at(entries, *at)->next_in_leaf;
    }
    mem_free(children);
    node->is_split = node->is_ordered = node->is_fresh = false;
    node->first = first;
}

void root_add(const struct cells *entries, struct root_node *node, uint32_t reference)
{
    const struct entry *entry = entry_at(entries, reference);
    unsigned depth = 0;
    assert(!entry->is_delete);
    for (; node->is_split; depth++) {
        node->count++;
        node->is_fresh = false;
        node = &node->children[key_digit(entry->key, depth)];
    }
    chain_add(entries, node, reference);
    if (node->count > ROOT_LEAF_MAX && depth < ROOT_DEPTH_MAX)
        leaf_split(entries, node, depth);
}

void root_remove(const struct cells *entries, struct root_node *node, uint32_t reference)
{
    struct entry *entry = entry_at(entries, reference);
    assert(!entry->is_delete);
    for (unsigned depth = 0; node->is_split; depth++) {
        if (node->count <= ROOT_LEAF_MAX + 1) {
            node_merge(entries, node);
            break;
        }
        node->count--;
        node->is_fresh = false;
        node = &node->children[key_digit(entry->key, depth)];
    }
    uint32_t *at = &node->first;
    while (*at != reference) {
        assert(*at != 0);
        at = &entry_at(entries, *at)->next_in_leaf;
    }
    *at = entry->next_in_leaf;
    entry->next_in_leaf = 0;
    node->count--;
    node->is_fresh = false;
}

void root_free(struct root_node *node)
{
    for (unsigned i = 0; node->is_split && i < ROOT_FANOUT; i++)
        root_free(&node->children[i]);
    if (node->is_split)
        mem_free(node->children);
    *node = (struct root_node){0};
}

size_t root_bytes(const struct root_node *node)
{
    size_t bytes = 0;
    for (unsigned i = 0; node->is_split && i < ROOT_FANOUT; i++)
        bytes += sizeof *node + root_bytes(&node->children[i]);
    return bytes;
}

/* --- Hashes --- */

static void leaf_hash(const struct cells *entries, uint32_t first, struct hash *out)
{
    struct hash_state state;
    hash_begin(&state, "aurora-root-leaf");
    while (first != 0) {
        const struct entry *entry = entry_at(entries, first);
        uint8_t bytes[STATEMENT_SIGNATURE_BYTES + 1];
        memcpy(bytes, entry->blob->bytes, STATEMENT_SIGNATURE_BYTES);
        bytes[STATEMENT_SIGNATURE_BYTES] = statement_place(entry->blob->bytes);
        hash_update(&state, bytes, sizeof bytes);
        first = entry->next_in_leaf;
    }
    hash_end(&state, out);
}

/* Prefetches the records of all leaves among the children, in parallel. They are scattered in
 * memory, so otherwise there would be two cache misses for each record. In a large log, these take
 * longer than the hashing. */
static void leaves_fetch(const struct cells *entries, const struct root_node *children)
{
    uint32_t next[ROOT_FANOUT];
    bool is_more = true;
    for (unsigned i = 0; i < ROOT_FANOUT; i++)
        next[i] = children[i].is_split || children[i].is_fresh ? 0 : children[i].first;
    while (is_more) {
        is_more = false;
        for (unsigned i = 0; i < ROOT_FANOUT; i++) {
            if (next[i] == 0)
                continue;
            const struct entry *entry = entry_at(entries, next[i]);
            __builtin_prefetch(entry->blob->bytes);
            __builtin_prefetch(entry->blob->bytes + STATEMENT_SIGNATURE_BYTES);
            next[i] = entry->next_in_leaf;
            is_more = true;
        }
    }
}

static const struct hash *node_hash(const struct cells *entries, struct root_node *node)
{
    struct hash children[ROOT_FANOUT] = {0};
    if (node->is_fresh)
        return &node->hash;
    if (node->is_split) {
        leaves_fetch(entries, node->children);
        for (unsigned i = 0; i < ROOT_FANOUT; i++)
            if (node->children[i].count > 0)
                children[i] = *node_hash(entries, &node->children[i]);
        hash_of("aurora-root-node", children, sizeof children, &node->hash);
    } else {
        leaf_order(entries, node);
        leaf_hash(entries, node->first, &node->hash);
    }
    node->is_fresh = true;
    return &node->hash;
}

void root_compute(const struct cells *entries, struct root_node *root, struct hash *out)
{
    *out = *node_hash(entries, root);
}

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

static void chain_add(struct root_node *leaf, struct entry *entry)
{
    assert(!leaf->is_split);
    entry->next_in_leaf = leaf->first;
    leaf->first = entry;
    leaf->count++;
    leaf->is_ordered = leaf->is_fresh = false;
}

/* Sorts a leaf with insertion sort, which is fast because leaves are short and mostly sorted. */
static void leaf_order(struct root_node *leaf)
{
    struct entry *left = leaf->first, *entry;
    struct entry **last = &leaf->first; /* points to the record that was inserted last */
    assert(!leaf->is_split);
    if (leaf->is_ordered)
        return;
    leaf->first = NULL;
    while ((entry = left) != NULL) {
        left = entry->next_in_leaf;
        struct entry **at = *last != NULL && entry_is_before(*last, entry) ? last : &leaf->first;
        while (*at != NULL && entry_is_before(*at, entry))
            at = &(*at)->next_in_leaf;
        assert(*at == NULL || entry_is_before(entry, *at));
        entry->next_in_leaf = *at;
        *at = entry;
        last = at;
    }
    leaf->is_ordered = true;
}

static void leaf_split(struct root_node *node, unsigned depth)
{
    struct root_node *children = mem_alloc(ROOT_FANOUT * sizeof *children);
    struct entry *left = node->first, *entry;
    while ((entry = left) != NULL) {
        left = entry->next_in_leaf;
        chain_add(&children[key_digit(entry->key, depth)], entry);
    }
    node->children = children;
    node->is_split = true;
    for (unsigned i = 0; i < ROOT_FANOUT && depth + 1 < ROOT_DEPTH_MAX; i++)
        if (children[i].count > ROOT_LEAF_MAX)
            leaf_split(&children[i], depth + 1);
}

/* Turns a node back into a leaf that contains all records of its subtree, because few are left. */
static void node_merge(struct root_node *node)
{
    if (!node->is_split)
        return;
    struct root_node *children = node->children;
    struct entry *first = NULL;
    struct entry **at = &first;
    for (unsigned i = 0; i < ROOT_FANOUT; i++) {
        node_merge(&children[i]);
        *at = children[i].first;
        while (*at != NULL)
            at = &(*at)->next_in_leaf;
    }
    mem_free(children);
    node->is_split = node->is_ordered = node->is_fresh = false;
    node->first = first;
}

void root_add(struct root_node *node, struct entry *entry)
{
    unsigned depth = 0;
    assert(!entry->is_delete);
    for (; node->is_split; depth++) {
        node->count++;
        node->is_fresh = false;
        node = &node->children[key_digit(entry->key, depth)];
    }
    chain_add(node, entry);
    if (node->count > ROOT_LEAF_MAX && depth < ROOT_DEPTH_MAX)
        leaf_split(node, depth);
}

void root_remove(struct root_node *node, struct entry *entry)
{
    assert(!entry->is_delete);
    for (unsigned depth = 0; node->is_split; depth++) {
        if (node->count <= ROOT_LEAF_MAX + 1) {
            node_merge(node);
            break;
        }
        node->count--;
        node->is_fresh = false;
        node = &node->children[key_digit(entry->key, depth)];
    }
    struct entry **at = &node->first;
    while (*at != entry) {
        assert(*at != NULL);
        at = &(*at)->next_in_leaf;
    }
    *at = entry->next_in_leaf;
    entry->next_in_leaf = NULL;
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

static void leaf_hash(const struct entry *first, size_t count, struct hash *out)
{
    struct hash_state state;
    hash_begin(&state, "aurora-root-leaf");
    for (; count > 0; count--, first = first->next_in_leaf) {
        uint8_t place = statement_place(first->blob->bytes);
        hash_update(&state, first->blob->bytes, STATEMENT_SIGNATURE_BYTES);
        hash_update(&state, &place, sizeof place);
    }
    hash_end(&state, out);
}

/* Prefetches the records of all leaves among the children, in parallel. They are scattered in
 * memory, so otherwise there would be two cache misses for each record. In a large log, these take
 * longer than the hashing. */
static void leaves_fetch(const struct root_node *children)
{
    const struct entry *next[ROOT_FANOUT];
    bool is_more = true;
    for (unsigned i = 0; i < ROOT_FANOUT; i++)
        next[i] = children[i].is_split || children[i].is_fresh ? NULL : children[i].first;
    while (is_more) {
        is_more = false;
        for (unsigned i = 0; i < ROOT_FANOUT; i++) {
            if (next[i] == NULL)
                continue;
            __builtin_prefetch(next[i]->blob->bytes);
            __builtin_prefetch(next[i]->blob->bytes + STATEMENT_SIGNATURE_BYTES);
            next[i] = next[i]->next_in_leaf;
            is_more = true;
        }
    }
}

static const struct hash *node_hash(struct root_node *node)
{
    struct hash children[ROOT_FANOUT] = {0};
    if (node->is_fresh)
        return &node->hash;
    if (node->is_split) {
        leaves_fetch(node->children);
        for (unsigned i = 0; i < ROOT_FANOUT; i++)
            if (node->children[i].count > 0)
                children[i] = *node_hash(&node->children[i]);
        hash_of("aurora-root-node", children, sizeof children, &node->hash);
    } else {
        leaf_order(node);
        leaf_hash(node->first, node->count, &node->hash);
    }
    node->is_fresh = true;
    return &node->hash;
}

void root_compute(struct root_node *root, struct hash *out)
{
    *out = *node_hash(root);
}

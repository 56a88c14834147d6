// SPDX-License-Identifier: Apache-2.0
/* blob_store.c - shares verified statements between simulated nodes. This file is not linked into
 * the daemon. */
#include "gossip/wire/blob_store.h"

#include <assert.h>
#include <string.h>

#include "base/mem.h"

struct verified {
    struct blob *blob;
    uint64_t hash;
    struct key_public signer;
    struct sign_scope scope;
};

/* The hash key may be public, because only the simulator uses a store. It is fixed, so that
 * simulations are repeatable. */
static uint64_t bytes_hash(struct span bytes)
{
    static const uint8_t key[HASH_SHORT_KEY_BYTES] = "aurora blobs";
    return hash_short(bytes.data, bytes.len, key);
}

static void verified_free(struct verified *entry)
{
    blob_release(entry->blob);
    mem_free(entry);
}

void blob_store_free(struct blob_store *store)
{
    if (store == NULL)
        return;
    for (size_t i = 0; i < store->count; i++)
        verified_free(store->list[i]);
    table_free(&store->by_bytes);
    mem_free(store->list);
    mem_free(store);
}

static struct verified *store_search(const struct blob_store *store, uint64_t hash,
                                     struct span bytes, const struct key_public *signer,
                                     const struct sign_scope *scope)
{
    struct verified *entry;
    TABLE_FOREACH(entry, &store->by_bytes, hash)
        if (span_equal(blob_span(entry->blob), bytes) &&
            memcmp(&entry->signer, signer, sizeof *signer) == 0 &&
            memcmp(&entry->scope, scope, sizeof *scope) == 0)
            break;
    return entry;
}

static struct blob *store_find(struct blob_store *store, struct span bytes,
                               const struct key_public *signer, const struct sign_scope *scope)
{
    uint64_t hash = bytes_hash(bytes);
    struct verified *entry = store_search(store, hash, bytes, signer, scope);
    return entry == NULL ? NULL : blob_retain(entry->blob);
}

static void store_grow(struct blob_store *store)
{
    if (store->count < store->capacity)
        return;
    store->capacity = store->capacity == 0 ? 64 : 2 * store->capacity;
    store->list = mem_resize(store->list, store->capacity * sizeof(struct verified *));
}

static void store_add(struct blob_store *store, struct blob *blob, const struct key_public *signer,
                      const struct sign_scope *scope)
{
    uint64_t hash = bytes_hash(blob_span(blob));
    if (store_search(store, hash, blob_span(blob), signer, scope) == NULL) {
        struct verified *entry = mem_alloc(sizeof *entry);
        *entry = (struct verified){blob_retain(blob), hash, *signer, *scope};
        store_grow(store);
        store->list[store->count++] = entry;
        table_add(&store->by_bytes, hash, entry);
        assert(store->by_bytes.count == store->count);
    }
}

struct blob_store *blob_store_new(void)
{
    struct blob_store *store = mem_alloc(sizeof *store);
    store->find = store_find;
    store->add = store_add;
    return store;
}

void blob_store_sweep(struct blob_store *store)
{
    size_t kept = 0;
    for (size_t i = 0; i < store->count; i++) {
        struct verified *entry = store->list[i];
        /* Keep blobs that are still in use elsewhere. If the store holds the only reference, nobody
         * else can add one, so it is safe to free the blob. */
        if (atomic_load_explicit(&entry->blob->references, memory_order_acquire) > 1) {
            store->list[kept++] = entry;
            continue;
        }
        table_remove(&store->by_bytes, entry->hash, entry);
        verified_free(entry);
    }
    store->count = kept;
    assert(store->by_bytes.count == store->count);
}

// SPDX-License-Identifier: Apache-2.0
/* blob.c - immutable, reference-counted statement bytes */
#include "gossip/wire/blob.h"

#include <assert.h>
#include <stdalign.h>
#include <string.h>

#include "base/mem.h"
#include "gossip/wire/blob_slab.h"
#include "gossip/wire/blob_store.h"
#include "gossip/wire/statement.h"

static size_t life_at(size_t len)
{
    size_t align = alignof(struct life *);
    return (offsetof(struct blob, bytes) + len + align - 1) / align * align;
}

struct life **blob_life(struct blob *blob)
{
    void *place = (char *)blob + life_at(blob->len);
    return blob->has_life ? place : NULL;
}

struct blob *blob_new(struct span bytes)
{
    assert(bytes.len <= UINT16_MAX);
    bool has_life = statement_kind_of(bytes) == STATEMENT_ALIVE;
    struct blob *blob = has_life ? mem_alloc(life_at(bytes.len) + sizeof(struct life *))
                                 : mem_resize(NULL, offsetof(struct blob, bytes) + bytes.len);
    blob->slot = 0;
    atomic_init(&blob->references, 1);
    blob->len = (uint16_t)bytes.len;
    blob->has_life = has_life;
    memcpy(blob->bytes, bytes.data, bytes.len);
    return blob;
}

struct blob *blob_retain(struct blob *blob)
{
    /* Relaxed ordering is enough: the caller already holds a reference. */
    unsigned before = atomic_fetch_add_explicit(&blob->references, 1, memory_order_relaxed);
    assert(before > 0 && before < UINT32_MAX);
    (void)before;
    return blob;
}

void blob_release(struct blob *blob)
{
    if (blob == NULL)
        return;
    unsigned before = atomic_fetch_sub_explicit(&blob->references, 1, memory_order_acq_rel);
    assert(before > 0);
    if (before != 1)
        return;
    if (blob->has_life)
        mem_free(*blob_life(blob));
    if (blob->slot != 0)
        slab_vacate(blob);
    else
        mem_free(blob);
}

struct blob *blob_store_find(struct blob_store *store, struct span bytes,
                             const struct key_public *signer, const struct sign_scope *scope)
{
    return store->find(store, bytes, signer, scope);
}

void blob_store_add(struct blob_store *store, struct blob *blob, const struct key_public *signer,
                    const struct sign_scope *scope)
{
    store->add(store, blob, signer, scope);
}

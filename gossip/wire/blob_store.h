// SPDX-License-Identifier: Apache-2.0
/* blob_store.h - the layout of a blob store (blob.h), for blob.c and blob_store.c only */
#pragma once

#include "base/table.h"
#include "gossip/wire/blob.h"

/* Verified statements, in a hash table for lookups, and in a list for blob_store_sweep, which needs
 * a stable order. */
struct blob_store {
    /* The core calls blob_store.c through these pointers, so that the daemon does not link it. */
    struct blob *(*find)(struct blob_store *, struct span, const struct key_public *,
                         const struct sign_scope *);
    void (*add)(struct blob_store *, struct blob *, const struct key_public *,
                const struct sign_scope *);
    struct table by_bytes;
    struct verified **list;
    size_t count;
    size_t capacity;
};

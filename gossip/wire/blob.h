// SPDX-License-Identifier: Apache-2.0
/* blob.h - the bytes of a signed statement: immutable, reference-counted, shared between threads */
#pragma once

#include <stdatomic.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/span.h"
#include "crypto/hash.h"
#include "crypto/key.h"
#include "crypto/sign.h"

struct life;

/* The bytes are a signature and the body that it covers (statement.h). The reference count is
 * atomic because the daemon's HTTP threads also hold references. A short text that is shared in the
 * same way, such as why a peer has failed, is a blob too. */
struct blob {
    atomic_uint references;
    uint16_t len;
    uint8_t has_life : 1; /* true for an ALIVE: a pointer to its parsed form follows the bytes */
    uint8_t slot : 6;     /* position in a slab (blob_pool.h), or 0 if allocated separately */
    uint8_t bytes[];
};

/* Creates a blob with a copy of these bytes. The caller owns the reference. */
struct blob *blob_new(struct span bytes);
struct blob *blob_retain(struct blob *blob);
/* Releases a reference, and frees the blob when no references remain. `blob` may be NULL. */
void blob_release(struct blob *blob);

/* Returns where an ALIVE blob stores the pointer to its parsed form (life.c), which the blob then
 * owns. Returns NULL for other statements: there are too many of them to spend memory on this. */
struct life **blob_life(struct blob *);

static inline struct span blob_span(const struct blob *blob)
{
    return span_of(blob->bytes, blob->len);
}

/* Shares identical statements between simulated nodes, and remembers that their signatures were
 * verified, so that a simulation of a thousand nodes verifies each statement only once. The daemon
 * uses no store. Not thread-safe. */
struct blob_store;
struct blob_store *blob_store_new(void);
/* Frees the store. Blobs that are referenced elsewhere stay allocated. */
void blob_store_free(struct blob_store *store);
/* Returns a new reference to a blob with these bytes, or NULL if there is none whose signature was
 * verified for this signer and cluster (`scope`). The bytes determine the signing domain. */
struct blob *blob_store_find(struct blob_store *store, struct span bytes,
                             const struct key_public *signer, const struct sign_scope *scope);
/* Adds a blob whose signature this process has verified or made. The store keeps its own
 * reference. */
void blob_store_add(struct blob_store *store, struct blob *blob, const struct key_public *signer,
                    const struct sign_scope *scope);
/* Frees blobs that are not in use outside the store. Call this from time to time. */
void blob_store_sweep(struct blob_store *store);

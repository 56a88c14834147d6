// SPDX-License-Identifier: Apache-2.0
/* spares.h - recycles memory that one thread allocates and other threads free
 *
 * Everything that crosses the bridge is allocated by one thread and freed by another. This is the
 * slowest case for malloc, because the memory does not return to the cache of the thread that needs
 * it. Instead, freed items are passed back to that thread without a lock and reused. */
#pragma once

#include <stddef.h>

#define SPARES_KEPT_MAX 256 /* maximum number of free items to keep for reuse */

struct spare;

struct spares {
    size_t item_bytes;
    struct spare *own;                /* free items, used only by the allocating thread */
    _Atomic(struct spare *) returned; /* free items, returned by other threads */
};

void spares_init(struct spares *, size_t item_bytes);
/* Frees the pool. Call this after all items have been returned. */
void spares_free(struct spares *);
/* Returns uninitialised memory. Items larger than item_bytes are allocated normally and not
 * recycled. Only one thread may call this. */
void *spares_take(struct spares *, size_t bytes);
/* Frees an item by returning it to its pool. NULL is allowed. Any thread may call this. */
void spares_give(void *item);

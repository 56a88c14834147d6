// SPDX-License-Identifier: Apache-2.0
/* spares.c - recycles memory that one thread allocates and other threads free */
#include "node/cluster/bridge/spares.h"

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

#include "base/mem.h"

struct spare {
    union {
        /* The pool that the item returns to, or NULL if it is too large to recycle. */
        struct spares *home;
        struct spare *next;
    };
    uint64_t item[]; /* aligned for any struct that is stored in it */
};

static void chain_free(struct spare *spare)
{
    while (spare != NULL) {
        struct spare *next = spare->next;

        mem_free(spare);
        spare = next;
    }
}

void spares_init(struct spares *spares, size_t item_bytes)
{
    spares->item_bytes = item_bytes;
    spares->own = NULL;
    atomic_init(&spares->returned, NULL);
}

void spares_free(struct spares *spares)
{
    chain_free(spares->own);
    chain_free(atomic_exchange(&spares->returned, NULL));
    spares->own = NULL;
}

/* Removes the whole list of returned items in one step. Removing them one by one would be unsafe:
 * in the meantime, another thread could remove the first item and return it with a different
 * successor (the ABA problem). */
static struct spare *take_returned(struct spares *spares)
{
    struct spare *first = atomic_exchange(&spares->returned, NULL), *last = first;

    for (int i = 1; i < SPARES_KEPT_MAX && last != NULL; i++)
        last = last->next;
    if (last != NULL) {
        chain_free(last->next);
        last->next = NULL;
    }
    return first;
}

void *spares_take(struct spares *spares, size_t bytes)
{
    bool is_large = bytes > spares->item_bytes;

    if (!is_large && spares->own == NULL)
        spares->own = take_returned(spares);
    struct spare *spare = is_large ? NULL : spares->own;
    if (spare != NULL)
        spares->own = spare->next;
    else
        spare = mem_resize(NULL, sizeof *spare + (is_large ? bytes : spares->item_bytes));
    spare->home = is_large ? NULL : spares;
    return spare->item;
}

void spares_give(void *item)
{
    if (item == NULL)
        return;
    struct spare *spare = (struct spare *)(void *)((char *)item - offsetof(struct spare, item));
    struct spares *home = spare->home;

    if (home == NULL) {
        mem_free(spare);
        return;
    }
    spare->next = atomic_load_explicit(&home->returned, memory_order_relaxed);
    while (!atomic_compare_exchange_weak_explicit(&home->returned, &spare->next, spare,
                                                  memory_order_release, memory_order_relaxed))
        ;
}

// SPDX-License-Identifier: Apache-2.0
/* forgotten.c - remembers the last incarnations of forgotten members, so that a replayed ALIVE
 * cannot bring one back. */
#include "gossip/membership/forgotten.h"

#include "base/mem.h"

void forgotten_reserve(struct forgotten *forgotten, size_t capacity)
{
    if (capacity <= forgotten->capacity)
        return;
    if (forgotten->count > forgotten->capacity)
        forgotten->count = forgotten->capacity;
    forgotten->lives = mem_resize(forgotten->lives, capacity * sizeof *forgotten->lives);
    forgotten->capacity = capacity;
}

void forgotten_add(struct forgotten *forgotten, struct forgotten_life life)
{
    forgotten_reserve(forgotten, FORGOTTEN_MAX);
    forgotten->lives[forgotten->count++ % forgotten->capacity] = life;
}

const struct forgotten_life *forgotten_last(const struct forgotten *forgotten, uint64_t tag)
{
    const struct forgotten_life *last = NULL;
    for (size_t i = 0; i < forgotten->count && i < forgotten->capacity; i++) {
        const struct forgotten_life *life = &forgotten->lives[i];
        if (life->tag == tag &&
            (last == NULL || life->epoch > last->epoch ||
             (life->epoch == last->epoch && life->incarnation > last->incarnation)))
            last = life;
    }
    return last;
}

void forgotten_recall(struct forgotten *forgotten, uint64_t tag)
{
    for (size_t i = 0; i < forgotten->count && i < forgotten->capacity; i++)
        if (forgotten->lives[i].tag == tag)
            forgotten->lives[i] = (struct forgotten_life){0};
}

// SPDX-License-Identifier: Apache-2.0
/* forgotten.c - remembers the last incarnations of forgotten members, so that a replayed ALIVE
 * cannot bring one back. */
#include "gossip/membership/forgotten.h"

#include "base/mem.h"

void forgotten_free(struct forgotten *forgotten)
{
    mem_free(forgotten->lives);
    refs_free(&forgotten->by_tag);
}

static void forgotten_erase(struct forgotten *forgotten, size_t index)
{
    if (forgotten->lives[index].tag != 0)
        refs_remove(&forgotten->by_tag, forgotten->lives[index].tag, (uint32_t)index + 1);
    forgotten->lives[index].tag = 0;
}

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
    size_t index = forgotten->count % forgotten->capacity;
    if (forgotten->count++ >= forgotten->capacity)
        forgotten_erase(forgotten, index);
    forgotten->lives[index] = life;
    if (life.tag != 0)
        refs_add(&forgotten->by_tag, life.tag, (uint32_t)index + 1);
}

const struct forgotten_life *forgotten_last(const struct forgotten *forgotten, uint64_t tag)
{
    const struct forgotten_life *last = NULL;
    for (size_t cursor = 0, at; (at = refs_next(&forgotten->by_tag, tag, &cursor)) != 0;) {
        const struct forgotten_life *life = &forgotten->lives[at - 1];
        if (life->tag == tag &&
            (last == NULL || life->epoch > last->epoch ||
             (life->epoch == last->epoch && life->incarnation > last->incarnation)))
            last = life;
    }
    return last;
}

void forgotten_recall(struct forgotten *forgotten, uint64_t tag)
{
    const struct forgotten_life *life;
    while ((life = forgotten_last(forgotten, tag)) != NULL)
        forgotten_erase(forgotten, (size_t)(life - forgotten->lives));
}

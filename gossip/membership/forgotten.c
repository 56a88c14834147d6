// SPDX-License-Identifier: Apache-2.0
/* forgotten.c - remembers the last incarnations of forgotten members, so that a replayed ALIVE
 * cannot bring one back. */
#include "gossip/membership/forgotten.h"

#include "base/mem.h"

void forgotten_add(struct forgotten *forgotten, struct forgotten_life life)
{
    if (forgotten->lives == NULL)
        forgotten->lives = mem_alloc(FORGOTTEN_MAX * sizeof *forgotten->lives);
    forgotten->lives[forgotten->count++ % FORGOTTEN_MAX] = life;
}

const struct forgotten_life *forgotten_last(const struct forgotten *forgotten, uint64_t tag)
{
    const struct forgotten_life *last = NULL;
    for (size_t i = 0; i < forgotten->count && i < FORGOTTEN_MAX; i++) {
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
    for (size_t i = 0; i < forgotten->count && i < FORGOTTEN_MAX; i++)
        if (forgotten->lives[i].tag == tag)
            forgotten->lives[i] = (struct forgotten_life){0};
}

// SPDX-License-Identifier: Apache-2.0
/* forgotten.h - remembers the last incarnations of forgotten members, so that a replayed ALIVE
 * cannot bring one back */
#pragma once

#include <stddef.h>
#include <stdint.h>

#include "base/refs.h"

#define FORGOTTEN_MAX 1024

struct forgotten {
    struct forgotten_life {
        uint64_t tag, epoch, incarnation;
    } * lives; /* ring buffer of at least FORGOTTEN_MAX entries, allocated on first use */
    size_t count, capacity;
    struct refs by_tag; /* positions in `lives`, counted from 1, except those with the tag 0 */
};

void forgotten_free(struct forgotten *);
void forgotten_reserve(struct forgotten *, size_t capacity);
void forgotten_add(struct forgotten *, struct forgotten_life);
/* Returns the last incarnation that we remember of a forgotten member, or NULL. */
const struct forgotten_life *forgotten_last(const struct forgotten *, uint64_t tag);
/* Called when a forgotten member has answered us, which proves that it is alive. Its ALIVE is then
 * accepted again, even with an old incarnation. */
void forgotten_recall(struct forgotten *, uint64_t tag);

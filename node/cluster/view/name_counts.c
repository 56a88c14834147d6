// SPDX-License-Identifier: Apache-2.0
/* name_counts.c - counts how often each name is in use, ignoring ASCII case */
#include "node/cluster/view/name_counts.h"

#include "base/ascii.h"
#include "base/mem.h"
#include "crypto/hash.h"
#include "node/cluster/view/canonical_name.h"

static uint64_t name_counts_hash(const uint8_t *key, struct span name)
{
    uint8_t lower[CANONICAL_NAME_MAX_BYTES + 1] = {0};
    size_t len = name.len < sizeof lower ? name.len : sizeof lower;

    for (size_t i = 0; i < len; i++)
        lower[i] = ascii_lower(name.data[i]);
    return hash_short(lower, len, key);
}

void name_counts_change(struct table *counts, const uint8_t *key, struct span name, int change)
{
    uint64_t hash = name_counts_hash(key, name);
    size_t *count = table_next(counts, hash, &(size_t){0});

    if (count == NULL) {
        count = mem_alloc(sizeof *count);
        table_add(counts, hash, count);
    }
    *count += (size_t)change;
    if (*count == 0) {
        table_remove(counts, hash, count);
        mem_free(count);
    }
}

bool name_counts_has(const struct table *counts, const uint8_t *key, struct span name)
{
    return table_next(counts, name_counts_hash(key, name), &(size_t){0}) != NULL;
}

void name_counts_change_suffixes(struct table *counts, const uint8_t *key, struct span name,
                                 int change)
{
    for (size_t at = name.len, labels = 0; at > 0 && labels < SUFFIX_LABELS_MAX; at--)
        if (name.data[at - 1] == '.') {
            name_counts_change(counts, key, span_of(name.data + at, name.len - at), change);
            labels++;
        }
}

bool name_counts_has_suffix(const struct table *counts, const uint8_t *key, struct span suffix)
{
    for (size_t at = suffix.len, labels = 0; at > 0; at--)
        if (suffix.data[at - 1] == '.' && ++labels == SUFFIX_LABELS_MAX)
            return name_counts_has(counts, key, span_of(suffix.data + at, suffix.len - at));
    return name_counts_has(counts, key, suffix);
}

// SPDX-License-Identifier: Apache-2.0
/* shares.h - limits how much memory the letters of a single peer can use, both as sender and as
 * receiver */
#pragma once

#include <stdbool.h>
#include <stddef.h>

#include "base/table.h"

struct letter;

/* Memory used by letters, for each peer and in total. A zeroed struct is valid. */
struct shares {
    struct table peers; /* hash table of struct share */
    size_t count, bytes;
};

/* Adds a letter to the totals of its sender and its receiver. Returns false and changes nothing if
 * this would exceed a limit (limits.h). */
bool shares_take(struct shares *, const struct letter *);
/* Subtracts a letter from the totals of its sender and its receiver. */
void shares_give(struct shares *, const struct letter *);
/* Call this only after all letters have been removed with shares_give. */
void shares_free(struct shares *);

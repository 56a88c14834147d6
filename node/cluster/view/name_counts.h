// SPDX-License-Identifier: Apache-2.0
/* name_counts.h - counts how often each name is in use, ignoring ASCII case
 *
 * The table stores only hashes, which have 64 bits and a secret key. `change` is 1 or -1. */
#pragma once

#include "base/span.h"
#include "base/table.h"

/* Only this many labels at the end of a suffix are compared, which bounds the memory for a name
 * with many dots. At worst, DNS then gives an empty answer instead of NXDOMAIN. */
#define SUFFIX_LABELS_MAX 8

void name_counts_change(struct table *, const uint8_t *key, struct span name, int change);
bool name_counts_has(const struct table *, const uint8_t *key, struct span name);
/* The same for suffixes, which are what follows each dot in a name. */
void name_counts_change_suffixes(struct table *, const uint8_t *key, struct span name, int change);
bool name_counts_has_suffix(const struct table *, const uint8_t *key, struct span suffix);

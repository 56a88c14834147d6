// SPDX-License-Identifier: Apache-2.0
/* peer_sort.h - sorts a large array of peers by id */
#pragma once

#include <stddef.h>
#include <stdint.h>

#include "base/span.h"

struct cells;

/* Sorts an array of slot numbers by the ids of their peers, which must all differ. */
void peer_sort(const struct cells *, uint32_t *references, size_t count);

/* Returns eight bytes of the id as a number for comparisons, starting at offset `at`. Shorter ids
 * are padded with zeros. */
uint64_t peer_id_key(struct span peer_id, size_t at);

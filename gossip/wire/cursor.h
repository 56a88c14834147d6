// SPDX-License-Identifier: Apache-2.0
/* cursor.h - a MessagePack reader for untrusted bytes, without allocation or recursion. Internal.
 *
 * After the first error, `is_bad` stays set and all reads return 0. So a decoder can read all
 * fields and check once. Every valid encoding of a value is accepted, not only the shortest.
 * Returned spans point into the input. */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/span.h"
#include "gossip/base/limits.h"

struct cursor {
    struct span rest;
    uint32_t budget; /* number of elements that may still be read, to limit the work */
    bool is_bad;
};

struct cursor cursor_of(struct span bytes);
static inline bool cursor_at_end(const struct cursor *cursor)
{
    return cursor->rest.len == 0;
}

uint64_t cursor_uint(struct cursor *);
bool cursor_bool(struct cursor *);
struct span cursor_bin(struct cursor *);
struct span cursor_text(struct cursor *);
/* Consumes the next element if it is nil, and returns whether it was. */
bool cursor_nil(struct cursor *);
/* Returns the number of elements in an array, which the caller must then read or skip. It never
 * exceeds the number of bytes left. */
uint32_t cursor_array(struct cursor *);
/* Skips an element of any kind, nested at most WIRE_DEPTH_MAX deep. */
void cursor_skip(struct cursor *);
/* Skips this many elements of the current array or map. */
void cursor_skip_many(struct cursor *, uint64_t elements);

enum cursor_kind { CURSOR_ANY = 0, CURSOR_UINT, CURSOR_BIN, CURSOR_ARRAY };
/* Reads an array whose elements are all of this kind. Returns their encoded bytes without the
 * array's header. */
struct span cursor_elements(struct cursor *, enum cursor_kind, uint32_t *count);

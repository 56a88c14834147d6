// SPDX-License-Identifier: Apache-2.0
/* ascii.h - compares ASCII text, ignoring case
 *
 * Unlike tolower(), these functions do not depend on the locale. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "base/span.h"

static inline uint8_t ascii_lower(uint8_t byte)
{
    return byte >= 'A' && byte <= 'Z' ? byte | 0x20 : byte;
}

/* Returns true if the strings are equal, ignoring the case of ASCII letters. */
static inline bool ascii_equal_nocase(struct span a, struct span b)
{
    if (a.len != b.len)
        return false;
    for (size_t i = 0; i < a.len; i++)
        if (ascii_lower(a.data[i]) != ascii_lower(b.data[i]))
            return false;
    return true;
}

// SPDX-License-Identifier: Apache-2.0
/* utf8.h - validates and encodes UTF-8 (RFC 3629)
 *
 * Surrogates and overlong forms are invalid. */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/span.h"

/* Returns the length of the character at `at` if it has two or three bytes, like nearly all
 * characters outside ASCII. Otherwise returns 0: the character is longer, shorter or invalid, and
 * text_next must be used. `left` is the number of bytes up to the end of the text. */
static inline size_t utf8_short_length(const uint8_t *at, size_t left)
{
    if (left < 3 || (at[1] & 0xc0) != 0x80)
        return 0;
    if (at[0] >= 0xc2 && at[0] < 0xe0)
        return 2;
    /* Exclude 0xe0 and 0xed, because overlong forms and surrogates begin with them. */
    return at[0] > 0xe0 && at[0] < 0xf0 && at[0] != 0xed && (at[2] & 0xc0) == 0x80 ? 3 : 0;
}

bool utf8_is_valid(struct span text);
/* Encodes a character as 1 to 4 bytes and returns how many. `code` must be at most U+10FFFF, and
 * not a surrogate. */
size_t utf8_put_code(uint32_t code, uint8_t out[4]);

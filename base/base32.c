// SPDX-License-Identifier: Apache-2.0
/* base32.c - encodes bytes as letters and digits */
#include "base/base32.h"

#include <string.h>

#include "base/ascii.h"

static const char digits[] = "abcdefghijklmnopqrstuvwxyz234567";

void base32_encode(const uint8_t *data, size_t len, char *out)
{
    unsigned bits = 0, count = 0;

    for (size_t i = 0; i < len; i++) {
        bits = bits << 8 | data[i];
        for (count += 8; count >= 5; count -= 5)
            *out++ = digits[bits >> (count - 5) & 31];
    }
    if (count > 0)
        *out = digits[bits << (5 - count) & 31];
}

bool base32_decode(const char *text, size_t text_len, uint8_t *out, size_t *len)
{
    unsigned bits = 0, count = 0;

    *len = 0;
    for (size_t i = 0; i < text_len; i++) {
        const char *digit = memchr(digits, ascii_lower((uint8_t)text[i]), 32);

        if (digit == NULL)
            return false;
        bits = bits << 5 | (unsigned)(digit - digits);
        count += 5;
        if (count < 8)
            continue;
        count -= 8;
        out[(*len)++] = (uint8_t)(bits >> count);
    }
    /* The remaining bits must be padding: fewer than a whole digit, and all 0. */
    return count < 5 && (bits & ((1u << count) - 1)) == 0;
}

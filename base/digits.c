// SPDX-License-Identifier: Apache-2.0
/* digits.c - parses decimal numbers */
#include "base/digits.h"

bool digits_read(struct span text, uint64_t max, uint64_t *out)
{
    uint64_t number = 0;

    for (size_t i = 0; i < text.len; i++) {
        /* For characters below '0', this wraps around to a huge number, which is rejected below. */
        uint64_t digit = (uint64_t)text.data[i] - '0';

        if (digit > 9 || digit > max || number > (max - digit) / 10)
            return false;
        number = number * 10 + digit;
    }
    if (text.len > 0)
        *out = number;
    return text.len > 0;
}

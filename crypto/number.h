// SPDX-License-Identifier: Apache-2.0
/* number.h - encodes 64-bit numbers as 8 big-endian bytes or as 16 hexadecimal digits */
#pragma once

#include <stdint.h>

#include "base/big_endian.h"
#include "crypto/hex.h"

#define NUMBER_BYTES    8
#define NUMBER_HEX_SIZE HEX_SIZE(NUMBER_BYTES) /* 16 digits and a terminating NUL */

static inline void number_to_bytes(uint64_t number, uint8_t out[NUMBER_BYTES])
{
    big_endian_put(out, number, NUMBER_BYTES);
}

static inline uint64_t number_from_bytes(const uint8_t bytes[NUMBER_BYTES])
{
    return big_endian_get(bytes, NUMBER_BYTES);
}

/* Writes the number with all 16 digits, including leading zeros, and returns `out`. */
static inline char *number_to_hex(uint64_t number, char out[NUMBER_HEX_SIZE])
{
    uint8_t bytes[NUMBER_BYTES];

    number_to_bytes(number, bytes);
    hex_encode(bytes, sizeof bytes, out, NUMBER_HEX_SIZE);
    return out;
}

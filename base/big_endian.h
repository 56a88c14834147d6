// SPDX-License-Identifier: Apache-2.0
/* big_endian.h - reads and writes numbers of up to 8 bytes, the most significant byte first */
#pragma once

#include <stddef.h>
#include <stdint.h>

static inline void big_endian_put(uint8_t *at, uint64_t number, size_t bytes)
{
    for (size_t i = 0; i < bytes; i++)
        at[i] = (uint8_t)(number >> 8 * (bytes - 1 - i));
}

static inline uint64_t big_endian_get(const uint8_t *at, size_t bytes)
{
    uint64_t number = 0;

    for (size_t i = 0; i < bytes; i++)
        number = number << 8 | at[i];
    return number;
}

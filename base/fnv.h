// SPDX-License-Identifier: Apache-2.0
/* fnv.h - the FNV-1a hash, for data where an attacker gains nothing from collisions */
#pragma once

#include "base/span.h"

#define FNV32_START UINT32_C(2166136261)
#define FNV64_START UINT64_C(14695981039346656037)

static inline uint32_t fnv32_add(uint32_t hash, struct span text)
{
    for (size_t i = 0; i < text.len; i++)
        hash = (hash ^ text.data[i]) * UINT32_C(16777619);
    return hash;
}

static inline uint64_t fnv64_add(uint64_t hash, struct span text)
{
    for (size_t i = 0; i < text.len; i++)
        hash = (hash ^ text.data[i]) * UINT64_C(1099511628211);
    return hash;
}

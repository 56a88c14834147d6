// SPDX-License-Identifier: Apache-2.0
/* write_set.h - a set of the writes to one peer, by their numbers, that can be passed by value */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* The model follows this many writes to one peer. Its clients then move on to a new ID. */
enum { WRITES_MAX = 256, WRITE_SET_WORDS = WRITES_MAX / 64 };

struct write_set {
    uint64_t bits[WRITE_SET_WORDS];
};

static inline bool write_set_has(struct write_set set, size_t write)
{
    return (set.bits[write / 64] >> (write % 64) & 1) != 0;
}

static inline struct write_set write_set_of(size_t write)
{
    struct write_set set = {{0}};

    set.bits[write / 64] = UINT64_C(1) << (write % 64);
    return set;
}

static inline void write_set_add(struct write_set *set, struct write_set more)
{
    for (size_t i = 0; i < WRITE_SET_WORDS; i++)
        set->bits[i] |= more.bits[i];
}

static inline struct write_set write_set_without(struct write_set set, struct write_set other)
{
    for (size_t i = 0; i < WRITE_SET_WORDS; i++)
        set.bits[i] &= ~other.bits[i];
    return set;
}

static inline struct write_set write_set_common(struct write_set set, struct write_set other)
{
    return write_set_without(set, write_set_without(set, other));
}

/* Returns the lowest number in the set that is at least `from`, or WRITES_MAX. */
static inline size_t write_set_next(struct write_set set, size_t from)
{
    for (; from < WRITES_MAX; from = (from / 64 + 1) * 64)
        if (set.bits[from / 64] >> (from % 64) != 0)
            return from + (size_t)__builtin_ctzll(set.bits[from / 64] >> (from % 64));
    return WRITES_MAX;
}

static inline bool write_set_is_empty(struct write_set set)
{
    return write_set_next(set, 0) == WRITES_MAX;
}

#define WRITE_SET_FOREACH(write, set)                                 \
    for (size_t write = write_set_next(set, 0); (write) < WRITES_MAX; \
         (write) = write_set_next(set, (write) + 1))

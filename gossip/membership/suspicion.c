// SPDX-License-Identifier: Apache-2.0
/* suspicion.c - stores the accusations against one member */
#include "gossip/membership/suspicion.h"

#include <assert.h>

#include "base/mem.h"
#include "gossip/wire/blob.h"

/* Initial capacity of the array of accusations against one member. Three are enough for a quorum.
 * The array grows if there are more, such as five or six after a partition. */
#define HELD_FIRST 3

uint32_t suspicion_log2(uint64_t x)
{
    assert(x >= 1);
    uint32_t result = 0;
    while (x >= UINT64_C(1) << 16 << 1) {
        /* Halve x and add 1 to the logarithm. Losing the lowest bit hardly changes the result,
         * because x is at least 2^17. */
        x >>= 1;
        result += 1u << 16;
    }
    uint64_t mantissa = x << 16;
    while (mantissa >= UINT64_C(2) << 16) {
        mantissa >>= 1;
        result += 1u << 16;
    }
    for (uint32_t bit = 1u << 15; bit > 0; bit >>= 1) {
        mantissa = mantissa * mantissa >> 16;
        if (mantissa >= UINT64_C(2) << 16) {
            mantissa >>= 1;
            result += bit;
        }
    }
    return result;
}

uint64_t suspicion_elapsed_ms(const struct suspicion *s, uint64_t now_ms)
{
    uint64_t counted_ms = s->started_ms + s->frozen_ms;
    return now_ms > counted_ms ? now_ms - counted_ms : 0;
}

struct accusation_held *suspicion_by(struct suspicion *s, uint64_t accuser)
{
    for (size_t i = 0; s != NULL && i < s->count; i++)
        if (s->held[i].accuser == accuser)
            return &s->held[i];
    return NULL;
}

void suspicion_drop(struct suspicion *s, struct accusation_held *held)
{
    assert(s->count > 0 && held >= s->held && held < s->held + s->count);
    blob_release(held->blob);
    *held = s->held[--s->count];
}

static struct accusation_held *held_new(struct suspicion *s)
{
    if (s->count == s->capacity) {
        s->capacity = s->capacity == 0                    ? HELD_FIRST
                      : 2 * s->capacity < ACCUSATIONS_MAX ? 2 * s->capacity
                                                          : ACCUSATIONS_MAX;
        s->held = mem_resize(s->held, s->capacity * sizeof *s->held);
    }
    s->held[s->count].blob = NULL;
    return &s->held[s->count++];
}

/* Stores an accusation, in place of any earlier one by the same accuser. If the array is full,
 * replaces the accusation that we heard longest ago. */
struct accusation_held *suspicion_hold(struct suspicion *s, uint64_t accuser, uint64_t stamp,
                                       struct blob *blob, uint64_t now_ms)
{
    struct accusation_held *held = suspicion_by(s, accuser);
    if (held == NULL && s->count == ACCUSATIONS_MAX) {
        held = &s->held[0];
        for (size_t i = 1; i < s->count; i++)
            if (s->held[i].heard_ms < held->heard_ms)
                held = &s->held[i];
    }
    held = held != NULL ? held : held_new(s);
    blob_release(held->blob);
    *held = (struct accusation_held){accuser, stamp, now_ms, blob, false};
    return held;
}

void suspicion_clear(struct suspicion *s)
{
    while (s->count > 0)
        suspicion_drop(s, &s->held[0]);
    mem_free(s->held);
    s->held = NULL;
    s->capacity = 0;
}

bool suspicion_has_refusal(const struct suspicion *s)
{
    for (size_t i = 0; s != NULL && i < s->count; i++)
        if (s->held[i].is_refused)
            return true;
    return false;
}

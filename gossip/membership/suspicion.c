// SPDX-License-Identifier: Apache-2.0
/* suspicion.c - the accusations against one member, and when they are enough to declare it dead. */
#include "gossip/membership/suspicion.h"

#include <assert.h>

#include "base/mem.h"
#include "gossip/core/config.h"
#include "gossip/core/rules.h"
#include "gossip/wire/blob.h"

/* Lifeguard's factor alpha for the duration of suspicions (Dadgar, Phillips and Currey 2017). */
#define LIFEGUARD_ALPHA 5
/* Initial capacity of the array of accusations against one member. Three are enough for a quorum.
 * The array grows if there are more, such as five or six after a partition. */
#define HELD_FIRST 3
/* log2(10), as a fixed-point number with 16 fractional bits. */
#define LOG2_OF_10_Q16 217706u

/* --- Times --- */

/* Returns log2(x) as a fixed-point number with 16 fractional bits. Integer arithmetic gives the
 * same result with every compiler and C library. */
static uint32_t log2_q16(uint64_t x)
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

static size_t suspicion_quorum(size_t members)
{
    size_t half = (members + 1) / 2;
    if (half < 1)
        return 1;
    return half < QUORUM_MAX ? half : QUORUM_MAX;
}

struct suspicion_terms suspicion_terms_of(const struct detector_rules *rules,
                                          const struct gossip_config *config, size_t members,
                                          uint32_t slowness)
{
    uint64_t interval_ms = config->probe_interval_ms, factor = rules->longest_factor;
    uint64_t log10_ms = interval_ms * log2_q16(members > 1 ? members : 1) / LOG2_OF_10_Q16;
    struct suspicion_terms terms = {.quorum = 1, .confirmations = LIFEGUARD_CONFIRMATIONS};
    if (rules->has_quorum) {
        terms.quorum = suspicion_quorum(members);
        terms.confirmations = terms.quorum - 1;
        terms.min_ms = log10_ms > config->suspicion_min_ms ? log10_ms : config->suspicion_min_ms;
        terms.min_ms *= slowness;
    } else {
        terms.min_ms = LIFEGUARD_ALPHA * log10_ms;
        terms.min_ms = terms.min_ms > interval_ms ? terms.min_ms : interval_ms;
    }
    terms.refused_ms = (uint64_t)REFUSED_OBJECT_MS * slowness;
    terms.max_ms = (factor != 0 ? factor : config->suspicion_max_factor) * terms.min_ms;
    return terms;
}

/* Lifeguard's timeout (section IV-B): falls from max_ms to min_ms as more members confirm the first
 * accusation. */
static uint64_t silence_timeout_ms(const struct suspicion *s, const struct suspicion_terms *terms,
                                   size_t accusers)
{
    size_t confirmations = accusers > 0 ? accusers - 1 : 0;
    if (s->is_hearsay || confirmations >= terms->confirmations)
        return terms->min_ms;
    return terms->max_ms - (terms->max_ms - terms->min_ms) * log2_q16(confirmations + 1) /
                               log2_q16(terms->confirmations + 1);
}

/* The timeout is shorter if a quorum got "port unreachable" from the subject's host, because that
 * is better evidence than silence. */
uint64_t suspicion_timeout_ms(const struct suspicion *s, const struct suspicion_terms *terms,
                              size_t accusers)
{
    uint64_t silence_ms = silence_timeout_ms(s, terms, accusers);
    uint64_t counted_ms = s->started_ms + s->frozen_ms, end_ms = s->refused_ms + terms->refused_ms;
    if (s->refused_ms == 0 || end_ms >= counted_ms + silence_ms)
        return silence_ms;
    return end_ms > counted_ms ? end_ms - counted_ms : 0;
}

uint64_t suspicion_elapsed_ms(const struct suspicion *s, uint64_t now_ms)
{
    uint64_t counted_ms = s->started_ms + s->frozen_ms;
    return now_ms > counted_ms ? now_ms - counted_ms : 0;
}

enum suspicion_verdict suspicion_judge(const struct suspicion *s,
                                       const struct suspicion_terms *terms, size_t accusers,
                                       uint64_t now_ms, uint64_t *until_ms)
{
    uint64_t elapsed_ms = suspicion_elapsed_ms(s, now_ms);
    bool is_quorum = accusers >= terms->quorum;
    *until_ms = is_quorum ? suspicion_timeout_ms(s, terms, accusers) : terms->max_ms;
    if (elapsed_ms < *until_ms)
        return SUSPICION_RUNS;
    return is_quorum ? SUSPICION_PROVED : SUSPICION_UNCLEAR;
}

/* --- Accusations --- */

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

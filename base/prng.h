// SPDX-License-Identifier: Apache-2.0
/* prng.h - xoshiro256** (Blackman and Vigna 2018), a deterministic random number generator
 *
 * This is the core's only source of randomness, with a seed from the configuration. It is used for
 * things like probe order and timer jitter, and must not be used for secrets. */
#pragma once

#include <stdint.h>

struct prng {
    uint64_t state[4];
};

void prng_seed(struct prng *prng, const uint8_t seed[32]);
uint64_t prng_next(struct prng *prng);
/* Returns a uniformly distributed number from 0 to bound - 1. `bound` must not be 0. (Lemire's
 * method, whose bias of less than 2^-32 does not matter here.) */
uint32_t prng_below(struct prng *prng, uint32_t bound);
/* Returns base_ms, randomly changed by up to this percentage in either direction. */
uint64_t prng_jitter(struct prng *prng, uint64_t base_ms, uint32_t percent);

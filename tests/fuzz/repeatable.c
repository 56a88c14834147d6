// SPDX-License-Identifier: Apache-2.0
/* repeatable.c - seeds libsodium's random number generator, so that a fuzzer with the same seed
 * repeats its run */
#include <sodium.h>

#include "base/prng.h"
#include "tests/fuzz/fuzz.h"

static struct prng numbers;

static const char *name(void)
{
    return "repeatable";
}

static uint32_t next(void)
{
    return (uint32_t)prng_next(&numbers);
}

static void fill(void *const out, const size_t size)
{
    for (size_t i = 0; i < size; i++)
        ((uint8_t *)out)[i] = (uint8_t)prng_next(&numbers);
}

static struct randombytes_implementation repeatable = {
    .implementation_name = name, .random = next, .buf = fill};

int LLVMFuzzerInitialize(int *argc, char ***argv)
{
    (void)argc;
    (void)argv;
    prng_seed(&numbers, (const uint8_t[32]){1});
    randombytes_set_implementation(&repeatable);
    return 0;
}

// SPDX-License-Identifier: Apache-2.0
/* test_canonical_name.c - normalises names as browsers do before a DNS lookup */
#include "node/cluster/view/canonical_name.h"

#include <criterion/criterion.h>
#include <string.h>

#include "base/prng.h"
#include "tests/support/guard.h"

static const char *canonical(const char *name)
{
    static char out[CANONICAL_NAME_MAX_BYTES + 1];
    size_t len = strlen(name);
    uint8_t *input = guard_copy(name, len);

    out[canonical_name(span_of(input, len), (uint8_t *)out)] = '\0';
    guard_free(input, len);
    return out;
}

#define BECOMES(name, expected) cr_assert_str_eq(canonical(name), expected)

Test(canonical_name, has_no_capitals)
{
    BECOMES("", "");
    BECOMES("Db.Main_2", "db.main_2");
    BECOMES("Über", "über");
    BECOMES("ПРИНТЕР", "принтер");
    BECOMES("Ärzte.MÜNCHEN", "ärzte.münchen");
}

Test(canonical_name, has_one_character_for_a_letter_and_its_accent)
{
    BECOMES("cafe\u0301", "café");
    BECOMES("CAFE\u0301s", "cafés");
    BECOMES("U\u0308ber", "über");
}

Test(canonical_name, has_small_letters_beside_what_the_library_refuses)
{
    BECOMES("I♥NY", "i♥ny");
    BECOMES("☕ Bar", "☕ bar");
    BECOMES("Küche (EG)", "küche (eg)");
    BECOMES("Ü-", "ü-");
    BECOMES("ab--Ü", "ab--ü");
    BECOMES("\xff\xfeX", "\xff\xfex");
}

/* Names can get longer, because one character may become several: U+337F becomes 株式会社. */
Test(canonical_name, always_fits)
{
    char text[CANONICAL_NAME_MAX_BYTES + 2] = {0};

    for (size_t len = 3; len <= CANONICAL_NAME_MAX_BYTES; len += 3) {
        memcpy(text + len - 3, "\u337f", 3);
        cr_assert_leq(strlen(canonical(text)), CANONICAL_NAME_MAX_BYTES);
        cr_assert_gt(strlen(canonical(text)), 0);
    }
    memset(text, 'a', CANONICAL_NAME_MAX_BYTES + 1);
    BECOMES(text, "");
}

Test(canonical_name, is_read_from_any_bytes)
{
    uint8_t seed[32] = {7}, out[CANONICAL_NAME_MAX_BYTES];
    struct prng prng;

    prng_seed(&prng, seed);
    for (int round = 0; round < 20000; round++) {
        size_t len = prng_below(&prng, CANONICAL_NAME_MAX_BYTES + 1);
        uint8_t text[CANONICAL_NAME_MAX_BYTES];

        for (size_t i = 0; i < len; i++)
            text[i] = (uint8_t)(prng_below(&prng, 2) == 0 ? 0x80 + prng_below(&prng, 128)
                                                          : prng_below(&prng, 128));
        uint8_t *input = guard_copy(text, len);
        cr_assert_leq(canonical_name(span_of(input, len), out), sizeof out);
        guard_free(input, len);
    }
}

// SPDX-License-Identifier: Apache-2.0
/* test_base32.c - the test vectors of RFC 4648, section 10, and invalid input */
#include "base/base32.h"

#include <criterion/criterion.h>
#include <string.h>

#include "tests/support/guard.h"

Test(base32, is_that_of_the_standard)
{
    static const char *const vectors[][2] = {{"", ""},
                                             {"f", "my"},
                                             {"fo", "mzxq"},
                                             {"foo", "mzxw6"},
                                             {"foob", "mzxw6yq"},
                                             {"fooba", "mzxw6ytb"},
                                             {"foobar", "mzxw6ytboi"}};

    for (size_t i = 0; i < sizeof vectors / sizeof vectors[0]; i++) {
        size_t len = strlen(vectors[i][0]), digits = strlen(vectors[i][1]), back_len;
        char *text = (char *)guard_copy(NULL, digits);
        uint8_t *back = guard_copy(NULL, len);

        cr_assert_eq(BASE32_LENGTH(len), digits);
        base32_encode((const uint8_t *)vectors[i][0], len, text);
        cr_assert_arr_eq(text, vectors[i][1], digits);
        cr_assert(base32_decode(text, digits, back, &back_len) && back_len == len);
        cr_assert_arr_eq(back, vectors[i][0], len);
        guard_free((uint8_t *)text, digits);
        guard_free(back, len);
    }
}

Test(base32, is_nothing_else)
{
    static const char *const wrong[] = {"m", "mz", "mzx", "my======", "m1", "mzxw6y", "m y", "mé"};
    uint8_t back[16];
    size_t len;

    for (size_t i = 0; i < sizeof wrong / sizeof wrong[0]; i++)
        cr_assert_not(base32_decode(wrong[i], strlen(wrong[i]), back, &len), "%s", wrong[i]);
}

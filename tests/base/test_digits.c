// SPDX-License-Identifier: Apache-2.0
/* test_digits.c - parsing decimal numbers up to a limit, and refusing everything else */
#include "base/digits.h"

#include <criterion/criterion.h>

static bool reads(const char *text, uint64_t max, uint64_t expected)
{
    uint64_t number = 77;
    bool is_read = digits_read(span_of_text(text), max, &number);

    cr_assert_eq(number, is_read ? expected : 77, "\"%s\" gave %lu", text, (unsigned long)number);
    return is_read;
}

Test(digits, numbers_up_to_the_limit_are_read)
{
    cr_assert(reads("0", 0, 0));
    cr_assert(reads("65535", 65535, 65535));
    cr_assert(reads("007", 7, 7));
    cr_assert(reads("18446744073709551615", UINT64_MAX, UINT64_MAX));
}

Test(digits, what_is_larger_is_refused)
{
    cr_assert_not(reads("1", 0, 0));
    cr_assert_not(reads("5", 3, 0));
    cr_assert_not(reads("65536", 65535, 0));
    cr_assert_not(reads("18446744073709551616", UINT64_MAX, 0));
    cr_assert_not(reads("99999999999999999999999", UINT64_MAX, 0));
}

Test(digits, anything_but_digits_is_refused)
{
    static const char *const wrong[] = {"", " 1", "1 ", "+1", "-1", "1.0", "0x1", "1e3", "/", ":"};

    for (size_t i = 0; i < sizeof wrong / sizeof wrong[0]; i++)
        cr_assert_not(reads(wrong[i], UINT64_MAX, 0), "\"%s\" was taken", wrong[i]);
}

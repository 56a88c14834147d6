// SPDX-License-Identifier: Apache-2.0
/* test_base64.c - every value has exactly one base64 encoding, and the decoder accepts no other */
#include "base/base64.h"

#include "tests/support/guard.h"

#include <criterion/criterion.h>
#include <sodium.h>
#include <string.h>

static bool decodes(enum base64_variant variant, const char *text, size_t text_length)
{
    uint8_t *input = guard_copy(text, text_length);
    uint8_t out[300];
    size_t length = 99;
    bool valid =
        base64_decode(variant, (const char *)input, text_length, out, sizeof(out), &length);

    if (!valid)
        cr_assert_eq(length, 0U);
    guard_free(input, text_length);
    return valid;
}

static bool standard(const char *text)
{
    return decodes(BASE64_STANDARD, text, strlen(text));
}

static bool url(const char *text)
{
    return decodes(BASE64_URL, text, strlen(text));
}

static void expect_text(enum base64_variant variant, const char *data, const char *expected)
{
    char text[BASE64_SIZE(16)];
    uint8_t back[16];
    size_t length = 0;

    cr_assert_eq(base64_encode(variant, data, strlen(data), text, sizeof(text)), strlen(expected));
    cr_assert_str_eq(text, expected);
    cr_assert(base64_decode(variant, text, strlen(text), back, sizeof(back), &length));
    cr_assert_eq(length, strlen(data));
    cr_assert(memcmp(back, data, length) == 0);
}

Test(base64, vectors_of_rfc_4648)
{
    static const char *const vectors[][3] = {
        {"", "", ""},
        {"f", "Zg==", "Zg"},
        {"fo", "Zm8=", "Zm8"},
        {"foo", "Zm9v", "Zm9v"},
        {"foob", "Zm9vYg==", "Zm9vYg"},
        {"fooba", "Zm9vYmE=", "Zm9vYmE"},
        {"foobar", "Zm9vYmFy", "Zm9vYmFy"},
        {"\xfb\xff\xbf", "+/+/", "-_-_"},
    };

    for (size_t i = 0; i < sizeof(vectors) / sizeof(vectors[0]); i++) {
        expect_text(BASE64_STANDARD, vectors[i][0], vectors[i][1]);
        expect_text(BASE64_URL, vectors[i][0], vectors[i][2]);
    }
}

Test(base64, padding_is_exact)
{
    cr_assert_not(standard("Zg"));
    cr_assert_not(standard("Zg="));
    cr_assert_not(standard("Zg==="));
    cr_assert_not(standard("Zg===="));
    cr_assert_not(standard("Zm8"));
    cr_assert_not(standard("Zm8=="));
    cr_assert_not(standard("Zm9v="));
    cr_assert_not(standard("="));
    cr_assert_not(standard("===="));
    cr_assert_not(standard("Zg==Zg=="));
    cr_assert_not(standard("Z"));
    cr_assert_not(url("Z"));
    cr_assert_not(url("Zg=="));
    cr_assert_not(url("Zm8="));
    cr_assert_not(url("Zm9vZ"));
}

/* If the unused bits were ignored, "Zg==" and "Zh==" would decode to the same byte. A key would
 * then have several encodings, and comparing encoded keys would be unsafe. */
Test(base64, slack_bits_are_zero)
{
    static const char alphabet[] =
        "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";

    for (size_t i = 0; i < 64; i++) {
        char one[] = {'Z', alphabet[i], '=', '=', '\0'};
        char two[] = {'Z', 'm', alphabet[i], '=', '\0'};

        cr_assert_eq(standard(one), i % 16 == 0, "%s", one);
        cr_assert_eq(standard(two), i % 4 == 0, "%s", two);
        if (i >= 62)
            continue;
        cr_assert_eq(decodes(BASE64_URL, one, 2), i % 16 == 0, "%.2s", one);
        cr_assert_eq(decodes(BASE64_URL, two, 3), i % 4 == 0, "%.3s", two);
    }
}

Test(base64, alphabets_do_not_mix)
{
    for (int c = 0; c < 256; c++) {
        char text[4] = {'A', 'A', (char)c, 'A'};
        bool common = c != 0 && strchr("ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz"
                                       "0123456789",
                                       c) != NULL;

        cr_assert_eq(decodes(BASE64_STANDARD, text, 4), common || c == '+' || c == '/', "%d", c);
        cr_assert_eq(decodes(BASE64_URL, text, 4), common || c == '-' || c == '_', "%d", c);
    }
    cr_assert_not(standard("Zm9v\n"));
    cr_assert_not(standard(" Zm9v"));
    cr_assert_not(standard("Zm 9v"));
}

/* libsodium decodes what we encode, and vice versa. */
Test(base64, agrees_with_libsodium)
{
    uint8_t data[100], back[100];
    char text[BASE64_SIZE(100)], theirs[BASE64_SIZE(100)];
    static const uint8_t seed[randombytes_SEEDBYTES] = "base64";
    size_t length;

    randombytes_buf_deterministic(data, sizeof data, seed);
    for (size_t len = 0; len <= sizeof data; len++) {
        base64_encode(BASE64_STANDARD, data, len, text, sizeof text);
        sodium_bin2base64(theirs, sizeof theirs, data, len, sodium_base64_VARIANT_ORIGINAL);
        cr_assert_str_eq(text, theirs);
        cr_assert(base64_decode(BASE64_STANDARD, theirs, strlen(theirs), back, len, &length));
        cr_assert(length == len && memcmp(back, data, len) == 0);
    }
}

Test(base64, more_than_fits_is_refused)
{
    uint8_t *out = guard_copy(NULL, 5);
    size_t length = 99;

    cr_assert_not(base64_decode(BASE64_STANDARD, "Zm9vYmFy", 8, out, 5, &length));
    cr_assert_eq(length, 0U);
    cr_assert(base64_decode(BASE64_STANDARD, "Zm9vYmE=", 8, out, 5, &length));
    cr_assert_eq(length, 5U);
    guard_free(out, 5);
}

// SPDX-License-Identifier: Apache-2.0
/* base64.c - strict base64 (RFC 4648), in which every value has exactly one valid encoding
 *
 * Jobs can contain images and audio as base64, for which libsodium would be too slow: it takes
 * several milliseconds per megabyte, because it runs in constant time to protect secrets from other
 * programs on the same CPU. Nothing that we encode needs this protection. */
#include "base/base64.h"

#include <assert.h>
#include <string.h>

#define DIGIT 64 /* set in the table for every character that is a base64 digit */

/* For each character, its value in base64 plus the flag DIGIT, or 0 if it is not a base64 digit. */
static const uint8_t digits[256] =
    {
        ['+'] = 126, ['-'] = 126, ['/'] = 127, ['_'] = 127, ['A'] = 64, 65,  66,  67,  68,
        69,          70,          71,          72,          73,         74,  75,  76,  77,
        78,          79,          80,          81,          82,         83,  84,  85,  86,
        87,          88,          89,          ['a'] = 90,  91,         92,  93,  94,  95,
        96,          97,          98,          99,          100,        101, 102, 103, 104,
        105,         106,         107,         108,         109,        110, 111, 112, 113,
        114,         115,         ['0'] = 116, 117,         118,        119, 120, 121, 122,
        123,         124,         125,
};

static const char *alphabet_of(enum base64_variant variant)
{
    assert(variant == BASE64_STANDARD || variant == BASE64_URL);
    return variant == BASE64_STANDARD
               ? "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/"
               : "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";
}

size_t base64_encode(enum base64_variant variant, const void *data, size_t length, char *out,
                     size_t capacity)
{
    const char *alphabet = alphabet_of(variant);
    const uint8_t *at = data;
    char *end = out;

    assert(capacity > 0 && length <= (capacity - 1) / 4 * 3);
    for (; length >= 3; length -= 3, at += 3) {
        uint32_t bits = (uint32_t)at[0] << 16 | (uint32_t)at[1] << 8 | at[2];

        *end++ = alphabet[bits >> 18];
        *end++ = alphabet[bits >> 12 & 63];
        *end++ = alphabet[bits >> 6 & 63];
        *end++ = alphabet[bits & 63];
    }
    if (length > 0) {
        uint32_t bits = (uint32_t)at[0] << 16 | (length == 2 ? (uint32_t)at[1] << 8 : 0);

        *end++ = alphabet[bits >> 18];
        *end++ = alphabet[bits >> 12 & 63];
        if (length == 2)
            *end++ = alphabet[bits >> 6 & 63];
        for (; variant == BASE64_STANDARD && length < 3; length++)
            *end++ = '=';
    }
    *end = '\0';
    return (size_t)(end - out);
}

/* Returns the length without padding, or SIZE_MAX if valid base64 can't have this length. */
static size_t count_digits(enum base64_variant variant, const char *text, size_t length)
{
    size_t count = length;

    if (variant == BASE64_STANDARD) {
        while (count > 0 && length - count < 2 && text[count - 1] == '=')
            count--;
        if (length % 4 != 0)
            return SIZE_MAX;
    }
    return count % 4 == 1 ? SIZE_MAX : count;
}

/* Decodes the last 2 to 4 digits into 1 to 3 bytes. Returns false if one of them is invalid, or if
 * unused bits at the end are not zero. */
static bool decode_last(const char *text, size_t count, uint8_t *out)
{
    uint32_t bits = 0;

    for (size_t i = 0; i < 4; i++) {
        uint8_t digit = i < count ? digits[(uint8_t)text[i]] : DIGIT;

        if (digit == 0)
            return false;
        bits = bits << 6 | (digit & 63);
    }
    for (size_t i = 0; i + 1 < count; i++, bits <<= 8)
        out[i] = (uint8_t)(bits >> 16);
    return (bits & 0xffffff) == 0;
}

static bool decode_all(const char *text, size_t count, uint8_t *out)
{
    uint8_t common = DIGIT;

    for (; count >= 4; count -= 4, text += 4, out += 3) {
        uint8_t a = digits[(uint8_t)text[0]], b = digits[(uint8_t)text[1]];
        uint8_t c = digits[(uint8_t)text[2]], d = digits[(uint8_t)text[3]];

        common &= a & b & c & d;
        out[0] = (uint8_t)(a << 2 | (b >> 4 & 3));
        out[1] = (uint8_t)(b << 4 | (c >> 2 & 15));
        out[2] = (uint8_t)(c << 6 | (d & 63));
    }
    return common == DIGIT && (count == 0 || decode_last(text, count, out));
}

bool base64_decode(enum base64_variant variant, const char *text, size_t text_length, void *out,
                   size_t capacity, size_t *length)
{
    const char *others = variant == BASE64_STANDARD ? "-_" : "+/";
    size_t count = count_digits(variant, text, text_length);

    *length = 0;
    if (count == SIZE_MAX || count * 3 / 4 > capacity)
        return false;
    if (count == 0)
        return true;
    if (memchr(text, others[0], count) != NULL || memchr(text, others[1], count) != NULL ||
        !decode_all(text, count, out))
        return false;
    *length = count * 3 / 4;
    return true;
}

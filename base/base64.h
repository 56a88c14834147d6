// SPDX-License-Identifier: Apache-2.0
/* base64.h - strict base64 (RFC 4648), in which every value has exactly one valid encoding */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum base64_variant {
    BASE64_STANDARD = 1, /* RFC 4648, section 4: with + and /, padded with = */
    BASE64_URL,          /* RFC 4648, section 5: with - and _, not padded */
};

/* Buffer size needed to encode this many bytes, including the terminating NUL. */
#define BASE64_SIZE(bytes) (((bytes) + 2) / 3 * 4 + 1)

/* Encodes the data as a NUL-terminated string and returns its length. `capacity` must be at least
 * BASE64_SIZE(length), which is asserted. */
size_t base64_encode(enum base64_variant variant, const void *data, size_t length, char *out,
                     size_t capacity);

/* Decodes `text`, which need not be NUL-terminated. Returns false and sets *length to 0 if the
 * result exceeds `capacity` or the text is invalid. Whitespace, wrong padding and nonzero unused
 * bits at the end also make it invalid. */
bool base64_decode(enum base64_variant variant, const char *text, size_t text_length, void *out,
                   size_t capacity, size_t *length);

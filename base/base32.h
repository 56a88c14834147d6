// SPDX-License-Identifier: Apache-2.0
/* base32.h - encodes bytes as letters and digits (RFC 4648, section 6), without padding
 *
 * Decoding ignores case. */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define BASE32_LENGTH(bytes) ((8 * (bytes) + 4) / 5)

/* Writes BASE32_LENGTH(len) characters in lower case, without a NUL. */
void base32_encode(const uint8_t *data, size_t len, char *out);
/* Decodes into `out`, which must have room for text_len * 5 / 8 bytes. Returns false if the text is
 * not valid base32. */
bool base32_decode(const char *text, size_t text_len, uint8_t *out, size_t *len);

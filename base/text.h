// SPDX-License-Identifier: Apache-2.0
/* text.h - validates UTF-8 text and JSON objects from untrusted sources */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/span.h"

#define TEXT_NO_CHARACTER UINT32_MAX

/* Returns the character at *at, which must be less than text.len, and advances *at to the next one.
 * Returns TEXT_NO_CHARACTER for invalid UTF-8 (RFC 3629: no surrogates, no overlong forms). */
uint32_t text_next(struct span text, size_t *at);

/* Returns the position of the first character, starting at `at`, that is not printable ASCII. Most
 * text is plain ASCII and is checked several times per node, so this function processes eight bytes
 * at a time. */
size_t text_plain_end(struct span text, size_t at);

/* Returns true if the text is valid UTF-8 (RFC 3629) of min_bytes to max_bytes without control
 * characters (C0, DEL, C1). Such text cannot forge log lines or control a terminal. */
bool text_is_clean(struct span text, size_t min_bytes, size_t max_bytes);

/* Returns true if the text is valid UTF-8, starts with '{', ends with '}' and contains no C0
 * control characters except for whitespace. This is only a quick check. The JSON is parsed by the
 * node that receives it from a client. */
bool text_is_object(struct span text, size_t max_bytes);

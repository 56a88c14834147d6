// SPDX-License-Identifier: Apache-2.0
/* utf8.c - validates and encodes UTF-8 (RFC 3629) */
#include "base/utf8.h"

#include <assert.h>

#include "base/text.h"

size_t utf8_put_code(uint32_t code, uint8_t out[4])
{
    static const uint8_t first[] = {0, 0, 0xc0, 0xe0, 0xf0};

    assert(code <= 0x10ffff && (code < 0xd800 || code >= 0xe000));
    if (code < 0x80) {
        out[0] = (uint8_t)code;
        return 1;
    }
    size_t len = code < 0x800 ? 2 : code < 0x10000 ? 3 : 4;
    for (size_t i = len; i-- > 1; code >>= 6)
        out[i] = (uint8_t)(0x80 | (code & 0x3f));
    out[0] = (uint8_t)(first[len] | code);
    return len;
}

bool utf8_is_valid(struct span text)
{
    for (size_t at = 0; (at = text_plain_end(text, at)) < text.len;)
        do {
            size_t len = utf8_short_length(text.data + at, text.len - at);

            at += len;
            if (len == 0 && text_next(text, &at) == TEXT_NO_CHARACTER)
                return false;
        } while (at < text.len && text.data[at] >= 0x80);
    return true;
}

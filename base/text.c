// SPDX-License-Identifier: Apache-2.0
/* text.c - validates UTF-8 text and JSON objects from untrusted sources */
#include "base/text.h"

#include <assert.h>
#include <string.h>

#define EACH_BYTE(value) (UINT64_C(0x0101010101010101) * (value))

/* Returns true if all eight bytes are printable ASCII, from ' ' to '~'. A carry into the next byte
 * cannot falsify the result, because it only occurs if a byte is outside this range. */
static bool text_is_plain(uint64_t bytes)
{
    return ((bytes | (bytes - EACH_BYTE(0x20)) | (bytes + EACH_BYTE(0x01))) & EACH_BYTE(0x80)) == 0;
}

size_t text_plain_end(struct span text, size_t at)
{
    uint64_t bytes;
    for (; text.len - at >= sizeof bytes; at += sizeof bytes) {
        memcpy(&bytes, text.data + at, sizeof bytes);
        if (!text_is_plain(bytes))
            break;
    }
    while (at < text.len && text.data[at] >= 0x20 && text.data[at] < 0x7f)
        at++;
    return at;
}

static bool text_is_tail(uint8_t byte)
{
    return (byte & 0xc0) == 0x80;
}

/* Decodes a UTF-8 character of three or four bytes. */
static uint32_t text_next_long(const uint8_t *bytes, size_t len)
{
    uint32_t code = (uint32_t)(bytes[1] & 0x3f) << 6 | (bytes[2] & 0x3f);
    if (!text_is_tail(bytes[1]) || !text_is_tail(bytes[2]))
        return TEXT_NO_CHARACTER;
    if (len == 3) {
        code |= (uint32_t)(bytes[0] & 0x0f) << 12;
        bool is_surrogate = code >= 0xd800 && code < 0xe000;
        return code < 0x800 || is_surrogate ? TEXT_NO_CHARACTER : code;
    }
    code = (uint32_t)(bytes[0] & 0x0f) << 18 | code << 6 | (bytes[3] & 0x3f);
    return text_is_tail(bytes[3]) && code >= 0x10000 && code <= 0x10ffff ? code : TEXT_NO_CHARACTER;
}

uint32_t text_next(struct span text, size_t *at)
{
    assert(*at < text.len);
    const uint8_t *bytes = text.data + *at;
    size_t len = bytes[0] < 0x80 ? 1 : bytes[0] < 0xe0 ? 2 : bytes[0] < 0xf0 ? 3 : 4;
    bool is_whole = len <= text.len - *at;
    *at += is_whole ? len : text.len - *at;
    if (len == 1)
        return bytes[0];
    if (!is_whole || bytes[0] < 0xc2 || bytes[0] > 0xf4)
        return TEXT_NO_CHARACTER;
    if (len > 2)
        return text_next_long(bytes, len);
    return text_is_tail(bytes[1]) ? (bytes[0] & 0x1fu) << 6 | (bytes[1] & 0x3f) : TEXT_NO_CHARACTER;
}

static bool is_control(uint32_t code)
{
    return code < 0x20 || (code >= 0x7f && code < 0xa0);
}

bool text_is_clean(struct span text, size_t min_bytes, size_t max_bytes)
{
    if (text.len < min_bytes || text.len > max_bytes)
        return false;
    for (size_t at = 0; (at = text_plain_end(text, at)) < text.len;) {
        uint32_t code = text_next(text, &at);
        if (code == TEXT_NO_CHARACTER || is_control(code))
            return false;
    }
    return true;
}

bool text_is_object(struct span text, size_t max_bytes)
{
    if (text.len < 2 || text.len > max_bytes || text.data[0] != '{' ||
        text.data[text.len - 1] != '}')
        return false;
    for (size_t at = 0; (at = text_plain_end(text, at)) < text.len;) {
        uint32_t code = text_next(text, &at);
        bool is_blank = code == '\t' || code == '\n' || code == '\r';
        /* Allow DEL and U+0080 to U+009F: JSON strings may contain these control characters, and
         * clients must get back exactly the metadata that they sent. */
        if (code == TEXT_NO_CHARACTER || (code < 0x20 && !is_blank))
            return false;
    }
    return true;
}

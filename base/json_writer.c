// SPDX-License-Identifier: Apache-2.0
/* json_writer.c - writes JSON into a bounded buffer */
#include "base/json_writer.h"

#include <assert.h>
#include <string.h>

#include "base/json_scan.h"
#include "base/text.h"
#include "base/utf8.h"

#define NUMBER_DIGITS 20 /* length of UINT64_MAX in decimal */

void writer_begin(struct json_writer *json, struct buffer *out)
{
    *json = (struct json_writer){.out = out};
}

void writer_end(const struct json_writer *json)
{
    assert(json->depth == 0);
    (void)json;
}

#define EACH_BYTE(value) (UINT64_C(0x0101010101010101) * (value))

/* Compares each of the eight bytes with `character`. Returns 0xff in the positions of equal bytes,
 * and 0 in all others. */
static uint64_t bytes_equal(uint64_t bytes, uint8_t character)
{
    const uint64_t low = EACH_BYTE(0x7f);
    uint64_t others = bytes ^ EACH_BYTE(character);

    return (~(((others & low) + low) | others | low) >> 7) * 0xff;
}

static bool has(const struct buffer *text, char character)
{
    return text->len > 0 && memchr(text->data, character, text->len) != NULL;
}

/* Most text contains no line breaks and needs no work. Some is large, so this processes eight bytes
 * at a time. */
void writer_join_lines(struct buffer *text)
{
    if (!has(text, '\n') && !has(text, '\r'))
        return;
    char *at = text->data, *end = text->data + text->len;
    uint64_t bytes;

    for (; (size_t)(end - at) >= sizeof bytes; at += sizeof bytes) {
        memcpy(&bytes, at, sizeof bytes);
        uint64_t breaks = bytes_equal(bytes, '\n') | bytes_equal(bytes, '\r');
        bytes = (bytes & ~breaks) | (EACH_BYTE(' ') & breaks);
        memcpy(at, &bytes, sizeof bytes);
    }
    for (; at < end; at++)
        if (*at == '\n' || *at == '\r')
            *at = ' ';
}

static void writer_separate(struct json_writer *json)
{
    if (json->has_value)
        buffer_add(json->out, ", ", json->is_spaced ? 2 : 1);
    json->has_value = true;
}

static void writer_open(struct json_writer *json, const char *bracket)
{
    writer_separate(json);
    buffer_add(json->out, bracket, 1);
    json->has_value = false;
    json->depth++;
}

static void writer_close(struct json_writer *json, const char *bracket)
{
    assert(json->depth > 0);
    buffer_add(json->out, bracket, 1);
    json->has_value = true;
    json->depth--;
}

void writer_object_open(struct json_writer *json)
{
    writer_open(json, "{");
}

void writer_object_close(struct json_writer *json)
{
    writer_close(json, "}");
}

void writer_array_open(struct json_writer *json)
{
    writer_open(json, "[");
}

void writer_array_close(struct json_writer *json)
{
    writer_close(json, "]");
}

void writer_key(struct json_writer *json, const char *key)
{
    assert(json->depth > 0);
    writer_separate(json);
    buffer_add(json->out, "\"", 1);
    buffer_add_text(json->out, key);
    buffer_add(json->out, "\": ", json->is_spaced ? 3 : 2);
    json->has_value = false;
}

void writer_raw_key(struct json_writer *json, struct span key)
{
    writer_raw(json, key);
    buffer_add(json->out, ": ", json->is_spaced ? 2 : 1);
    json->has_value = false;
}

static void writer_escape(struct buffer *out, uint32_t code)
{
    static const char digits[] = "0123456789abcdef";
    char text[6] = {'\\', 'u', '0', '0', digits[code >> 4 & 15], digits[code & 15]};

    switch (code) {
    case '"': buffer_add(out, "\\\"", 2); return;
    case '\\': buffer_add(out, "\\\\", 2); return;
    case '\n': buffer_add(out, "\\n", 2); return;
    case '\r': buffer_add(out, "\\r", 2); return;
    case '\t': buffer_add(out, "\\t", 2); return;
    default: buffer_add(out, text, sizeof text); return;
    }
}

/* Finds the next character, starting at `at`, that must be escaped. Returns its position and sets
 * *code to the character, or returns the end of the text. These characters include all control
 * characters, even C1 (U+0080 to U+009F), because terminals act on them. */
static size_t find_escape(struct span text, size_t at, uint32_t *code)
{
    while (at < text.len) {
        size_t behind = at, len = utf8_short_length(text.data + at, text.len - at);

        if (len > 0 && (text.data[at] != 0xc2 || text.data[at + 1] >= 0xa0)) {
            at += len;
            continue;
        }
        *code = text_next(text, &behind);
        if (*code < ' ' || *code == '"' || *code == '\\' || (*code >= 0x7f && *code < 0xa0) ||
            *code == TEXT_NO_CHARACTER)
            return at;
        at = *code < 0x80 ? json_scan_plain_end(text, behind) : behind;
    }
    return at;
}

void writer_text(struct json_writer *json, struct span text)
{
    uint32_t code = 0;
    size_t at = 0, end;

    writer_separate(json);
    buffer_add(json->out, "\"", 1);
    while ((end = find_escape(text, at, &code)) < text.len) {
        if (end > at)
            buffer_add(json->out, text.data + at, end - at);
        if (code == TEXT_NO_CHARACTER)
            buffer_add(json->out, "\xef\xbf\xbd", 3);
        else
            writer_escape(json->out, code);
        at = end + (code >= 0x80 && code != TEXT_NO_CHARACTER ? 2 : 1);
    }
    if (end > at) /* skip an empty text, whose data may be NULL */
        buffer_add(json->out, text.data + at, end - at);
    buffer_add(json->out, "\"", 1);
}

void writer_string(struct json_writer *json, const char *text)
{
    if (text == NULL)
        writer_null(json);
    else
        writer_text(json, span_of_text(text));
}

/* Writes a decimal number to the end of `out`, padded with zeros to at least `least` digits.
 * Returns the number of digits. */
static size_t digits_write(uint64_t value, size_t least, char out[NUMBER_DIGITS])
{
    size_t count = 0;

    assert(least <= NUMBER_DIGITS);
    while (value > 0 || count < least) {
        out[NUMBER_DIGITS - 1 - count++] = (char)('0' + value % 10);
        value /= 10;
    }
    return count;
}

void writer_number(struct json_writer *json, uint64_t value)
{
    char digits[NUMBER_DIGITS];
    size_t count = digits_write(value, 1, digits);

    writer_separate(json);
    buffer_add(json->out, digits + NUMBER_DIGITS - count, count);
}

void writer_decimal(struct json_writer *json, uint64_t value, unsigned decimals)
{
    char digits[NUMBER_DIGITS];

    assert(decimals >= 1 && decimals <= 9);
    size_t count = digits_write(value, decimals + 1, digits);
    writer_separate(json);
    buffer_add(json->out, digits + NUMBER_DIGITS - count, count - decimals);
    buffer_add(json->out, ".", 1);
    buffer_add(json->out, digits + NUMBER_DIGITS - decimals, decimals);
}

void writer_raw(struct json_writer *json, struct span value)
{
    writer_separate(json);
    buffer_add_span(json->out, value);
}

void writer_null(struct json_writer *json)
{
    writer_raw(json, span_of("null", 4));
}

void writer_put_text(struct json_writer *json, const char *key, struct span text)
{
    writer_key(json, key);
    writer_text(json, text);
}

void writer_put_string(struct json_writer *json, const char *key, const char *text)
{
    writer_key(json, key);
    writer_string(json, text);
}

void writer_put_number(struct json_writer *json, const char *key, uint64_t value)
{
    writer_key(json, key);
    writer_number(json, value);
}

void writer_put_bool(struct json_writer *json, const char *key, bool value)
{
    writer_key(json, key);
    writer_raw(json, value ? span_of("true", 4) : span_of("false", 5));
}

void writer_put_raw(struct json_writer *json, const char *key, struct span value)
{
    writer_key(json, key);
    writer_raw(json, value);
}

void writer_put_object(struct json_writer *json, const char *key)
{
    writer_key(json, key);
    writer_object_open(json);
}

void writer_put_array(struct json_writer *json, const char *key)
{
    writer_key(json, key);
    writer_array_open(json);
}

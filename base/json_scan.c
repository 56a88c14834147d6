// SPDX-License-Identifier: Apache-2.0
/* json_scan.c - validates JSON and finds members in it, without copying */
#include "base/json_scan.h"

#include <assert.h>
#include <string.h>

#include "base/text.h"
#include "base/utf8.h"

struct scan {
    struct span text;
    size_t at; /* current position; after a failure, the position of the error */
};

static int scan_peek(const struct scan *scan)
{
    return scan->at < scan->text.len ? scan->text.data[scan->at] : -1;
}

static bool scan_take(struct scan *scan, char expected)
{
    if (scan_peek(scan) != expected)
        return false;
    scan->at++;
    return true;
}

static void scan_blanks(struct scan *scan)
{
    int next;

    while ((next = scan_peek(scan)) == ' ' || next == '\t' || next == '\n' || next == '\r')
        scan->at++;
}

static bool scan_word(struct scan *scan, const char *word)
{
    for (; *word != '\0'; word++)
        if (!scan_take(scan, *word))
            return false;
    return true;
}

/* --- Strings --- */

/* Returns the value of a hexadecimal digit. If it is invalid, returns a number above 15. */
static uint32_t hex_value(uint8_t digit)
{
    uint32_t letter = (digit | 0x20u) - 'a';

    return digit - (uint32_t)'0' < 10 ? digit - (uint32_t)'0' : letter < 6 ? letter + 10 : 16;
}

static bool scan_hex4(struct scan *scan, uint32_t *code)
{
    const uint8_t *digits = scan->text.data + scan->at;

    if (scan->text.len - scan->at < 4)
        return false;
    uint32_t a = hex_value(digits[0]), b = hex_value(digits[1]);
    uint32_t c = hex_value(digits[2]), d = hex_value(digits[3]);
    *code = a << 12 | b << 8 | c << 4 | d;
    scan->at += 4;
    return (a | b | c | d) < 16;
}

/* Reads the digits after "\u". If they are the first half of a surrogate pair, also reads the
 * second half. Sets *code to TEXT_NO_CHARACTER if there is only one half. This is valid JSON, and
 * comes from programs that truncate text in the middle of an emoji. */
static bool scan_unicode(struct scan *scan, uint32_t *code)
{
    uint32_t low;

    if (!scan_hex4(scan, code))
        return false;
    if (*code < 0xd800 || *code >= 0xe000)
        return true;
    struct scan behind = *scan;
    if (*code < 0xdc00 && scan_word(&behind, "\\u") && scan_hex4(&behind, &low) && low >= 0xdc00 &&
        low < 0xe000) {
        *code = 0x10000 + ((*code - 0xd800) << 10) + (low - 0xdc00);
        *scan = behind;
    } else {
        *code = TEXT_NO_CHARACTER;
    }
    return true;
}

/* Characters that can be escaped with a backslash and a single letter or symbol. */
static const uint8_t escaped[256] = {
    ['"'] = '"',  ['\\'] = '\\', ['/'] = '/',  ['b'] = '\b',
    ['f'] = '\f', ['n'] = '\n',  ['r'] = '\r', ['t'] = '\t',
};

/* Reads an escape sequence, starting after the backslash. */
static bool scan_escape(struct scan *scan, uint32_t *code)
{
    int next = scan_peek(scan);

    if (next < 0)
        return false;
    if (next == 'u') {
        scan->at++;
        return scan_unicode(scan, code);
    }
    *code = escaped[next];
    if (*code == 0)
        return false;
    scan->at++;
    return true;
}

/* Reads the next character of a string. Returns false at the closing quote, or if the character is
 * invalid. */
static bool scan_character(struct scan *scan, uint32_t *code)
{
    size_t behind = scan->at;
    int next = scan_peek(scan);

    if (next < 0x20 || next == '"')
        return false;
    if (next == '\\') {
        scan->at++;
        return scan_escape(scan, code);
    }
    *code = text_next(scan->text, &behind);
    if (*code == TEXT_NO_CHARACTER)
        return false;
    scan->at = behind;
    return true;
}

#define EACH_BYTE(value) (UINT64_C(0x0101010101010101) * (value))

/* Returns true if all eight bytes are plain: printable ASCII except for quotes and backslashes.
 * Checks all of them in one step, as in text.c. A carry or borrow between the bytes can only start
 * at a byte that is not plain, so it does not change the result. */
static bool is_word_plain(uint64_t bytes)
{
    uint64_t quotes = bytes ^ EACH_BYTE('"'), escapes = bytes ^ EACH_BYTE('\\');

    return ((bytes | (bytes - EACH_BYTE(' ')) | (bytes + EACH_BYTE(1)) | (quotes - EACH_BYTE(1)) |
             (escapes - EACH_BYTE(1))) &
            EACH_BYTE(0x80)) == 0;
}

size_t json_scan_plain_end(struct span text, size_t at)
{
    uint64_t bytes;

    for (; text.len - at >= sizeof bytes; at += sizeof bytes) {
        memcpy(&bytes, text.data + at, sizeof bytes);
        if (!is_word_plain(bytes))
            break;
    }
    while (at < text.len && text.data[at] >= ' ' && text.data[at] < 0x7f && text.data[at] != '"' &&
           text.data[at] != '\\')
        at++;
    return at;
}

/* Returns true for the first byte of an escape sequence or of a character outside ASCII. Such
 * characters often come in groups, so check for the next one before searching for plain text. */
static bool is_special(int byte)
{
    return byte == '\\' || byte >= 0x80;
}

/* Skips an escape sequence, or a character outside ASCII. Returns false if it is invalid. */
static bool skip_character(struct span text, size_t *at)
{
    size_t len = utf8_short_length(text.data + *at, text.len - *at);
    uint32_t code;

    if (len > 0) {
        *at += len;
        return true;
    }
    if (text.data[*at] != '\\')
        return text_next(text, at) != TEXT_NO_CHARACTER;
    if (text.len - *at > 2 && text.data[*at + 1] != 'u') {
        *at += 2;
        return escaped[text.data[*at - 1]] != 0;
    }
    struct scan scan = {text, *at + 1};
    bool is_valid = scan_escape(&scan, &code);
    *at = scan.at;
    return is_valid;
}

static bool scan_string(struct scan *scan)
{
    const struct span text = scan->text;
    size_t at = scan->at + 1;

    if (!scan_take(scan, '"'))
        return false;
    for (;;) {
        if (at < text.len && !is_special(text.data[at]))
            at = json_scan_plain_end(text, at);
        scan->at = at;
        if (at == text.len || text.data[at] < ' ' || text.data[at] == '"')
            return scan_take(scan, '"');
        if (!skip_character(text, &at))
            return false;
    }
}

static bool has_quotes(struct span string)
{
    return string.len >= 2 && string.data[0] == '"' && string.data[string.len - 1] == '"';
}

static bool has_escapes(struct span string)
{
    return string.len > 0 && memchr(string.data, '\\', string.len) != NULL;
}

/* Decodes an escape sequence or a character outside ASCII. Returns the number of bytes written to
 * `out`, or 0 if it is invalid. */
static size_t decode_special(struct scan *scan, uint8_t *out)
{
    const uint8_t *at = scan->text.data + scan->at;
    size_t left = scan->text.len - scan->at, len = utf8_short_length(at, left);
    uint32_t code;

    if (len > 0) {
        memcpy(out, at, len);
        scan->at += len;
        return len;
    }
    if (at[0] == '\\' && left > 2 && escaped[at[1]] != 0) {
        out[0] = escaped[at[1]];
        scan->at += 2;
        return 1;
    }
    return scan_character(scan, &code) && code != TEXT_NO_CHARACTER ? utf8_put_code(code, out) : 0;
}

/* Copies plain characters, eight at a time if possible. Returns the number of characters. */
static size_t decode_plain(struct scan *scan, uint8_t *out)
{
    const struct span text = scan->text;
    size_t at = scan->at;
    uint64_t bytes;

    for (; text.len - at >= sizeof bytes; at += sizeof bytes, out += sizeof bytes) {
        memcpy(&bytes, text.data + at, sizeof bytes);
        if (!is_word_plain(bytes))
            break;
        memcpy(out, &bytes, sizeof bytes);
    }
    while (at < text.len && text.data[at] >= ' ' && text.data[at] != '"' &&
           !is_special(text.data[at]))
        *out++ = text.data[at++];
    size_t len = at - scan->at;
    scan->at = at;
    return len;
}

bool json_scan_text(struct span string, uint8_t *room, struct span *text)
{
    struct scan scan = {.text = string, .at = 1};
    size_t len = 0;

    if (!has_quotes(string))
        return false;
    if (!has_escapes(string)) {
        *text = span_of(string.data + 1, string.len - 2);
        return true;
    }
    while (!scan_take(&scan, '"')) {
        size_t more = is_special(scan_peek(&scan)) ? decode_special(&scan, room + len)
                                                   : decode_plain(&scan, room + len);
        if (more == 0)
            return false;
        len += more;
        /* The decoded text always fits, because an escape sequence is never shorter than its
         * character. */
        assert(len <= string.len);
    }
    *text = span_of(room, len);
    return scan.at == string.len;
}

bool json_scan_equals(struct span string, struct span text)
{
    struct scan scan = {.text = string};
    uint8_t bytes[4];
    uint32_t code;
    size_t at = 0;

    /* A JSON string shorter than `text` plus two quotes cannot equal it, because an escape sequence
     * is never shorter than its character. */
    if (string.len < text.len + 2)
        return false;
    if (has_quotes(string) && !has_escapes(string))
        return span_equal(span_of(string.data + 1, string.len - 2), text);
    if (!scan_take(&scan, '"'))
        return false;
    while (!scan_take(&scan, '"')) {
        if (!scan_character(&scan, &code) || code == TEXT_NO_CHARACTER)
            return false;
        size_t len = utf8_put_code(code, bytes);
        if (len > text.len - at || memcmp(text.data + at, bytes, len) != 0)
            return false;
        at += len;
    }
    return at == text.len;
}

/* --- Other values --- */

static bool scan_digits(struct scan *scan)
{
    size_t start = scan->at;
    int next;

    while ((next = scan_peek(scan)) >= '0' && next <= '9')
        scan->at++;
    return scan->at > start;
}

static bool scan_number(struct scan *scan)
{
    scan_take(scan, '-');
    if (!scan_take(scan, '0') && !scan_digits(scan))
        return false;
    if (scan_take(scan, '.') && !scan_digits(scan))
        return false;
    if (!scan_take(scan, 'e') && !scan_take(scan, 'E'))
        return true;
    if (!scan_take(scan, '+'))
        scan_take(scan, '-');
    return scan_digits(scan);
}

/* Reads a member's key and the colon. */
static bool scan_key(struct scan *scan)
{
    scan_blanks(scan);
    if (!scan_string(scan))
        return false;
    scan_blanks(scan);
    return scan_take(scan, ':');
}

/* The types of the objects and arrays that surround the current position, one bit each, where 1
 * means an object. We use this instead of recursion because HTTP threads have small stacks. */
struct nesting {
    unsigned depth;
    uint64_t objects[(JSON_DEPTH_MAX + JSON_ENVELOPE_DEPTH) / 64];
};

static bool nesting_is_object(const struct nesting *nesting)
{
    unsigned last = nesting->depth - 1;

    return (nesting->objects[last / 64] >> last % 64 & 1) != 0;
}

/* Enters an object or array. There must be room for its bit. */
static void nesting_enter(struct nesting *nesting, bool is_object)
{
    uint64_t *bits = &nesting->objects[nesting->depth / 64];
    uint64_t bit = UINT64_C(1) << nesting->depth % 64;

    *bits = is_object ? *bits | bit : *bits & ~bit;
    nesting->depth++;
}

/* Reads a string, a number, true, false or null. */
static bool scan_scalar(struct scan *scan)
{
    switch (scan_peek(scan)) {
    case '"': return scan_string(scan);
    case 't': return scan_word(scan, "true");
    case 'f': return scan_word(scan, "false");
    case 'n': return scan_word(scan, "null");
    default: return scan_number(scan);
    }
}

/* Reads what follows a value: closing brackets, or a comma. Returns true if another value comes
 * next. In an object, also reads the key of that value. */
static bool scan_leave(struct scan *scan, struct nesting *nesting, bool *is_valid)
{
    scan_blanks(scan);
    while (nesting->depth > 0 && !scan_take(scan, ',')) {
        *is_valid = scan_take(scan, nesting_is_object(nesting) ? '}' : ']');
        if (!*is_valid)
            return false;
        nesting->depth--;
        scan_blanks(scan);
    }
    if (nesting->depth == 0)
        return false;
    *is_valid = !nesting_is_object(nesting) || scan_key(scan);
    return *is_valid;
}

/* Reads a value and any whitespace around it. `depth_max` limits its nesting. */
static bool scan_value(struct scan *scan, unsigned depth_max)
{
    struct nesting nesting;
    bool is_valid = true, is_list;

    nesting.depth = 0;
    do {
        scan_blanks(scan);
        bool is_object = scan_peek(scan) == '{';
        is_list = is_object || scan_peek(scan) == '[';
        if (!is_list) {
            is_valid = scan_scalar(scan);
            continue;
        }
        scan->at++;
        if (nesting.depth >= depth_max)
            return false;
        nesting_enter(&nesting, is_object);
        scan_blanks(scan);
        is_list = scan_peek(scan) != (is_object ? '}' : ']');
        is_valid = !is_list || !is_object || scan_key(scan);
    } while (is_valid && (is_list || scan_leave(scan, &nesting, &is_valid)));
    return is_valid;
}

bool json_scan_is_valid(struct span text, size_t *fault_at)
{
    struct scan scan = {.text = text};
    bool is_valid = scan_value(&scan, JSON_DEPTH_MAX) && scan.at == text.len;

    assert(scan.at <= text.len);
    if (fault_at != NULL)
        *fault_at = scan.at;
    return is_valid;
}

size_t json_scan_token(struct span text)
{
    struct scan scan = {.text = text};

    (void)scan_scalar(&scan);
    return scan.at > 0 ? scan.at : 1;
}

bool json_scan_fault_key(struct span text, struct span *key)
{
    struct scan scan = {.text = text};

    scan_blanks(&scan);
    if (!scan_take(&scan, '{'))
        return false;
    do {
        scan_blanks(&scan);
        size_t start = scan.at;

        if (!scan_string(&scan))
            return false;
        *key = span_of(text.data + start, scan.at - start);
        scan_blanks(&scan);
        if (!scan_take(&scan, ':'))
            return false;
        if (!scan_value(&scan, JSON_DEPTH_MAX - 1))
            return true;
    } while (scan_take(&scan, ','));
    return false;
}

/* --- Members and elements --- */

static bool members_open(struct json_members *members, struct span text, char opening)
{
    struct scan scan = {.text = text};

    scan_blanks(&scan);
    *members = (struct json_members){.text = text};
    bool is_there = scan_take(&scan, opening);
    members->at = scan.at;
    return is_there;
}

bool json_scan_members_begin(struct json_members *members, struct span text)
{
    return members_open(members, text, '{');
}

struct span json_scan_member(struct span object, const char *key)
{
    struct span value = span_of("", 0);
    struct json_members members;
    struct json_member member;

    if (json_scan_members_begin(&members, object))
        while (json_scan_members_next(&members, &member))
            if (json_scan_equals(member.key, span_of_text(key)))
                value = member.value;
    return value;
}

bool json_scan_elements_begin(struct json_members *elements, struct span text)
{
    return members_open(elements, text, '[');
}

static struct span trimmed(struct span text)
{
    while (text.len > 0 && text.data[text.len - 1] <= ' ')
        text.len--;
    return text;
}

/* Reads the comma before the next member or element, if there is one. Returns false at the end of
 * the object or array. */
static bool scan_divider(struct scan *scan, struct json_members *members, char closing)
{
    scan_blanks(scan);
    if (members->has_begun ? scan_take(scan, ',') : scan_peek(scan) != closing) {
        scan_blanks(scan);
        return true;
    }
    members->has_ended = scan_take(scan, closing);
    members->at = scan->at;
    return false;
}

static bool take_value(struct json_members *members, struct scan *scan, struct span *value)
{
    scan_blanks(scan);
    size_t start = scan->at;

    if (!scan_value(scan, JSON_DEPTH_MAX - 1 + (members->is_envelope ? JSON_ENVELOPE_DEPTH : 0)))
        return false;
    *value = trimmed(span_of(scan->text.data + start, scan->at - start));
    members->at = scan->at;
    members->has_begun = true;
    return true;
}

bool json_scan_members_next(struct json_members *members, struct json_member *member)
{
    struct scan scan = {.text = members->text, .at = members->at};

    if (!scan_divider(&scan, members, '}'))
        return false;
    size_t start = scan.at;
    if (!scan_key(&scan))
        return false;
    member->key = trimmed(span_of(scan.text.data + start, scan.at - 1 - start));
    return take_value(members, &scan, &member->value);
}

bool json_scan_members_ended(const struct json_members *members)
{
    struct scan scan = {.text = members->text, .at = members->at};

    scan_blanks(&scan);
    return members->has_ended && scan.at == scan.text.len;
}

bool json_scan_elements_next(struct json_members *elements, struct span *value)
{
    struct scan scan = {.text = elements->text, .at = elements->at};

    return scan_divider(&scan, elements, ']') && take_value(elements, &scan, value);
}

// SPDX-License-Identifier: Apache-2.0
/* excerpt.c - quotes as much of a long text as fits into the result of a tool */
#include "addons/mcp/node/excerpt.h"

#include "addons/mcp/node/quote.h"
#include "base/json_scan.h"
#include "base/mem.h"
#include "base/utf8.h"

#define ESCAPE_BYTES 6 /* the length of \u001f */

/* Counts bytes after JSON encoding, because some clients measure that. A line feed counts as a long
 * escape, which also keeps a result below opencode's limit of 2,000 lines. */
size_t excerpt_size(struct span text)
{
    size_t size = 0, high = utf8_is_valid(text) ? 1 : 3; /* an invalid byte becomes U+FFFD */

    for (size_t i = 0; i < text.len; i++) {
        uint8_t byte = text.data[i];

        size += byte < ' '                    ? ESCAPE_BYTES
                : byte == '"' || byte == '\\' ? 2
                : byte >= 0x80                ? high
                                              : 1;
    }
    return size;
}

size_t excerpt_whole_characters(struct span text, size_t len)
{
    /* Step back over at most three continuation bytes, the most that a UTF-8 character has. Invalid
     * text could contain any number of them. */
    for (int i = 0; i < 3 && len > 0 && len < text.len && (text.data[len] & 0xc0) == 0x80; i++)
        len--;
    return len;
}

/* Returns the length of the escape at the start of `rest`. A surrogate pair counts as one. */
static size_t escape_bytes(struct span rest)
{
    static const char high[] = {'8', '9', 'a', 'b', 'A', 'B'}; /* U+D800 to U+DBFF */

    if (rest.len < ESCAPE_BYTES || rest.data[1] != 'u')
        return 2;
    bool is_pair = (rest.data[2] | 0x20) == 'd' &&
                   memchr(high, rest.data[3], sizeof high) != NULL && rest.len > ESCAPE_BYTES + 1 &&
                   memcmp(rest.data + ESCAPE_BYTES, "\\u", 2) == 0;
    return is_pair ? 2 * ESCAPE_BYTES : ESCAPE_BYTES;
}

/* Returns where to cut the text, at `most` or before: after the last line feed if that is in the
 * second half, and never inside an escape or a character. */
static size_t cut_at(struct span text, bool is_escaped, size_t most)
{
    size_t at = 0, line_end = 0;

    if (most >= text.len)
        return text.len;
    while (at < most) {
        bool is_escape = is_escaped && text.data[at] == '\\';
        size_t step = is_escape ? escape_bytes(span_of(text.data + at, text.len - at)) : 1;

        if (at + step > most)
            break;
        if (is_escape ? text.data[at + 1] == 'n' : text.data[at] == '\n')
            line_end = at + step;
        at += step;
    }
    return line_end > most / 2 ? line_end : excerpt_whole_characters(text, at);
}

/* Quotes the inside of a JSON string. Leaves it undecoded if it has half of a surrogate pair. */
static void quote_escaped(struct buffer *out, struct span inside)
{
    size_t len = inside.len + 2;
    uint8_t *string = mem_resize(NULL, 2 * len);
    struct span text;

    string[0] = string[len - 1] = '"';
    memcpy(string + 1, inside.data, inside.len);
    quote_lines(out, json_scan_text(span_of(string, len), string + len, &text) ? text : inside);
    mem_free(string);
}

void excerpt_put_whole(struct buffer *out, struct span text, bool is_escaped)
{
    if (is_escaped)
        quote_escaped(out, text);
    else
        quote_lines(out, text);
}

size_t excerpt_put(struct buffer *out, struct span text, bool is_escaped, size_t room)
{
    size_t before = out->len,
           len = cut_at(text, is_escaped, room * (is_escaped ? ESCAPE_BYTES : 1));

    while (len > 0) {
        excerpt_put_whole(out, span_of(text.data, len), is_escaped);
        size_t size = excerpt_size(span_of(out->data + before, out->len - before));
        if (size <= room)
            break;
        out->len = before;
        len = cut_at(text, is_escaped, len * room / size);
    }
    return len;
}

// SPDX-License-Identifier: Apache-2.0
/* quote.c - marks the text of other peers in the result of a tool */
#include "addons/mcp/node/quote.h"

#include <ctype.h>
#include <strings.h>

#include "base/text.h"

/* Returns the length of the line break at `at`, or 0 if there is none. Knows all line breaks of
 * Unicode, because a model or its client may begin a new line at any of them. */
static size_t line_break_bytes(struct span text, size_t at)
{
    const uint8_t *next = text.data + at;
    size_t left = text.len - at;

    if (next[0] >= '\n' && next[0] <= '\r')
        return left >= 2 && memcmp(next, "\r\n", 2) == 0 ? 2 : 1;
    if (next[0] >= 0x1c && next[0] <= 0x1e) /* file, group and record separators */
        return 1;
    if (left >= 2 && next[0] == 0xc2 && next[1] == 0x85) /* U+0085, "next line" */
        return 2;
    if (left >= 3 && next[0] == 0xe2 && next[1] == 0x80) /* line and paragraph separators */
        return next[2] == 0xa8 || next[2] == 0xa9 ? 3 : 0;
    return 0;
}

/* Returns the position after the next line break, or the end of the text. */
static size_t next_line_at(struct span text, size_t at)
{
    for (; (at = text_plain_end(text, at)) < text.len; at++) {
        size_t bytes = line_break_bytes(text, at);

        if (bytes > 0)
            return at + bytes;
    }
    return text.len;
}

void quote_lines(struct buffer *out, struct span text)
{
    for (size_t at = 0, end; at < text.len; at = end) {
        end = next_line_at(text, at);
        buffer_add_text(out, "> ");
        buffer_add(out, text.data + at, end - at);
    }
}

void quote_phrase(struct buffer *out, struct span text)
{
    buffer_add_text(out, "\"");
    for (size_t at = 0; at < text.len;) {
        size_t bytes = line_break_bytes(text, at);
        uint8_t byte = bytes > 0 || text.data[at] < ' ' ? ' ' : text.data[at];

        if (byte == '"' || byte == '\\')
            buffer_add_text(out, "\\");
        buffer_add(out, &byte, 1);
        at += bytes > 0 ? bytes : 1;
    }
    buffer_add_text(out, "\"");
}

/* Returns true for words that a model could take for a role in its conversation, or for the node.
 */
static bool is_role(struct span name)
{
    static const char *const roles[] = {"user",      "human", "system", "developer",
                                        "assistant", "tool",  "you",    "aurora"};

    for (size_t i = 0; i < sizeof roles / sizeof roles[0]; i++)
        if (name.len == strlen(roles[i]) &&
            strncasecmp((const char *)name.data, roles[i], name.len) == 0)
            return true;
    return false;
}

void quote_name(struct buffer *out, struct span name)
{
    size_t at = 0;

    while (at < name.len && name.data[at] < 0x80 &&
           (isalnum(name.data[at]) || memchr("-._", name.data[at], 3) != NULL))
        at++;
    if (at == name.len && !is_role(name))
        buffer_add_span(out, name);
    else
        quote_phrase(out, name);
}

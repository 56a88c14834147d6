// SPDX-License-Identifier: Apache-2.0
/* input.c - cleans up text that people have typed, pasted or saved */
#include "base/input.h"

#include "base/digits.h"

static const char *const blanks[] = {
    " ",
    "\t",
    "\r",
    "\n",
    "\xc2\xa0", /* no-break spaces, copied from web pages and office programs */
    "\xe2\x80\xaf",
    "\xe3\x80\x80", /* ideographic space, as wide as a Chinese character */
    "\xe2\x80\x8b", /* zero-width space, from chat programs */
    "\xe2\x80\x8e", /* left-to-right mark, copied from Windows dialogs */
    "\xef\xbb\xbf", /* byte order mark */
};

static struct span text_skip(struct span text, size_t len)
{
    return span_of(text.data + len, text.len - len);
}

/* Returns the length of the whitespace character at the start or end of the text, or 0 if there is
 * none. */
static size_t blank_len(struct span text, bool is_end)
{
    for (size_t i = 0; i < sizeof blanks / sizeof blanks[0]; i++) {
        size_t len = strlen(blanks[i]);

        if (text.len >= len &&
            memcmp(text.data + (is_end ? text.len - len : 0), blanks[i], len) == 0)
            return len;
    }
    return 0;
}

static bool is_visible(uint8_t byte)
{
    return byte > ' ' && byte < 0x80;
}

struct span input_trim(struct span text)
{
    size_t len;

    /* Fast path, because this function is called for each heartbeat and few strings need
     * trimming. */
    if (text.len > 0 && is_visible(text.data[0]) && is_visible(text.data[text.len - 1]))
        return text;
    while ((len = blank_len(text, false)) > 0)
        text = text_skip(text, len);
    while ((len = blank_len(text, true)) > 0)
        text.len -= len;
    return text;
}

/* Accepts ".0" after the number, because some programs write integers like this. Rejects other
 * decimals: "9.000" could mean nine or nine thousand. */
bool input_number(struct span text, uint64_t max, uint64_t *out)
{
    text = input_trim(text);
    if (text.len > 2 && memcmp(text.data + text.len - 2, ".0", 2) == 0)
        text.len -= 2;
    return digits_read(text, max, out);
}

/* --- Files --- */

bool input_is_utf16(struct span text)
{
    return text.len >= 2 &&
           (memcmp(text.data, "\xff\xfe", 2) == 0 || memcmp(text.data, "\xfe\xff", 2) == 0 ||
            (text.data[0] == '\0') != (text.data[1] == '\0'));
}

static struct span input_take_line(struct span *rest)
{
    struct span line = {rest->data, 0};

    while (line.len < rest->len && line.data[line.len] != '\n' && line.data[line.len] != '\r')
        line.len++;
    *rest = text_skip(*rest, line.len);
    if (rest->len >= 2 && memcmp(rest->data, "\r\n", 2) == 0)
        *rest = text_skip(*rest, 2);
    else if (rest->len > 0)
        *rest = text_skip(*rest, 1);
    return line;
}

bool input_lines_next(struct input_lines *lines, struct span *line)
{
    while (lines->rest.len > 0) {
        lines->number++;
        *line = input_trim(input_take_line(&lines->rest));
        if (line->len > 0 && line->data[0] != '#')
            return true;
    }
    return false;
}

struct span input_without_comment(struct span text)
{
    for (size_t i = 0; i < text.len; i++)
        if (text.data[i] == '#' && (i == 0 || blank_len(span_of(text.data, i), true) > 0))
            return input_trim(span_of(text.data, i));
    return text;
}

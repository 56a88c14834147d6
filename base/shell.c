// SPDX-License-Identifier: Apache-2.0
/* shell.c - quotes names for suggested commands, which users paste into a shell */
#include "base/shell.h"

#include <string.h>

#include "base/ascii.h"

/* At the start of a word, "#" begins a comment, and zsh expands "=". */
static bool shell_is_plain(struct span text)
{
    static const char plain[] = "abcdefghijklmnopqrstuvwxyz0123456789_-.,:/@+=#";

    for (size_t i = 0; i < text.len; i++)
        if (memchr(plain, ascii_lower(text.data[i]), sizeof plain - 1) == NULL)
            return false;
    return text.len > 0 && text.data[0] != '#' && text.data[0] != '=';
}

char *shell_quote(struct span text, char *out)
{
    bool needs_quotes = !shell_is_plain(text);
    char *at = out;

    if (needs_quotes)
        *at++ = '\'';
    for (size_t i = 0; i < text.len; i++) {
        if (text.data[i] == '\'') {
            *at++ = '\'';
            *at++ = '\\';
            *at++ = '\'';
        }
        *at++ = (char)text.data[i];
    }
    if (needs_quotes)
        *at++ = '\'';
    *at = '\0';
    return out;
}

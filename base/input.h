// SPDX-License-Identifier: Apache-2.0
/* input.h - cleans up text that people have typed, pasted or saved
 *
 * Editors, browsers and spreadsheets add invisible characters. All code that parses such text uses
 * these functions, so that the same rules apply everywhere. */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/span.h"

/* Strips whitespace from both ends, including special spaces from web pages and office programs,
 * and the byte order mark that Windows editors add. */
struct span input_trim(struct span text);
/* Parses a whole number as people and programs write it: 60, " 60 " or 60.0. Returns false if the
 * text contains anything else, or if the number exceeds `max`. */
bool input_number(struct span text, uint64_t max, uint64_t *out);

/* --- Files --- */

/* Returns true if the file is encoded in UTF-16, which some editors call Unicode. We do not support
 * such files. */
bool input_is_utf16(struct span text);

struct input_lines {
    struct span rest; /* unread text; the caller initialises it with the whole text */
    size_t number;    /* number of the line returned last, starting at 1 */
};

/* Returns the next line that is not blank or a comment, trimmed. Accepts the line endings of all
 * systems. Returns false at the end of the text. */
bool input_lines_next(struct input_lines *, struct span *line);
/* Strips a comment from the end of a line. It begins with "#", either at the start of the line or
 * after whitespace. */
struct span input_without_comment(struct span text);

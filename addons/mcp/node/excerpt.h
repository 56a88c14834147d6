// SPDX-License-Identifier: Apache-2.0
/* excerpt.h - quotes as much of a long text as fits into the result of a tool */
#pragma once

#include "base/buffer.h"

/* Returns the size of a text as it counts against MCP_RESULT_MAX_BYTES. */
size_t excerpt_size(struct span text);
/* Returns `len`, or slightly less if the text would otherwise be cut inside a UTF-8 character. */
size_t excerpt_whole_characters(struct span text, size_t len);
/* Quotes the start of the text (quote_lines), up to an excerpt_size of `room` and preferably up to
 * a line break. If `is_escaped`, the text is the inside of a JSON string, and only this start is
 * decoded. Returns how many bytes of `text` were used. */
size_t excerpt_put(struct buffer *, struct span text, bool is_escaped, size_t room);
/* Like excerpt_put, without a limit. */
void excerpt_put_whole(struct buffer *, struct span text, bool is_escaped);

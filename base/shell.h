// SPDX-License-Identifier: Apache-2.0
/* shell.h - quotes names for suggested commands, which users paste into a shell */
#pragma once

#include "base/span.h"

#define SHELL_QUOTED_SIZE(len) (4 * (size_t)(len) + sizeof "''")

/* Writes the text as one word, without quotes if it needs none. Returns `out`, which must have
 * SHELL_QUOTED_SIZE(text.len) bytes. */
char *shell_quote(struct span text, char *out);

/* Returns what must precede this operand, so that `aurora` does not read it as an option. */
static inline const char *shell_operand_prefix(struct span text)
{
    return text.len > 0 && text.data[0] == '-' ? "-- " : "";
}

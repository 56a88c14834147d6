// SPDX-License-Identifier: Apache-2.0
/* memory.h - aborts if memory runs out, and frees local variables automatically */
#pragma once

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/shell.h"

/* Returns the pointer. Aborts if it is NULL, which means that memory has run out. */
static inline void *memory_own(void *made)
{
    if (made == NULL)
        abort();
    return made;
}

/* Returns a formatted text, which the caller frees. */
__attribute__((format(printf, 1, 2))) static inline char *memory_format(const char *format, ...)
{
    char *text;
    va_list arguments;
    va_start(arguments, format);
    int len = vasprintf(&text, format, arguments);
    va_end(arguments);
    return memory_own(len < 0 ? NULL : text);
}

/* Returns the result of shell_quote, which the caller frees. */
static inline char *memory_shell_word(const char *text)
{
    return shell_quote(span_of_text(text), memory_own(malloc(SHELL_QUOTED_SIZE(strlen(text)))));
}

static inline void memory_free_at(void *place)
{
    void *memory;
    memcpy(&memory, place, sizeof memory);
    free(memory);
}

/* Frees the variable's memory at the end of its scope: `auto_free char *text = ...;`. For JSON, use
 * json_auto_t. */
#define auto_free __attribute__((cleanup(memory_free_at)))

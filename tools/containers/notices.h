// SPDX-License-Identifier: Apache-2.0
/* notices.h - prints a lasting problem once, instead of at every attempt */
#pragma once

#include "tools/client/memory.h"
#include "tools/client/output.h"

/* Prints the warning unless it equals *last, and keeps it there. Takes ownership of `text`. Returns
 * true if it has printed it. */
static inline bool notice_raise(char **last, char *text)
{
    bool is_new = *last == NULL || strcmp(*last, text) != 0;

    if (is_new)
        output_say("warning: %s", text);
    free(*last);
    *last = text;
    return is_new;
}

/* Ends the problem in *last, if there is one, and then prints `text` unless that is NULL. */
static inline void notice_clear(char **last, const char *text)
{
    if (*last != NULL && text != NULL)
        output_say("%s", text);
    free(*last);
    *last = NULL;
}

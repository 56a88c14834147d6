// SPDX-License-Identifier: Apache-2.0
/* spelling.h - finds typing mistakes in the names of a container's labels */
#pragma once

#include <stdbool.h>

#define SPELLING_WORD_BYTES 48 /* more than any known word */

struct spelling {
    bool is_unknown;                 /* the name has a part that neither Aurora nor Traefik knows */
    char typed[SPELLING_WORD_BYTES]; /* the first such part, which may be shortened */
    const char *meant;               /* a known word that is close to it, or NULL */
    bool breaks_routing;             /* Traefik would reject all labels that come with this one */
};

/* Checks a label's name. Labels of other programs count as correct. Traefik's labels are checked
 * down to the fields of routers and servers and the types of middlewares, but no deeper. */
struct spelling spelling_check(const char *label);
/* Returns the rest of a label that begins with the pattern, or else NULL. Ignores case, as Traefik
 * does. In the pattern, * stands for one part of the label, up to the next dot. */
const char *spelling_after(const char *label, const char *pattern);

// SPDX-License-Identifier: Apache-2.0
/* label.h - finds one of a container's labels, and reads it as Traefik does */
#pragma once

#include <jansson.h>
#include <stdbool.h>

/* Returns true if the whole name matches a pattern of spelling_after. */
bool label_is(const char *label, const char *pattern);
/* Returns the value of a label whose name may have any case, or NULL. */
const char *label_find(json_t *labels, const char *name);
/* Accepts the spellings that Traefik does. */
bool label_is_boolean(const char *text, bool wanted);
/* Returns the name of a label that was meant to be traefik.enable, unless that exists too. */
const char *label_find_misspelt_enable(json_t *labels);

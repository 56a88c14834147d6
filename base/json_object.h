// SPDX-License-Identifier: Apache-2.0
/* json_object.h - finds several members of a JSON object while parsing it only once */
#pragma once

#include <stdbool.h>
#include <stddef.h>

#include "base/json_scan.h"
#include "base/span.h"

/* Maximum number of members, more than any of our messages has. The limit keeps lookups fast,
 * because they go through all members. */
#define JSON_OBJECT_MEMBERS_MAX 64

/* The members of an object. Its spans point into the original text. */
struct json_object {
    struct span text;
    struct json_member members[JSON_OBJECT_MEMBERS_MAX];
    size_t count;
};

/* Parses an object. Returns false if the text is not a valid object, or has too many members. */
bool json_object_read(struct json_object *, struct span text);
/* Returns the member's value, or a span with NULL data if there is none. If the name occurs more
 * than once, the last one counts. */
struct span json_object_member(const struct json_object *, const char *name);
/* Like json_object_member. Also sets *is_twice to true if the name occurs more than once. */
struct span json_object_find(const struct json_object *, const char *name, bool *is_twice);

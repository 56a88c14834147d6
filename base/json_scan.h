// SPDX-License-Identifier: Apache-2.0
/* json_scan.h - validates JSON and finds members in it, without copying
 *
 * Nothing is allocated. The spans point into the original text, so metadata can be returned exactly
 * as the client sent it. Only strict JSON (RFC 8259) in UTF-8 is accepted. */
#pragma once

#include <stdbool.h>
#include <stddef.h>

#include "base/span.h"

/* Maximum nesting depth of objects and arrays; the same as in Python. Must be a multiple of 64. */
#define JSON_DEPTH_MAX 1024
/* Further levels for a response that wraps values of that depth. Also a multiple of 64. */
#define JSON_ENVELOPE_DEPTH 64

/* Returns true if the text is a single valid JSON value. Otherwise sets *fault_at, unless it is
 * NULL, to the position of the error. */
bool json_scan_is_valid(struct span text, size_t *fault_at);
/* Finds the member of an invalid object that contains the error. Sets *key to its key, including
 * quotes. Returns false if the error is not inside a member's value. */
bool json_scan_fault_key(struct span text, struct span *key);
/* Returns the length of the string, number or literal at the start of a text, up to any error in
 * it. Returns 1 for anything else. */
size_t json_scan_token(struct span text);

/* State for iterating over the members of an object or the elements of an array. */
struct json_members {
    struct span text;
    size_t at;
    bool has_begun, has_ended;
    bool is_envelope; /* set this after the start to allow JSON_ENVELOPE_DEPTH more levels */
};

struct json_member {
    struct span key;   /* including quotes and escapes */
    struct span value; /* without whitespace around it */
};

/* Starts iterating over the members of an object. Returns false if the text is not an object. */
bool json_scan_members_begin(struct json_members *, struct span text);
/* Reads the next member, which is valid even if an error follows later. Returns false at the end of
 * the object, or at a syntax error. */
bool json_scan_members_next(struct json_members *, struct json_member *);
/* Returns true if the iteration has reached the end of the text without an error. Callers that read
 * all members can use this instead of validating the text first. */
bool json_scan_members_ended(const struct json_members *);
/* Like the functions for members, but for the elements of an array. The values have no whitespace
 * around them. */
bool json_scan_elements_begin(struct json_members *, struct span text);
bool json_scan_elements_next(struct json_members *, struct span *value);
/* Returns the value of the member with this key, or an empty span. If the key occurs more than
 * once, the last one counts, as in JSON.parse. */
struct span json_scan_member(struct span object, const char *key);

/* Sets *text to the content of a JSON string, which must still have its quotes. If it contains
 * escapes, decodes it into `room`, which must have room for string.len bytes. Returns false if it
 * is not a string, or contains only half of a surrogate pair. */
bool json_scan_text(struct span string, uint8_t *room, struct span *text);

/* Returns the position of the first byte, starting at `at`, that is a quote, a backslash, or not
 * printable ASCII. All bytes before it can be written to JSON without escapes. */
size_t json_scan_plain_end(struct span text, size_t at);

/* Returns true if the content of this JSON string, which must still have its quotes and escapes,
 * equals `text`. */
bool json_scan_equals(struct span string, struct span text);

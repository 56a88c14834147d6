// SPDX-License-Identifier: Apache-2.0
/* payload.h - encodes the content of jobs and answers in messages: as text, JSON or base64 */
#pragma once

#include <jansson.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdio.h>

/* How to encode the content. Binary content always uses PAYLOAD_BYTES. */
enum payload_form {
    PAYLOAD_EXACT, /* JSON or text, which arrives byte for byte */
    PAYLOAD_SHORT, /* JSON or text with fewer escapes; may lose whitespace around JSON */
    PAYLOAD_BYTES, /* base64 */
};

/* Appends the content to a JSON object, as members. `bytes` must be NUL-terminated. */
void payload_write(FILE *, const char *bytes, size_t len, enum payload_form);
/* Returns the media type of the content, or NULL if it is not UTF-8. */
const char *payload_type(const char *bytes, size_t len);

/* Returns the content of a job or its response exactly as it was sent. `said` is the parsed
 * `message`. The caller frees the result. */
char *payload_read_job(const char *message, const json_t *said, size_t *len);
bool payload_is_json(const json_t *said);

// SPDX-License-Identifier: Apache-2.0
/* json_writer.h - writes JSON into a bounded buffer
 *
 * Every response is written with this, so it has to be fast: it builds no tree and parses no format
 * strings. Commas are added automatically. The output is always valid JSON in UTF-8, and invalid
 * bytes in strings become U+FFFD. If the buffer is full, the rest is dropped, and the buffer's
 * is_full is set. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "base/buffer.h"

struct json_writer {
    struct buffer *out;
    bool has_value; /* a comma is needed before the next value or key */
    bool is_spaced; /* add spaces to make the output easier to read; set this after writer_begin */
    unsigned depth; /* number of open objects and arrays */
};

void writer_begin(struct json_writer *, struct buffer *out);
/* Checks that all objects and arrays have been closed. */
void writer_end(const struct json_writer *);
/* Replaces the line breaks in a JSON text with spaces, so that it fits on one line. */
void writer_join_lines(struct buffer *);

void writer_object_open(struct json_writer *);
void writer_object_close(struct json_writer *);
void writer_array_open(struct json_writer *);
void writer_array_close(struct json_writer *);
/* Writes a key without escaping it, so do not use this for external keys. */
void writer_key(struct json_writer *, const char *key);
/* Writes a key that is already quoted and escaped. */
void writer_raw_key(struct json_writer *, struct span);

void writer_text(struct json_writer *, struct span);
void writer_string(struct json_writer *, const char *); /* NULL is written as null */
void writer_number(struct json_writer *, uint64_t);
/* Writes `value` divided by 10^decimals. For example, writer_decimal(12345, 3) writes 12.345.
 * `decimals` must be from 1 to 9. */
void writer_decimal(struct json_writer *, uint64_t value, unsigned decimals);
void writer_null(struct json_writer *);
/* Writes a value that is already JSON. */
void writer_raw(struct json_writer *, struct span);

/* The following functions write a key and its value. */
void writer_put_text(struct json_writer *, const char *key, struct span);
void writer_put_string(struct json_writer *, const char *key, const char *);
void writer_put_number(struct json_writer *, const char *key, uint64_t);
void writer_put_bool(struct json_writer *, const char *key, bool);
void writer_put_raw(struct json_writer *, const char *key, struct span);
/* The following functions write a key and open an object or array. */
void writer_put_object(struct json_writer *, const char *key);
void writer_put_array(struct json_writer *, const char *key);

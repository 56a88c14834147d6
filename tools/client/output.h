// SPDX-License-Identifier: Apache-2.0
/* output.h - prints results: tables for people, JSON for scripts */
#pragma once

#include <jansson.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdio.h>

#define TABLE_COLUMNS_MAX 12

/* A table column, which shows the member `key` of each row. `key` may be a path such as
 * "peer.address". */
struct column {
    const char *title;
    const char *key;
};

/* Prints a table, with each column as wide as its widest value. Replaces control characters with
 * '?', so that text from peers cannot control the user's terminal. */
void output_table(const json_t *rows, const struct column *columns, size_t count);
/* Prints a table that is at most `width` characters wide, if possible. Truncates long cells, except
 * in the first two columns. */
void output_narrow_table(const json_t *rows, const struct column *columns, size_t count,
                         size_t width);
/* Prints "title   value" for each column of one object. */
void output_fields(const json_t *object, const struct column *columns, size_t count);
/* Prints any connection problems that the node reports. Uses standard error, because scripts parse
 * standard output. */
void output_trouble(const json_t *answer);
/* Prints JSON with indentation. On a terminal, all functions that print JSON write control
 * characters as \uXXXX. Files and pipes get the text unchanged. */
void output_json(const char *text);
/* Prints JSON on one line. */
void output_line(const char *text);
/* Prints JSON with its original whitespace. */
void output_raw(const char *json);
/* Prints untrusted text, with '?' for each byte that could control a terminal. */
void output_text(const char *text, size_t len);
/* Writes untrusted data. Files and pipes get it unchanged. On a terminal, '?' replaces each byte
 * that could control it, except newlines and tabs. */
void output_bytes(FILE *, const char *bytes, size_t len);
/* Prints a message to standard error, prefixed with "aurora: ". Replaces control characters, since
 * the arguments may contain untrusted text. */
void output_say(const char *format, ...) __attribute__((format(printf, 1, 2)));
/* Prints a line to standard output, with control characters replaced. */
void output_tell(const char *format, ...) __attribute__((format(printf, 1, 2)));
/* Returns a copy of the text with control characters replaced by '?'. The caller frees it. */
char *output_clean(const char *text);
/* Prints the current time with milliseconds, followed by a space. */
void output_clock(void);
/* Returns the number of characters in UTF-8 text, as an estimate of its width on a terminal. */
size_t output_width(const char *text);
/* Formats a value for a table: null becomes "-", and lists are joined with commas. The caller frees
 * the text. */
char *output_cell(const json_t *value);

// SPDX-License-Identifier: Apache-2.0
/* plan_words.h - splits a line of a plan into words, and parses numbers with units */
#pragma once

#include <stdbool.h>
#include <stddef.h>

enum { PLAN_WORDS_MAX = 24, PLAN_WORD_BYTES = 64 };

struct plan_words {
    char word[PLAN_WORDS_MAX][PLAN_WORD_BYTES];
    size_t count, at;
};

/* A unit and its factor, such as "min" and 60. Lists of units end with a NULL name. */
struct plan_unit {
    const char *name;
    double factor;
};

/* Splits a line into words, up to its end or to a '#'. Returns false if there are too many words or
 * one is too long. */
bool words_split(struct plan_words *, const char *line, size_t len);
/* Returns the next word, or "" at the end. */
const char *words_next(const struct plan_words *);
void words_skip(struct plan_words *);
/* Splits the next word at this dash or arrow into three words: the text before it, the dash, and
 * the text after it. */
void words_divide(struct plan_words *, size_t dash);
/* Compares words, ignoring case. */
bool words_is(const char *word, const char *other);
/* Skips the next word and returns true if it is `word`. */
bool words_take(struct plan_words *, const char *word);
bool words_has_number(const struct plan_words *);
/* Reads a number with a unit, such as "90 ms" or "90ms". If there is none, or its unit is not in
 * the list, returns false and consumes no input. */
bool words_take_number(struct plan_words *, const struct plan_unit *, double *out);
/* Like words_take_number, for a duration such as "10 minutes" or "1h30m". It needs a unit. */
bool words_take_duration(struct plan_words *, double *seconds);
/* Reads a time such as "18:30" or "18:30:15" as seconds since midnight. If there is none, returns
 * false and consumes no input. */
bool words_take_time(struct plan_words *, unsigned *seconds);

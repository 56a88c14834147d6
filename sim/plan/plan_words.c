// SPDX-License-Identifier: Apache-2.0
/* plan_words.c - splits a line into words, and parses numbers and times */
#include "sim/plan/plan_words.h"

#include "base/duration.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

static bool is_digit(char c)
{
    return c >= '0' && c <= '9';
}

/* Returns the length of the word that begins here. Two times separated by a dash, such as
 * 18:00-23:00, are three words. */
static size_t word_length(const char *text, size_t len)
{
    size_t end = 0;
    bool has_colon = false;

    if (text[0] == '-')
        return len > 1 && text[1] == '>' ? 2 : 1;
    while (end < len && text[end] != ' ' && text[end] != '#' && text[end] != ',') {
        has_colon |= text[end] == ':';
        if (text[end] == '-' && has_colon && is_digit(text[0]))
            break;
        end++;
    }
    /* Keep "0,1%" as one word, so that the error message can show all of it. */
    if (end + 1 < len && text[end] == ',' && is_digit(text[end + 1]))
        return end + word_length(text + end + 1, len - end - 1) + 1;
    return end;
}

bool words_split(struct plan_words *words, const char *line, size_t len)
{
    words->count = words->at = 0;
    for (size_t at = 0; at < len && line[at] != '#';) {
        bool is_quoted = line[at] == '"';

        if (line[at] == ' ' || line[at] == ',') {
            at++;
            continue;
        }
        at += is_quoted;
        const char *quote = is_quoted ? memchr(line + at, '"', len - at) : NULL;
        if (is_quoted && quote == NULL)
            return false;
        size_t bytes = is_quoted ? (size_t)(quote - line) - at : word_length(line + at, len - at);
        if (words->count == PLAN_WORDS_MAX || bytes >= PLAN_WORD_BYTES || bytes == 0)
            return false;
        memcpy(words->word[words->count], line + at, bytes);
        words->word[words->count++][bytes] = '\0';
        at += bytes + is_quoted;
    }
    return true;
}

const char *words_next(const struct plan_words *words)
{
    return words->at < words->count ? words->word[words->at] : "";
}

void words_skip(struct plan_words *words)
{
    words->at += words->at < words->count;
}

void words_divide(struct plan_words *words, size_t dash)
{
    char *word = words->word[words->at];
    size_t mark = word[dash + 1] == '>' ? 2 : 1;

    if (words->count + 2 > PLAN_WORDS_MAX || word[dash + mark] == '\0')
        return;
    memmove(words->word[words->at + 3], words->word[words->at + 1],
            (words->count - words->at - 1) * PLAN_WORD_BYTES);
    memcpy(words->word[words->at + 2], word + dash + mark, strlen(word + dash + mark) + 1);
    snprintf(words->word[words->at + 1], PLAN_WORD_BYTES, "%s", mark == 2 ? "->" : "-");
    word[dash] = '\0';
    words->count += 2;
}

bool words_is(const char *word, const char *other)
{
    return strcasecmp(word, other) == 0;
}

bool words_take(struct plan_words *words, const char *word)
{
    if (!words_is(words_next(words), word))
        return false;
    words_skip(words);
    return true;
}

bool words_has_number(const struct plan_words *words)
{
    return is_digit(words_next(words)[0]);
}

static const struct plan_unit *find_unit(const struct plan_unit *units, const char *name)
{
    while (units->name != NULL && !words_is(units->name, name))
        units++;
    return units->name != NULL ? units : NULL;
}

bool words_take_number(struct plan_words *words, const struct plan_unit *units, double *out)
{
    const char *text = words_next(words);
    size_t digits = strspn(text, "0123456789.");
    char *end = NULL;

    if (!is_digit(text[0]))
        return false;
    double value = strtod(text, &end);
    if (end != text + digits)
        return false;
    size_t taken = 1;
    const struct plan_unit *unit = find_unit(units, end);
    if (*end == '\0' && words->at + 1 < words->count) {
        const struct plan_unit *apart = find_unit(units, words->word[words->at + 1]);

        unit = apart != NULL ? apart : unit;
        taken += apart != NULL;
    }
    if (unit == NULL)
        return false;
    words->at += taken;
    *out = value * unit->factor;
    return true;
}

bool words_take_duration(struct plan_words *words, double *seconds)
{
    static const struct plan_unit units[] = {
        {"s", 1},        {"sec", 1},     {"second", 1},   {"seconds", 1}, {"m", 60},
        {"min", 60},     {"minute", 60}, {"minutes", 60}, {"h", 3600},    {"hour", 3600},
        {"hours", 3600}, {"hrs", 3600},  {NULL, 0},
    };
    const char *text = words_next(words);
    uint64_t whole_s = 0;

    if (words_take_number(words, units, seconds))
        return true;
    if (strpbrk(text, "dhms") == NULL || !duration_read_s(span_of_text(text), UINT32_MAX, &whole_s))
        return false;
    words_skip(words);
    *seconds = (double)whole_s;
    return true;
}

/* Reads the hours, minutes or seconds of a time. Returns false if they are `limit` or more. */
static bool read_part(const char **text, unsigned limit, unsigned *out)
{
    size_t digits = strspn(*text, "0123456789");

    if (digits == 0 || digits > 2)
        return false;
    *out = (unsigned)strtoul(*text, NULL, 10);
    *text += digits;
    return *out < limit;
}

bool words_take_time(struct plan_words *words, unsigned *seconds)
{
    const char *text = words_next(words);
    unsigned part[3] = {0}, limits[] = {24, 60, 60};

    for (size_t i = 0; i < 3; i++) {
        if (!read_part(&text, limits[i], &part[i]))
            return false;
        if (*text == '\0' && i > 0)
            break;
        if (*text++ != ':' || i == 2)
            return false;
    }
    *seconds = part[0] * 3600 + part[1] * 60 + part[2];
    words_skip(words);
    return true;
}

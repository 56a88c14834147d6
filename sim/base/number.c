// SPDX-License-Identifier: Apache-2.0
/* number.c - formats numbers as decimal text, and parses them */
#include "sim/base/number.h"

#include "base/duration.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>

void number_text(double value, char *out, size_t bytes)
{
    int digits = 6;

    do
        snprintf(out, bytes, "%.*g", digits, value);
    while (strtod(out, NULL) != value && ++digits < 18);
}

void number_round(double value, int decimals, char *out, size_t bytes)
{
    if (decimals < 0) {
        snprintf(out, bytes, "%g", value);
        return;
    }
    snprintf(out, bytes, "%.*f", decimals, value);
    if (value != 0 && strtod(out, NULL) == 0)
        snprintf(out, bytes, "%.1g", value);
}

void number_print(FILE *file, double value, const char *none)
{
    char text[40];

    if (isfinite(value))
        number_text(value, text, sizeof(text));
    fputs(isfinite(value) ? text : none, file);
}

double number_parse(const char *text, const char *unit, char **end)
{
    double value = strtod(text, end);
    unsigned unit_ms = strcmp(unit, "ms") == 0    ? 1
                       : strcmp(unit, "s") == 0   ? 1000
                       : strcmp(unit, "min") == 0 ? 60000
                                                  : 0;
    uint64_t ms = 0;

    if ((*end)[strspn(*end, " ")] == '\0' || unit_ms == 0 ||
        !duration_read_ms(span_of_text(text), UINT64_MAX, &ms))
        return value;
    *end += strlen(*end);
    return (double)ms / unit_ms;
}

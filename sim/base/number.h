// SPDX-License-Identifier: Apache-2.0
/* number.h - formats numbers as decimal text: either exactly, with the fewest digits that read back
 * as the same number, or rounded. Also parses numbers that may be durations. */
#pragma once

#include <stddef.h>
#include <stdio.h>

void number_text(double value, char *out, size_t bytes);
/* Formats the value, rounded to `decimals` decimal places. Values that would become 0 get one
 * significant digit instead. If `decimals` is negative, writes six significant digits. */
void number_round(double value, int decimals, char *out, size_t bytes);
/* Prints the shortest text that gives the same number when read back, or `none` for NAN and
 * infinities. */
void number_print(FILE *, double value, const char *none);
/* Like strtod, for a quantity in `unit`. If that is "ms", "s" or "min", the whole text may also be
 * a duration with units of its own, such as 1m30s, which is converted. */
double number_parse(const char *text, const char *unit, char **end);

// SPDX-License-Identifier: Apache-2.0
/* time_text.h - formats dates and times: ISO 8601 for the API, RFC 9110 for HTTP's Date header */
#pragma once

#include <stddef.h>
#include <stdint.h>

#define TIME_TEXT_ISO_BYTES  27 /* "2026-11-22T12:05:00.123456" and a NUL */
#define TIME_TEXT_DATE_BYTES 30 /* "Sun, 22 Nov 2026 12:05:00 GMT" and a NUL */

/* Writes a time in UTC, given in microseconds since 1970. There is no "Z" at the end, because
 * existing Python clients subtract these times from others without a time zone, which would then
 * fail. Times after the year 9999 are clamped to its last microsecond. Returns `out`. */
char *time_text_iso(uint64_t wall_us, char out[TIME_TEXT_ISO_BYTES]);
/* Cache for formatting many times in a row, so that the date is only computed when the day changes.
 * Zero it before the first use. */
struct time_text_day {
    unsigned days;
    char text[TIME_TEXT_ISO_BYTES];
};
const char *time_text_next(uint64_t wall_us, struct time_text_day *);
char *time_text_date(uint64_t wall_us, char out[TIME_TEXT_DATE_BYTES]);

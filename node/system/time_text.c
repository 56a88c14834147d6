// SPDX-License-Identifier: Apache-2.0
/* time_text.c - formats dates and times
 *
 * Times for the API are formatted without strftime, which is too slow for responses that contain
 * 10,000 of them. */
#include "node/system/time_text.h"

#include <string.h>
#include <time.h>

#define SECOND_US 1000000ull
#define DAY_US    (86400 * SECOND_US)
#define LAST_US   (253402300800 * SECOND_US - 1) /* last microsecond of the year 9999 */

static void put_digits(char *out, unsigned value, unsigned count)
{
    while (count-- > 0) {
        out[count] = (char)('0' + value % 10);
        value /= 10;
    }
}

/* Converts days since 1970 to a date. This is civil_from_days from Howard Hinnant's
 * "chrono-Compatible Low-Level Date Algorithms", without support for dates before 1970. In this
 * algorithm, years begin in March. */
static void put_date(char *out, unsigned days)
{
    unsigned shifted = days + 719468;
    unsigned era = shifted / 146097, day_of_era = shifted % 146097;
    unsigned year_of_era =
        (day_of_era - day_of_era / 1460 + day_of_era / 36524 - day_of_era / 146096) / 365;
    unsigned day_of_year = day_of_era - (365 * year_of_era + year_of_era / 4 - year_of_era / 100);
    unsigned month_from_march = (5 * day_of_year + 2) / 153;
    unsigned month = month_from_march < 10 ? month_from_march + 3 : month_from_march - 9;

    put_digits(out, year_of_era + era * 400 + (month <= 2), 4);
    put_digits(out + 5, month, 2);
    put_digits(out + 8, day_of_year - (153 * month_from_march + 2) / 5 + 1, 2);
}

static void put_time(char *out, uint64_t us_of_day)
{
    unsigned second = (unsigned)(us_of_day / SECOND_US);

    put_digits(out + 11, second / 3600, 2);
    put_digits(out + 14, second / 60 % 60, 2);
    put_digits(out + 17, second % 60, 2);
    put_digits(out + 20, (unsigned)(us_of_day % SECOND_US), 6);
}

char *time_text_iso(uint64_t wall_us, char out[TIME_TEXT_ISO_BYTES])
{
    if (wall_us > LAST_US)
        wall_us = LAST_US;
    memcpy(out, "0000-00-00T00:00:00.000000", TIME_TEXT_ISO_BYTES);
    put_date(out, (unsigned)(wall_us / DAY_US));
    put_time(out, wall_us % DAY_US);
    return out;
}

const char *time_text_next(uint64_t wall_us, struct time_text_day *day)
{
    if (wall_us > LAST_US || day->text[0] == '\0' || wall_us / DAY_US != day->days) {
        day->days = (unsigned)(wall_us / DAY_US);
        return time_text_iso(wall_us, day->text);
    }
    put_time(day->text, wall_us % DAY_US);
    return day->text;
}

char *time_text_date(uint64_t wall_us, char out[TIME_TEXT_DATE_BYTES])
{
    time_t wall_s = (time_t)((wall_us > LAST_US ? LAST_US : wall_us) / SECOND_US);
    struct tm parts;

    gmtime_r(&wall_s, &parts);
    strftime(out, TIME_TEXT_DATE_BYTES, "%a, %d %b %Y %H:%M:%S GMT", &parts);
    return out;
}

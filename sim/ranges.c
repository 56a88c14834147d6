// SPDX-License-Identifier: Apache-2.0
/* ranges.c - parses lists and ranges of values */
#include "sim/ranges.h"

#include "sim/base/number.h"
#include "sim/cluster/alias.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>

static bool add_value(struct range *range, const char *text, size_t len)
{
    if (range->count == RANGE_VALUES_MAX)
        return cli_error("%s has more than %d values", range->name, RANGE_VALUES_MAX);
    if (len == 0 || len >= RANGE_TEXT_BYTES)
        return cli_error("%s has an empty or overly long value: '%.*s'", range->name, (int)len,
                         text);
    memcpy(range->value[range->count], text, len);
    range->value[range->count++][len] = '\0';
    return true;
}

/* Parses "5", a duration, or "5%", ignoring the percent sign. Returns NAN for anything else. */
static double range_text_number(const struct range *range, const char *text)
{
    const struct alias *alias = alias_find(range->name, strlen(range->name));
    enum setting which = setting_find(range->name, strlen(range->name));
    const char *unit = which < SETTINGS ? setting_info(which)->unit : "";
    char *end = NULL;
    double number = number_parse(text, alias != NULL ? alias->unit : unit, &end);

    return end == text || (*end != '\0' && strcmp(end, "%") != 0) ? NAN : number;
}

/* Adds the values of a range such as "0%..50%/6". `dots` is the position of "..". */
static bool add_values(struct range *range, const char *text, size_t len, size_t dots)
{
    char copy[CLI_VALUES_BYTES], value[RANGE_TEXT_BYTES], *rest = NULL;

    snprintf(copy, sizeof(copy), "%.*s", (int)len, text);
    char *second = copy + dots + 2, *slash = strchr(copy, '/');
    copy[dots] = '\0';
    if (slash != NULL)
        *slash = '\0';
    unsigned long count = slash != NULL ? strtoul(slash + 1, &rest, 10) : 0;
    double from = range_text_number(range, copy), to = range_text_number(range, second);
    if (!isfinite(from) || !isfinite(to) || count < 2 || count > RANGE_VALUES_MAX || *rest != '\0')
        return cli_error("%s: invalid range '%.*s'; expected START..END/COUNT, such as 0%%..50%%/6",
                         range->name, (int)len, text);
    for (unsigned long i = 0; i < count; i++) {
        double at = from + (to - from) * (double)i / (double)(count - 1);
        int used = snprintf(value, sizeof(value), "%.6g%s", at, strchr(second, '%') ? "%" : "");

        if (!add_value(range, value, (size_t)used))
            return false;
    }
    return true;
}

bool range_read(struct range *range, const char *name, const char *values)
{
    snprintf(range->name, sizeof(range->name), "%s", name);
    range->count = 0;
    for (;; values++) {
        size_t len = strcspn(values, ",");
        const char *dots = strstr(values, "..");
        bool is_read = dots != NULL && dots < values + len
                           ? add_values(range, values, len, (size_t)(dots - values))
                           : add_value(range, values, len);

        if (!is_read)
            return false;
        values += len;
        if (*values == '\0')
            return true;
    }
}

double range_number(const struct range *range, size_t value)
{
    const char *text = range->value[value];

    return range_text_number(range, text) / (strchr(text, '%') != NULL ? 100 : 1);
}

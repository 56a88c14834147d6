// SPDX-License-Identifier: Apache-2.0
/* thinning.c - chooses which event a full history drops */
#include "node/observability/thinning.h"

#include <string.h>
#include <time.h>

#include "base/fnv.h"
#include "base/json_scan.h"
#include "node/registry/api/limits.h"

#define CANDIDATES (PAST_EVENTS_MAX - PAST_NEWEST_EVENTS)
#define SLOTS      (2 * CANDIDATES) /* size of a hash table that is at most half full */

/* Returns the hour of a time in quotes, such as "2026-11-22T12:05:00.123456", or 0. */
static uint32_t hour_of(struct span time)
{
    char text[sizeof "\"2026-11-22T12"] = "";
    struct tm date = {0};

    if (time.len < sizeof text)
        return 0;
    memcpy(text, time.data, sizeof text - 1);
    if (strptime(text, "\"%Y-%m-%dT%H", &date) == NULL)
        return 0;
    return (uint32_t)(timegm(&date) / 3600);
}

struct thinning_mark thinning_mark_of(struct span event)
{
    uint32_t cause = fnv32_add(FNV32_START, json_scan_member(event, "event"));

    cause = fnv32_add(cause, json_scan_member(event, "node"));
    cause = fnv32_add(cause, json_scan_member(event, "reason"));
    return (struct thinning_mark){hour_of(json_scan_member(event, "time")), cause};
}

/* Returns the most frequent of at most CANDIDATES values. In a tie, returns the one that reached
 * this frequency first. */
static uint32_t most_frequent(const uint32_t *values, size_t count)
{
    struct {
        uint32_t value, count;
    } slots[SLOTS] = {0}, best = {0};

    for (size_t i = 0; i < count; i++) {
        size_t at = values[i] % SLOTS;

        while (slots[at].count > 0 && slots[at].value != values[i])
            at = (at + 1) % SLOTS;
        slots[at].value = values[i];
        if (++slots[at].count > best.count)
            best = slots[at];
    }
    return best.value;
}

size_t thinning_choose(const struct thinning_mark *marks)
{
    uint32_t values[CANDIDATES];
    size_t count = 0, at = 0;

    if (marks[0].hour + PAST_SPARED_HOURS < marks[PAST_EVENTS_MAX - 1].hour)
        return 0;
    for (size_t i = 0; i < CANDIDATES; i++)
        values[i] = marks[i].hour;
    uint32_t hour = most_frequent(values, CANDIDATES);

    for (size_t i = 0; i < CANDIDATES; i++)
        if (marks[i].hour == hour)
            values[count++] = marks[i].cause;
    uint32_t cause = most_frequent(values, count);

    while (marks[at].hour != hour || marks[at].cause != cause)
        at++;
    return at;
}

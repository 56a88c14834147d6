// SPDX-License-Identifier: Apache-2.0
/* recent_calls.c - the calls of the last hour and day, for GET /v1/status */
#include "node/observability/recent_calls.h"

#include <pthread.h>

#include "base/json_scan.h"
#include "node/connect/call_reports.h"
#include "node/observability/past.h"
#include "node/registry/api/api.h"

#define HOUR_MS UINT64_C(3600000)
#define DAY_MS  (24 * HOUR_MS)

struct recent_calls {
    struct call_counts hour, day, saved_totals;
};

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct recent_calls published;

/* A sample counts if it began within the period, so a period may lack its first five minutes. */
void recent_calls_update(const struct api *api, const struct call_counts *saved_totals)
{
    struct recent_calls recent = {.saved_totals = *saved_totals};
    uint64_t now_ms = api->http.wall_us / 1000, begun_ms;

    for (size_t age = 0; age < PAST_SAMPLES_MAX; age++) {
        struct span sample = past_earlier(api, PAST_SAMPLES, age, &begun_ms);

        if (sample.len == 0 || begun_ms + DAY_MS < now_ms)
            continue;
        struct call_counts calls = call_counts_read(json_scan_member(sample, "calls"));
        call_counts_add(&recent.day, &calls);
        if (begun_ms + HOUR_MS >= now_ms)
            call_counts_add(&recent.hour, &calls);
    }
    pthread_mutex_lock(&lock);
    published = recent;
    pthread_mutex_unlock(&lock);
}

void recent_calls_put(struct json_writer *json)
{
    pthread_mutex_lock(&lock);
    struct recent_calls recent = published;
    pthread_mutex_unlock(&lock);
    struct call_counts unsaved = call_reports_totals().counts;

    call_counts_subtract(&unsaved, &recent.saved_totals);
    call_counts_add(&recent.hour, &unsaved);
    call_counts_add(&recent.day, &unsaved);
    call_counts_put(json, "calls_last_hour", &recent.hour);
    call_counts_put(json, "calls_last_day", &recent.day);
}

// SPDX-License-Identifier: Apache-2.0
/* call_reports.c - the WebSocket message `call`, in which a caller reports how its call began */
#include "node/connect/call_reports.h"

#include <pthread.h>

#include "base/digits.h"
#include "node/connect/connect.h"

/* A day: far beyond any call's timeout, and small enough that the sum cannot overflow. */
#define CONNECT_MAX_MS 86400000

/* The lock lets readers on other threads see outcomes, reasons and buckets that add up. */
static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct call_totals totals;

static bool value_is_string(struct span value)
{
    return value.len > 0 && value.data[0] == '"';
}

/* Returns the index of the name that a JSON value equals, or `count`. */
static size_t name_find(struct span value, const char *const *names, size_t count)
{
    for (size_t i = 0; value_is_string(value) && i < count; i++)
        if (json_scan_equals(value, span_of_text(names[i])))
            return i;
    return count;
}

/* Fills in a zeroed `report`. Returns an error message, or NULL. An unknown reason counts as
 * `other`, so that later clients can add reasons, and no client can add a label. */
static const char *report_read(struct call_totals *report, struct span outcome_value,
                               struct span reason, struct span connect_ms)
{
    size_t outcome = name_find(outcome_value, call_outcome_names, CALL_OUTCOMES), bucket = 0;

    if (outcome == CALL_OUTCOMES)
        return "outcome: must be \"direct\", \"relayed\" or \"failed\"";
    report->counts.outcomes[outcome] = 1;
    if (outcome == CALL_FAILED) {
        report->counts.reasons[name_find(reason, call_reason_names, CALL_OTHER)] = 1;
        return value_is_string(reason) ? NULL
                                       : "reason: a failed call needs a string, such as \"other\"";
    }
    if (!digits_read(connect_ms, CONNECT_MAX_MS, &report->connect_ms))
        return "connect_ms: a connected call needs a whole number from 0 to 86400000";
    while (report->connect_ms > call_buckets[bucket].max_ms)
        bucket++;
    report->counts.buckets[bucket] = 1;
    return NULL;
}

void call_reports_handle(struct connect *connect, struct http_exchange *exchange,
                         const struct json_object *message)
{
    struct call_totals report = {0};
    struct span outcome, reason, connect_ms;

    if (!connect_value(connect, exchange, message, "outcome", &outcome) ||
        !connect_value(connect, exchange, message, "reason", &reason) ||
        !connect_value(connect, exchange, message, "connect_ms", &connect_ms))
        return;
    const char *error = report_read(&report, outcome, reason, connect_ms);
    if (error != NULL) {
        api_error(connect->conn.api, exchange, 400, error);
        return;
    }
    pthread_mutex_lock(&lock);
    call_counts_add(&totals.counts, &report.counts);
    totals.connect_ms += report.connect_ms;
    pthread_mutex_unlock(&lock);
    api_answer(connect->conn.api, exchange, &(struct api_answer){.status = 204});
}

struct call_totals call_reports_totals(void)
{
    pthread_mutex_lock(&lock);
    struct call_totals copy = totals;
    pthread_mutex_unlock(&lock);
    return copy;
}

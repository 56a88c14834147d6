// SPDX-License-Identifier: Apache-2.0
/* call_counts.c - counts of WebRTC calls, by outcome, failure reason and time to connect */
#include "node/connect/call_counts.h"

#include "base/digits.h"
#include "base/json_scan.h"

const char *const call_outcome_names[CALL_OUTCOMES] = {"direct", "relayed", "failed"};
const char *const call_reason_names[CALL_REASONS] = {"no-path", "timeout", "unavailable", "refused",
                                                     "other"};
const struct call_bucket call_buckets[CALL_BUCKETS] = {
    {100, "0.1"}, {250, "0.25"}, {500, "0.5"},  {1000, "1"},          {2000, "2"},
    {5000, "5"},  {10000, "10"}, {30000, "30"}, {UINT64_MAX, "+Inf"},
};

uint64_t call_counts_total(const struct call_counts *counts)
{
    return counts->outcomes[CALL_DIRECT] + counts->outcomes[CALL_RELAYED] +
           counts->outcomes[CALL_FAILED];
}

void call_counts_add(struct call_counts *sum, const struct call_counts *counts)
{
    for (size_t i = 0; i < CALL_OUTCOMES; i++)
        sum->outcomes[i] += counts->outcomes[i];
    for (size_t i = 0; i < CALL_REASONS; i++)
        sum->reasons[i] += counts->reasons[i];
    for (size_t i = 0; i < CALL_BUCKETS; i++)
        sum->buckets[i] += counts->buckets[i];
}

void call_counts_subtract(struct call_counts *counts, const struct call_counts *earlier)
{
    for (size_t i = 0; i < CALL_OUTCOMES; i++)
        counts->outcomes[i] -= earlier->outcomes[i];
    for (size_t i = 0; i < CALL_REASONS; i++)
        counts->reasons[i] -= earlier->reasons[i];
    for (size_t i = 0; i < CALL_BUCKETS; i++)
        counts->buckets[i] -= earlier->buckets[i];
}

void call_counts_put(struct json_writer *json, const char *key, const struct call_counts *counts)
{
    if (call_counts_total(counts) == 0)
        return;
    writer_put_object(json, key);
    for (size_t i = 0; i < CALL_OUTCOMES; i++)
        writer_put_number(json, call_outcome_names[i], counts->outcomes[i]);
    writer_put_object(json, "reasons");
    for (size_t i = 0; i < CALL_REASONS; i++)
        writer_put_number(json, call_reason_names[i], counts->reasons[i]);
    writer_object_close(json);
    writer_put_object(json, "connect_seconds");
    for (size_t i = 0; i < CALL_BUCKETS; i++)
        writer_put_number(json, call_buckets[i].seconds, counts->buckets[i]);
    writer_object_close(json);
    writer_object_close(json);
}

static uint64_t call_count_read(struct span object, const char *name)
{
    uint64_t count;

    return digits_read(json_scan_member(object, name), INT64_MAX, &count) ? count : 0;
}

struct call_counts call_counts_read(struct span object)
{
    struct span reasons = json_scan_member(object, "reasons");
    struct span buckets = json_scan_member(object, "connect_seconds");
    struct call_counts counts;

    for (size_t i = 0; i < CALL_OUTCOMES; i++)
        counts.outcomes[i] = call_count_read(object, call_outcome_names[i]);
    for (size_t i = 0; i < CALL_REASONS; i++)
        counts.reasons[i] = call_count_read(reasons, call_reason_names[i]);
    for (size_t i = 0; i < CALL_BUCKETS; i++)
        counts.buckets[i] = call_count_read(buckets, call_buckets[i].seconds);
    return counts;
}

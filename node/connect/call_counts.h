// SPDX-License-Identifier: Apache-2.0
/* call_counts.h - counts of WebRTC calls, by outcome, failure reason and time to connect
 *
 * The counts have fixed labels, and contain no IDs or addresses. Visitors can forge them, so no
 * problem or alert may depend on them. */
#pragma once

#include <stddef.h>
#include <stdint.h>

#include "base/json_writer.h"

enum call_outcome { CALL_DIRECT, CALL_RELAYED, CALL_FAILED, CALL_OUTCOMES };

enum call_reason {
    CALL_NO_PATH,
    CALL_TIMEOUT,
    CALL_UNAVAILABLE,
    CALL_REFUSED,
    CALL_OTHER,
    CALL_REASONS
};

#define CALL_BUCKETS 9

/* A bucket of the histogram of times to connect. The history stores the names, so a bucket's bound
 * must never change. */
struct call_bucket {
    uint64_t max_ms;
    const char *seconds; /* the same bound, as Prometheus' label `le` */
};

extern const char *const call_outcome_names[CALL_OUTCOMES];
extern const char *const call_reason_names[CALL_REASONS];
extern const struct call_bucket call_buckets[CALL_BUCKETS];

struct call_counts {
    uint64_t outcomes[CALL_OUTCOMES];
    uint64_t reasons[CALL_REASONS]; /* of the failed calls */
    uint64_t buckets[CALL_BUCKETS]; /* of the other calls; not cumulative */
};

uint64_t call_counts_total(const struct call_counts *);
void call_counts_add(struct call_counts *sum, const struct call_counts *);
/* Turns `counts` into the increase since `earlier`. */
void call_counts_subtract(struct call_counts *counts, const struct call_counts *earlier);
/* Writes the counts as the member `key`. Writes nothing if there are no calls. */
void call_counts_put(struct json_writer *, const char *key, const struct call_counts *);
/* Reads an object that call_counts_put has written. A missing or invalid count is 0. */
struct call_counts call_counts_read(struct span object);

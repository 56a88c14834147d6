// SPDX-License-Identifier: Apache-2.0
/* turns.h - histograms of event loop iteration times
 *
 * A turn is one iteration, without the time spent waiting for events. Probes and requests that
 * arrive during a turn are delayed until it ends, so long turns are a sign of trouble. Each loop's
 * thread writes its histogram, and /metrics reads them. */
#pragma once

#include <stdatomic.h>
#include <stddef.h>
#include <stdint.h>

enum turns_loop { TURNS_GOSSIP = 0, TURNS_HTTP, TURNS_LOOPS };

/* X(upper bound in microseconds, the same in seconds): the buckets of the histogram. There is one
 * more bucket for longer times. */
#define TURNS_BUCKETS(X) \
    X(100, "0.0001")     \
    X(250, "0.00025")    \
    X(500, "0.0005")     \
    X(1000, "0.001")     \
    X(2500, "0.0025")    \
    X(5000, "0.005")     \
    X(10000, "0.01")     \
    X(25000, "0.025")    \
    X(100000, "0.1")     \
    X(1000000, "1")
#define TURNS_BUCKET_COUNT 11

/* Histogram of loop iteration times. All HTTP threads share one. */
struct turns {
    /* Number of iterations in each bucket; not cumulative. */
    atomic_uint_fast64_t buckets[TURNS_BUCKET_COUNT];
    atomic_uint_fast64_t sum_us, most_us;
};

extern struct turns turns_by_loop[TURNS_LOOPS];
/* Time from reading a request's last byte to answering it. Only one in 16 requests is measured. */
extern struct turns request_times;

void turns_add(struct turns *, uint64_t us);

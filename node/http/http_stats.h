// SPDX-License-Identifier: Apache-2.0
/* http_stats.h - an HTTP thread's counters
 *
 * Only the thread itself changes its counters, but any thread may read them. The exception is
 * `connections`, which other threads increment when they pass on a connection. */
#pragma once

#include <stdatomic.h>
#include <stddef.h>
#include <stdint.h>

#include "http/limits.h"

/* X(name, help): each becomes the metric aurora_http_<name>_total. */
#define HTTP_COUNTERS(X)                                                                           \
    X(connections_accepted, "HTTP connections accepted")                                           \
    X(connections_refused, "Connections rejected with 503 because a connection limit was reached") \
    X(connections_replaced, "Idle connections closed to make room for new ones")                   \
    X(connections_timed_out, "Connections closed because the client was too slow")                 \
    X(accept_errors, "Errors while accepting connections")                                         \
    X(bytes_in, "Bytes received from HTTP clients")                                                \
    X(bytes_out, "Bytes sent to HTTP clients")                                                     \
    X(requests, "HTTP requests handled")                                                           \
    X(requests_malformed,                                                                          \
      "Requests rejected before routing because they were malformed or too large")

#define HTTP_STATUS_FIRST 100

#define HTTP_STATS_OTHERS 40

struct http_stats {
#define HTTP_STATS_COUNTER(name, help) atomic_uint_fast64_t name;
    HTTP_COUNTERS(HTTP_STATS_COUNTER)
#undef HTTP_STATS_COUNTER
    atomic_uint_fast64_t connections; /* currently open */
    atomic_uint_fast64_t by_status[HTTP_STATUS_END - HTTP_STATUS_FIRST];
    /* Counters that the application defines and names. */
    atomic_uint_fast64_t others[HTTP_STATS_OTHERS];
};

static inline uint64_t stat_read(const atomic_uint_fast64_t *stat)
{
    return atomic_load_explicit(stat, memory_order_relaxed);
}

static inline void stat_set(atomic_uint_fast64_t *stat, uint64_t value)
{
    atomic_store_explicit(stat, value, memory_order_relaxed);
}

/* Adds to a counter without an atomic addition, so call this only on the counter's own thread. */
static inline void stat_add(atomic_uint_fast64_t *stat, uint64_t count)
{
    stat_set(stat, stat_read(stat) + count);
}

static inline void http_stats_add(struct http_stats *sum, const struct http_stats *stats)
{
#define HTTP_STATS_ADD(name, help) stat_add(&sum->name, stat_read(&stats->name));
    HTTP_COUNTERS(HTTP_STATS_ADD)
#undef HTTP_STATS_ADD
    stat_add(&sum->connections, stat_read(&stats->connections));
    for (size_t i = 0; i < HTTP_STATUS_END - HTTP_STATUS_FIRST; i++)
        stat_add(&sum->by_status[i], stat_read(&stats->by_status[i]));
    for (size_t i = 0; i < HTTP_STATS_OTHERS; i++)
        stat_add(&sum->others[i], stat_read(&stats->others[i]));
}

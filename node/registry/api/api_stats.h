// SPDX-License-Identifier: Apache-2.0
/* api_stats.h - the API's counters and gauges, stored in each HTTP thread's struct http_stats */
#pragma once

#include <assert.h>

#include "node/http/http_stats.h"

/* X(name, help): each becomes the metric aurora_http_<name>_total. */
#define API_COUNTERS(X)                                                         \
    X(cache_hits, "Answers about peers taken from the cache")                   \
    X(cache_misses, "Answers about peers made anew")                            \
    X(paced, "Requests answered with 429 because their client had its share")   \
    X(refused, "Requests that this node answered with 429, whatever the limit") \
    X(waits_timed_out, "Requests answered with 504 because no reply came")      \
    X(watch_opened, "Watches begun")                                            \
    X(watch_resumed, "Of these, those that went on where they had been")        \
    X(watch_refused, "Watches refused because there were too many")             \
    X(watch_dropped, "Watchers dropped because they read too slowly")           \
    X(watch_events, "Changes sent to watchers")

/* X(name, metric, help): gauges. Each thread has its own, and /metrics shows their sum. */
#define API_GAUGES(X)                                                                          \
    X(waiting, http_waiting, "Requests that wait for a reply of the core")                     \
    X(watchers, http_watchers, "Watchers now")                                                 \
    X(connects, http_connects, "Clients that are connected by WebSocket now")                  \
    X(ring_bytes, http_watch_ring_bytes, "Bytes of changes kept for watchers")                 \
    X(unread_bytes, http_unread_bytes, "Bytes that clients are to read of one another")        \
    X(bodies_bytes, http_bodies_bytes, "Bytes of answers held, cached or being sent")          \
    X(fragments_bytes, view_fragments_bytes, "Bytes of ready-made JSON held")                  \
    X(channels, channels, "TCP connections now on which notes come from or go to other nodes") \
    X(messages_only_here, messages_only_here,                                                  \
      "Queued messages that are not known to be on another node")                              \
    X(jobs_open, jobs_open, "Jobs that entered at this node and have no end yet")              \
    X(jobs_waiting, jobs_waiting, "Jobs that wait for a worker of this node")                  \
    X(jobs_running, jobs_running, "Jobs that workers of this node do")

/* X(end, outcome): the ways a job can end (enum job_end), each with a counter. A job is counted on
 * the node that received it from its requester. */
#define API_JOB_ENDS(X)       \
    X(JOB_ANSWERED, answered) \
    X(JOB_REFUSED, refused)   \
    X(JOB_FAILED, failed)     \
    X(JOB_NOBODY, nobody)     \
    X(JOB_BUSY, busy)         \
    X(JOB_LOST, lost)

enum api_stat {
#define API_COUNTER_NAME(name, help)       API_STAT_##name,
#define API_GAUGE_NAME(name, metric, help) API_STAT_##name,
#define API_JOB_END_NAME(end, outcome)     API_STAT_jobs_##outcome,
    API_COUNTERS(API_COUNTER_NAME) API_GAUGES(API_GAUGE_NAME) API_JOB_ENDS(API_JOB_END_NAME)
#undef API_JOB_END_NAME
#undef API_COUNTER_NAME
#undef API_GAUGE_NAME
        API_STATS
};
static_assert(API_STATS <= HTTP_STATS_OTHERS, "a place for each");

/* `stats` is a struct http_stats *, `api` a struct api *. */
#define api_stat(stats, name)          (&(stats)->others[API_STAT_##name])
#define api_count(api, name)           stat_add(api_stat((api)->http.stats, name), 1)
#define api_stat_now(api, name, value) stat_set(api_stat((api)->http.stats, name), value)

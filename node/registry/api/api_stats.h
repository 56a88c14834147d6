// SPDX-License-Identifier: Apache-2.0
/* api_stats.h - the API's counters and gauges, stored in each HTTP thread's struct http_stats */
#pragma once

#include <assert.h>

#include "node/http/http_stats.h"

/* X(name, help): each becomes the metric aurora_http_<name>_total. */
#define API_COUNTERS(X)                                                              \
    X(cache_hits, "Peer queries served from the cache")                              \
    X(cache_misses, "Peer queries not served from the cache")                        \
    X(paced, "Requests rejected with 429 by a per-client rate limit")                \
    X(problem_reports, "Responses of /v1/problems with status 503")                  \
    X(refused, "Requests rejected with 429 for any reason")                          \
    X(waits_timed_out, "Requests that timed out with 504 while waiting for a reply") \
    X(watch_opened, "Watch streams opened")                                          \
    X(watch_resumed, "Watch streams resumed from an earlier position")               \
    X(watch_refused, "Watch streams rejected because too many were open")            \
    X(watch_dropped, "Watch streams closed because the client read too slowly")      \
    X(watch_events, "Changes sent to watchers")

/* X(name, metric, help): gauges. Each thread has its own, and /metrics shows their sum. */
#define API_GAUGES(X)                                                                            \
    X(waiting, http_waiting, "Requests waiting for a reply from the gossip thread")              \
    X(watchers, http_watchers, "Open watch streams")                                             \
    X(connects, http_connects, "Clients connected by WebSocket")                                 \
    X(pages, http_pages, "WebSockets that web pages have open")                                  \
    X(streams, http_streams, "Open WebSockets and event streams")                                \
    X(ring_bytes, http_watch_ring_bytes, "Bytes of recent changes buffered for watchers")        \
    X(unread_bytes, http_unread_bytes,                                                           \
      "Bytes of messages and job data that clients have not read yet")                           \
    X(bodies_bytes, http_bodies_bytes, "Bytes of response bodies that are cached or being sent") \
    X(fragments_bytes, view_fragments_bytes, "Bytes of cached JSON for peer records")            \
    X(checks_overdue, checks_overdue,                                                            \
      "Health checks that have been waiting to start for over a second")

enum api_stat {
    API_STAT_stay_until_ms, /* no metric: a drain lasts until then; only the first thread sets it */
#define API_COUNTER_NAME(name, help)       API_STAT_##name,
#define API_GAUGE_NAME(name, metric, help) API_STAT_##name,
    API_COUNTERS(API_COUNTER_NAME) API_GAUGES(API_GAUGE_NAME)
#undef API_COUNTER_NAME
#undef API_GAUGE_NAME
        API_STATS
};
static_assert(API_STATS <= HTTP_STATS_OTHERS, "a place for each");

/* `stats` is a struct http_stats *, `api` a struct api *. */
#define api_stat(stats, name)          (&(stats)->others[API_STAT_##name])
#define api_count(api, name)           stat_add(api_stat((api)->http.stats, name), 1)
#define api_stat_now(api, name, value) stat_set(api_stat((api)->http.stats, name), value)

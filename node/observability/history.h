// SPDX-License-Identifier: Apache-2.0
/* history.h - GET /v1/history: samples of the last 24 hours, and of the last week
 *
 * The first HTTP thread collects a sample for every five minutes, and one for every hour. All
 * samples survive a restart (past.h), and unfinished ones are then continued. For longer periods,
 * use Prometheus. */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "gossip/base/limits.h"
#include "node/cluster/view/view.h"
#include "node/connect/call_counts.h"

#define HISTORY_STEP_S     300
#define HISTORY_HOUR_S     3600
#define HISTORY_SAVE_S     60 /* how often unfinished samples are saved, in case of a crash */
#define HISTORY_ARCHETYPES 6  /* how many of the most common archetypes a sample lists */

struct api;

struct history_count {
    char archetype[PEER_ARCHETYPE_MAX_BYTES + 1];
    uint32_t peers;
};

struct history_sample {
    uint64_t wall_ms; /* time at which the sample ends */
    uint32_t peers, came, went, deaths;
    uint32_t pages; /* open at the end of the sample */
    /* Number of requests, how many were timed (one in 16), and the total time those took. */
    uint64_t requests, timed, timed_us;
    uint64_t refused;        /* requests answered with 429 or 503 */
    uint64_t unauthorized;   /* requests answered with 401 or 403 */
    uint64_t messages, jobs; /* messages delivered and jobs answered for clients of this node */
    struct call_counts calls;
    struct history_count most[HISTORY_ARCHETYPES];
};

/* An unfinished sample. */
struct history_period {
    struct history_sample sum; /* the counts up to history.saved_ms */
    uint64_t begun_wall_ms;    /* start of the period; also the sample's key in past.h */
    uint64_t ends_ms;          /* end of the period (monotonic clock) */
};

struct history {
    bool has_begun;
    struct history_period periods[2]; /* indexed by PAST_SAMPLES and PAST_HOURS */
    uint64_t saved_ms;                /* when the periods were last saved (monotonic clock) */
    struct history_sample now;        /* the events counted since `saved_ms` */
    struct history_sample before;     /* the request counters at `saved_ms` */
};

void history_init(struct api *);
/* Saves the unfinished samples, and frees the history. */
void history_free(struct api *);
/* Counts an event. Call this before applying the event to the view. */
void history_note(struct api *, const struct gossip_event *, const struct record *);

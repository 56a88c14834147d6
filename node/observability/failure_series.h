// SPDX-License-Identifier: Apache-2.0
/* failure_series.h - recognizes a service's failures, and joins those that keep returning
 *
 * A failure begins when a working instance becomes unhealthy or ends without a planned stop, or
 * when its node dies. Failures with less than FAILURE_QUIET_MS between them form one series. */
#pragma once

#include "node/observability/problems.h"

/* A cron job that runs every five minutes cannot miss a series. */
#define FAILURE_QUIET_MS 300000
/* A problem that returns sooner has not ended. A restarted instance, for example, counts as
 * working until its first check fails. */
#define PROBLEM_END_AFTER_MS 10000

struct failure_series {
    uint64_t count;            /* 0 if there is no series */
    int64_t first_ms, last_ms; /* the first and the latest failing moment */
    bool is_ongoing;
};

struct service_failures {
    struct failure_series series[SEVERITIES]; /* of the failures with at least each severity */
    bool is_starting;                         /* its failing instances have not worked yet */
};

enum instance_change {
    INSTANCE_UNAFFECTED,
    INSTANCE_STARTING, /* it is unhealthy, but has not worked since its start or maintenance */
    INSTANCE_FAILED,
    INSTANCE_LOST,
    INSTANCE_EXPIRED, /* it had only heartbeats, so this may be its normal way to stop */
};

/* The view must not have applied the peer's event yet. */
enum instance_change failure_change_of(const struct view *, const struct gossip_event *,
                                       const struct record *);
/* Returns the severity of the failure that a change causes in one of the instance's archetypes. */
enum severity failure_severity_of(enum instance_change, const struct service_row *before,
                                  uint32_t expected, bool is_first_archetype);

void failure_series_add(struct service_failures *, enum severity, enum service_status before,
                        int64_t now_ms);
/* Follows the service's present state. Call this about once a second. */
void failure_series_update(struct service_failures *, const struct problem *, int64_t now_ms);
/* Extends a service's present problem, if any, by its series. */
void failure_series_apply(const struct service_failures *, struct problem *, int64_t now_ms);

// SPDX-License-Identifier: Apache-2.0
/* report.c - a container's faults that nodes list as warnings, without any I/O */
#include "tools/containers/report.h"

#include <string.h>

#include "base/container_report.h"
#include "tools/client/json_text.h"
#include "tools/containers/inspection.h"
#include "tools/containers/labels.h"

#define NS_PER_MS 1000000
/* A reason quotes labels, which can have any length. The command's log has the whole text. */
#define REASON_MAX_BYTES 300

void report_free(struct report *report)
{
    free(report->container);
    free(report->route_fault);
    free(report->published);
    free(report->refusal);
}

static uint64_t report_time_ms(const json_t *object, const char *key)
{
    return (uint64_t)(inspection_time_ns(json_text_of(object, key)) / NS_PER_MS);
}

/* RestartCount grows only when the engine's restart policy follows an exit, whatever its status. A
 * user's start or restart resets it. Docker counts at the exit, and Podman at the next start.
 *
 * A first inspection shows only the latest restart's time. The earlier ones belong to its series
 * only if the container is too young for a quiet time. */
static void report_count_restarts(struct report *report, const json_t *inspection)
{
    const json_t *state = json_object_get(inspection, "State");
    json_int_t count = json_integer_value(json_object_get(inspection, "RestartCount"));
    uint64_t started_ms = report_time_ms(state, "StartedAt");
    uint64_t finished_ms = report_time_ms(state, "FinishedAt");
    uint64_t latest_ms = started_ms > finished_ms ? started_ms : finished_ms;

    if (count < 0 || count > INT32_MAX)
        return;
    bool is_young = latest_ms < report_time_ms(inspection, "Created") + RESTART_QUIET_MS;
    if (count > report->restart_count)
        restart_series_add(
            &report->restarts,
            report->is_inspected || is_young ? (uint64_t)(count - report->restart_count) : 1,
            latest_ms);
    report->restart_count = count;
    report->is_inspected = true;
}

void report_on_inspection(struct report *report, const json_t *inspection, const char *host,
                          const char *route_fault)
{
    free(report->container);
    free(report->route_fault);
    report->container = memory_format("%s-%s", host, labels_container_name(inspection));
    report->route_fault = route_fault != NULL ? memory_own(strdup(route_fault)) : NULL;
    if (labels_select(inspection))
        report_count_restarts(report, inspection);
    else
        report->restarts = (struct restart_series){0};
}

/* Jansson refuses a text that ends within a character. */
static json_t *report_shorten(const char *text)
{
    size_t len = strnlen(text, REASON_MAX_BYTES);
    json_t *string;

    while ((string = json_stringn(text, len)) == NULL && len > 0)
        len--;
    return string;
}

char *report_registration(const struct report *report, const char *container_id, uint64_t wall_ms)
{
    const struct restart_series *restarts = &report->restarts;
    bool is_looping = restart_series_is_loop(restarts, wall_ms);

    if (!is_looping && report->route_fault == NULL)
        return NULL;
    json_t *metadata = json_pack("{s:o}", "container", report_shorten(report->container));
    if (report->route_fault != NULL)
        json_object_set_new(metadata, "route_fault", report_shorten(report->route_fault));
    if (is_looping)
        json_object_set_new(metadata, "restarts",
                            json_pack("{s:I, s:I, s:I}", "count", (json_int_t)restarts->count,
                                      "first_ms", (json_int_t)restarts->first_ms, "last_ms",
                                      (json_int_t)restarts->last_ms));
    json_auto_t *body =
        json_pack("{s:s+, s:[s], s:i, s:i, s:i, s:o}", "peer_id", CONTAINER_REPORT_PREFIX,
                  container_id, "archetypes", CONTAINER_REPORT_ARCHETYPE, "port", 0, "weight",
                  CONTAINER_REPORT_WEIGHT, "ttl_seconds", LABELS_TTL_S, "metadata", metadata);
    return memory_own(json_dumps(body, JSON_COMPACT));
}

bool report_is_needed(const struct report *report, uint64_t wall_ms)
{
    return report->published != NULL || restart_series_is_open(&report->restarts, wall_ms);
}

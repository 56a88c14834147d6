// SPDX-License-Identifier: Apache-2.0
/* report.h - a container's faults that nodes list as warnings, without any I/O */
#pragma once

#include <jansson.h>

#include "base/restart_series.h"

/* Zeroed memory is a report without faults. */
struct report {
    char *container;   /* HOST-NAME, like its peer's ID */
    char *route_fault; /* why its routes are left out, or NULL */
    struct restart_series restarts;
    json_int_t restart_count; /* the engine's, at the last inspection */
    bool is_inspected;

    char *published; /* the registration that was last sent, or NULL */
    char *refusal;   /* what has been printed about the node's refusal */
    long renew_at_ms;
};

void report_free(struct report *);
/* `inspection` is NULL if the container is gone. `route_fault` may be NULL. */
void report_on_inspection(struct report *, const json_t *inspection, const char *host,
                          const char *route_fault);
/* Returns the body for POST /register, which the caller frees, or NULL if there is no fault. */
char *report_registration(const struct report *, const char *container_id, uint64_t wall_ms);
/* Returns true if the report must be kept, even if its container has stopped. */
bool report_is_needed(const struct report *, uint64_t wall_ms);

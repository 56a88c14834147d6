// SPDX-License-Identifier: Apache-2.0
/* inspection.h - reads times and health from the engine's description of a container */
#pragma once

#include <jansson.h>
#include <stdint.h>

/* Parses an RFC 3339 time as nanoseconds since 1970. Returns 0 if it is missing or invalid. */
int64_t inspection_time_ns(const char *text);
/* Returns the metadata's field "created". */
json_t *inspection_creation_time(const json_t *container);
/* Returns the peer's health report, or NULL for a container that is starting, and so is not listed.
 */
json_t *inspection_health_report(const json_t *state);

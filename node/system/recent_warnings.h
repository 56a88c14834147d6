// SPDX-License-Identifier: Apache-2.0
/* recent_warnings.h - remembers the latest warning or error of each log event, for GET /v1/status
 *
 * Any thread may call these functions. `now_ms` is the monotonic time. */
#pragma once

#include <stdint.h>

#include "base/json_writer.h"
#include "node/system/log.h"

/* How long a warning counts as recent. A lasting fault, such as a small MTU, may be logged only
 * once a day. */
#define RECENT_WARNINGS_MS (UINT64_C(24) * 3600 * 1000)

/* Replaces the event's previous warning. Leaves out private fields. */
void recent_warnings_add(uint64_t now_ms, enum log_level, const char *event, const char *message,
                         const struct log_field *);
/* Writes the JSON member "warnings", an array with the newest first. */
void recent_warnings_put(uint64_t now_ms, struct json_writer *);

// SPDX-License-Identifier: Apache-2.0
/* recent_calls.h - the calls of the last hour and day, for GET /v1/status
 *
 * The console adds these up for the whole site. It cannot use the other nodes' histories, because
 * only their status is available through the cluster. */
#pragma once

#include "node/connect/call_counts.h"

struct api;

/* Adds up the saved history samples. Call this on the first HTTP thread after saving them, with the
 * totals of call_reports.h that they cover. */
void recent_calls_update(const struct api *, const struct call_counts *saved_totals);
/* Writes the members `calls_last_hour` and `calls_last_day`, each only if it has calls. Any thread
 * may call this. */
void recent_calls_put(struct json_writer *);

// SPDX-License-Identifier: Apache-2.0
/* call_reports.h - the WebSocket message `call`, in which a caller reports how its call began */
#pragma once

#include "base/json_object.h"
#include "node/connect/call_counts.h"

struct connect;
struct http_exchange;

/* The sum of all reports since the node started. */
struct call_totals {
    struct call_counts counts;
    uint64_t connect_ms;
};

/* Counts a report, or responds with 400 if it is invalid. */
void call_reports_handle(struct connect *, struct http_exchange *,
                         const struct json_object *message);
/* Any thread may call this. */
struct call_totals call_reports_totals(void);

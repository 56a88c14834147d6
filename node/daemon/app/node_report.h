// SPDX-License-Identifier: Apache-2.0
/* node_report.h - GET /v1/members/{name}/report: fetches another node's status, members, keys and
 * clock through the cluster, because its HTTP port is often on loopback or behind a NAT
 *
 *     this node                            the member
 *     |-- NOTE_NODE_QUERY (report) ----------->|
 *     |<- NOTE_NODE_ANSWER (JSON) -------------|
 *     |-- NOTE_NODE_QUERY (clock) ------------>|
 *     |<- NOTE_NODE_ANSWER (time) -------------|
 *
 * The clock has an exchange of its own. The first one may include the search for a relay, and its
 * answer takes many packets, so its two directions do not take equally long. */
#pragma once

#include <stdint.h>

#include "base/span.h"

struct api;
struct api_call;

void node_reports_init(struct api *);
void node_reports_free(struct api *);
/* Handles a NOTE_NODE_QUERY or NOTE_NODE_ANSWER from another node. */
void node_reports_on_note(struct api *, uint64_t node, struct span text);
/* Keeps token_clock.h up to date. Call this in each loop iteration. Returns the longest wait. */
uint64_t node_reports_query_clocks(struct api *);
/* Answers requests that have waited too long with 504. */
void node_reports_on_time(struct api *);
/* Answers all waiting requests with 503 and this error message. */
void node_reports_refuse_all(struct api *, const char *text);

void api_v1_node_report(struct api *, const struct api_call *);

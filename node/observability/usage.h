// SPDX-License-Identifier: Apache-2.0
/* usage.h - GET /v1/usage: the most active clients, the latest jobs of this node's workers, and the
 * peers with waiting messages
 *
 * Requests are counted on all HTTP threads, by sampling the one in 16 that is timed anyway. */
#pragma once

struct api;
struct api_call;

/* Counts a request towards its client's usage. Only samples the one request in 16 whose duration is
 * measured, and ignores the others. */
void usage_count(const struct api *, const struct api_call *);

// SPDX-License-Identifier: Apache-2.0
/* request_filter.h - decides which requests `aurora serve --http` forwards to its server
 *
 * No request may leave the path in --http. With --inference-only, only an allowlist of exact paths
 * passes: model servers offer inference and management (pull, delete, load) on one port, differ in
 * how they decode and normalise a path, and add management routes with each version. */
#pragma once

#include "addons/jobs/http/http_forward.h"

/* Refuses every request that --inference-only does not allow. */
struct forward_refusal request_filter_inference(const struct forward_request *);

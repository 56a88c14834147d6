// SPDX-License-Identifier: Apache-2.0
/* request_filter.h - decides which requests `aurora serve --http` forwards to its server
 *
 * No request may leave the path in --http. With --inference-only, only an allowlist of exact paths
 * passes: model servers offer inference and management (pull, delete, load) on one port, differ in
 * how they decode and normalise a path, and add management routes with each version. */
#pragma once

#include "tools/proxy/transfer.h"

/* Returns NULL if the job may be forwarded. Otherwise returns the message that refuses it. */
json_t *request_filter_refusal(const struct upstream *, const json_t *job);

// SPDX-License-Identifier: Apache-2.0
/* service_rows.h - GET /v1/services: the health of each service, and the instances that it lacks */
#pragma once

#include "node/registry/api/api.h"

/* Returns by how many the service's instances (service_loopback.h) fall short of `expected`. */
uint32_t service_rows_missing(const struct view *, struct span name, uint32_t expected);
/* Returns the number of services that lack an instance. */
size_t service_rows_missing_count(const struct api *);

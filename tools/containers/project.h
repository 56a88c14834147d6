// SPDX-License-Identifier: Apache-2.0
/* project.h - finds the middlewares that a container takes from its Compose project, without any
 * I/O
 *
 * A stopped container has no peer, so only the engine knows that production has its own `auth`. The
 * peers that use such a middleware list it in `compose_middlewares` in their metadata, as in
 * ["http.auth"], and the catalogue then lets no other stack's `auth` replace it. A container's list
 * only grows, because `docker compose down` may remove the login long before the site stops. */
#pragma once

#include <jansson.h>
#include <stdbool.h>

#define PROJECT_LABEL       "com.docker.compose.project"
#define PROJECT_MIDDLEWARES "compose_middlewares"

/* Returns the container's Compose project if its labels name a middleware, or else NULL. */
const char *project_to_search(const json_t *container);
/* Returns true if the labels, or the attributes of an event, define a middleware. */
bool project_defines_middleware(json_t *labels);
/* Returns the middlewares that it takes from its project now, or NULL. `list` is the engine's
 * response to GET /containers/json?all=1, and may be any JSON. */
json_t *project_middlewares(const json_t *container, const json_t *list);
/* Appends the names that *kept lacks, and returns true if there were any. Both may be NULL, and
 * `names` may be any JSON. */
bool project_merge_middlewares(json_t **kept, const json_t *names);

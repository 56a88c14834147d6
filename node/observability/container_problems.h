// SPDX-License-Identifier: Apache-2.0
/* container_problems.h - the problems in the reports of `aurora containers` */
#pragma once

#include "node/observability/node_problems.h"

/* Reports each container that its engine keeps restarting. */
void container_problems_find_restarts(const struct api *, struct node_problems *);
/* Reports each container on another host whose labels for Traefik were left out. */
void container_problems_find_routes(const struct api *, struct node_problems *);

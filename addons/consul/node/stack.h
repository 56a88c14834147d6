// SPDX-License-Identifier: Apache-2.0
/* stack.h - keeps references to other containers' names within a stack
 *
 * A *stack* is the containers of one Compose project, or of none, on one host. */
#pragma once

#include "addons/consul/node/claim.h"

/* Follows each name in a label with `leaves_stack`, so that Traefik reports it as missing. */
#define STACK_MISSING_SUFFIX "-not-in-this-stack"

/* Returns the container itself if it gets no routes. */
const struct container *stack_definer(const struct container *);
/* A cookie's name, or a header called "service", only looks like a reference. */
bool stack_may_name_service(const struct label *);
/* Sets label.leaves_stack. Call it once each container has its definer. */
void stack_check_references(struct routing *);

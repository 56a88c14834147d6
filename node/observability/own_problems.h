// SPDX-License-Identifier: Apache-2.0
/* own_problems.h - the problems that a node finds in its own state */
#pragma once

#include "node/observability/node_problems.h"

void own_problems_find(const struct api *, struct node_problems *);

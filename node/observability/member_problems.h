// SPDX-License-Identifier: Apache-2.0
/* member_problems.h - the problems of other nodes, as far as gossip reports them */
#pragma once

#include "node/observability/node_problems.h"

void member_problems_find(const struct api *, struct node_problems *);

// SPDX-License-Identifier: Apache-2.0
/* swarm.h - random worlds whose settings are all derived from one seed */
#pragma once

#include <stdint.h>

#include "sim/scenarios/scenario.h"

/* Derives a world from its seed: its settings, its duration and, if `nodes` is 0, its number of
 * nodes. The result depends only on these arguments, so that a world can be repeated. */
void swarm_draw(struct run *, uint64_t seed, size_t nodes, double minutes, enum fault_schedule);

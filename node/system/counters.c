// SPDX-License-Identifier: Apache-2.0
/* counters.c - the daemon's counters, for /metrics */
#include "node/system/counters.h"

struct counters counters;

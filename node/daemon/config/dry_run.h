// SPDX-License-Identifier: Apache-2.0
/* dry_run.h - implements aurora-node --check: reads all files that the node needs and reports what
 * it would do
 *
 * It opens no port and writes nothing, so it does not disturb a running node that uses the same
 * files. */
#pragma once

#include <stdbool.h>

#include "node/daemon/config/config.h"

/* Returns false if the node could not start, and prints the reason on standard error. */
bool dry_run(const struct node_config *);

// SPDX-License-Identifier: Apache-2.0
/* services.h - describes one service, for `aurora why` */
#pragma once

#include "tools/client/command.h"

/* If `name` is a service, prints how many instances it has and lacks, and why. A peer or node of
 * the same name, whose history is at `history_path`, has priority: the service then only precedes
 * it at a terminal. Returns true if there is nothing more to print. */
bool services_explain(const struct request *, const char *name, const char *history_path);

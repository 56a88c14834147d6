// SPDX-License-Identifier: Apache-2.0
/* ready.h - waits until a node is ready for clients */
#pragma once

#include "tools/client/command.h"

/* Waits for the node to be ready, up to the timeout. Prints why it is waiting or gives up. */
enum exit_status ready_wait(const struct request *);

// SPDX-License-Identifier: Apache-2.0
/* run_heartbeat.h - the thread of `aurora run` that runs its check, and sends the lease ticket
 *
 * The session's thread cannot do that, because a frozen node blocks it for seconds. */
#pragma once

#include "tools/commands/run_state.h"

/* Runs until stop_request() is called. The argument is the struct run_peer. */
void *run_heartbeat_thread(void *peer);

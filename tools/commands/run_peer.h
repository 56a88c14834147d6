// SPDX-License-Identifier: Apache-2.0
/* run_peer.h - keeps the peer of `aurora run` registered, and removes it at the end */
#pragma once

#include "tools/commands/run_state.h"

/* Prints an error and returns false if an option is invalid. */
bool run_peer_init(struct run_peer *, const struct request *);
/* Registers the peer once its check passes, and keeps it registered until stop_request() is called.
 * Then removes it, for which it waits until a node is reachable and all have confirmed. */
void run_peer_keep(struct run_peer *);
/* For the monitor, after `aurora run` has been killed: removes the peer through another node, in
 * case its own is down or frozen. */
void run_peer_abandon(const struct run_peer *);

// SPDX-License-Identifier: Apache-2.0
/* ready.h - waits until a node is ready for clients */
#pragma once

#include "tools/client/command.h"

/* Waits for the node to be ready, up to the timeout. Prints why it is waiting or gives up. */
enum exit_status ready_wait(const struct request *);
/* Like ready_wait, but within the same timeout, also waits until the node is in sync with a cluster
 * of at least `count` live nodes. */
enum exit_status ready_wait_for_nodes(const struct request *, long count);

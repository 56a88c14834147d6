// SPDX-License-Identifier: Apache-2.0
/* delayed_removal.h - delayed removal of peers whose connection has closed
 *
 * The delay gives the client time to reconnect and keep its peer. The command is stored here,
 * because the gossip core's queue may be full, and the connection's data is freed before a
 * retry. */
#pragma once

#include <stdint.h>
#include <sys/queue.h>

#include "gossip/core/request.h"

struct api;
struct delayed_removal;

TAILQ_HEAD(delayed_removals, delayed_removal); /* sorted by due time */

/* Returns true if the client whose peer this command would remove has reconnected. The peer must
 * then be kept. */
typedef bool client_is_back(const struct api *, const struct command *);

/* Schedules a command that removes a peer. After `wait_ms`, a copy of it is sent to the peer's home
 * node, unless the client has reconnected by then. */
void delayed_removal_add(struct api *, const struct command *, uint64_t wait_ms, client_is_back *);
/* Returns true if a removal with this peer ID and lease token is scheduled. */
bool delayed_removal_is_pending(const struct api *, const struct command *);
/* Sends the removals that are due. Call this about once a second. */
void delayed_removals_send(struct api *);
void delayed_removals_init(struct api *);
void delayed_removals_free(struct api *);

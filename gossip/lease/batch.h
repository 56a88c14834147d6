// SPDX-License-Identifier: Apache-2.0
/* batch.h - groups the new operations of our log into batches, and decides when to broadcast
 * them */
#pragma once

#include <stddef.h>
#include <stdint.h>

#include "gossip/core/request.h"

struct gossip;

/* Call this after appending an operation to our log. After a quiet period, the operation is sent
 * immediately. Otherwise it is sent when a packet is full or after BATCH_DELAY_MS, but never faster
 * than other nodes can process it (flow.h).
 *
 * After a restart, leases are signed again in bulk. They are not broadcast, because the HEAD of our
 * log announces them. Call batch_flush before signing them and batch_skip afterwards. */
void batch_operation_added(struct gossip *);
/* Call this if a client is waiting for the pending operations. They are then sent without
 * BATCH_DELAY_MS, unless other nodes are slow to acknowledge earlier batches. */
void batch_hurry(struct gossip *);
/* Call this after appending a statement to our log. Adds its size to that of the next batch. */
void batch_grow(struct gossip *, size_t statement_bytes);
void batch_flush(struct gossip *);
void batch_skip(struct gossip *);
void batch_on_timer(struct gossip *);
/* Call this when other nodes have acknowledged batches, so that more can be sent. */
void batch_on_room(struct gossip *);
/* Replies to a client once all operations after version `applied_before` have been sent. This way,
 * a confirmed registration can't be lost if this node crashes. */
void batch_reply(struct gossip *, struct gossip_reply, uint64_t applied_before);
/* The request number of a command whose client already has its reply. batch_reply drops the reply.
 */
#define REQUEST_ANSWERED UINT64_MAX

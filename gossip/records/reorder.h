// SPDX-License-Identifier: Apache-2.0
/* reorder.h - buffers batches that arrived out of order, sorted by version */
#pragma once

#include <stdint.h>

#include "gossip/records/log.h"
#include "gossip/records/operation.h"

struct gossip;
struct registry;

struct buffered_batch {
    struct buffered_batch *next;
    uint64_t v0;
    uint64_t v1;
    uint32_t count;
    struct blob *statements[]; /* owned */
};

/* Verifies and buffers a batch that arrived out of order. `verified` contains its statements if
 * they have been verified already. Returns BATCH_OUT_OF_ORDER on success, BATCH_KNOWN if a buffered
 * batch contains the whole range, and BATCH_BAD or BATCH_FULL if the batch was rejected. */
enum batch_verdict reorder_add(struct gossip *, struct log *, const struct wire_batch *,
                               struct verified *);
/* If the first buffered batch is next in order, removes and returns it. The caller then owns the
 * batch and its statements. Otherwise returns NULL. */
struct buffered_batch *reorder_take(struct registry *, struct log *);
void reorder_free(struct registry *, struct log *);

// SPDX-License-Identifier: Apache-2.0
/* remembered.h - peers that were saved to disk before the node restarted
 *
 * The views show these peers until the cluster reports their current state. The gossip core does
 * not know about them, so they are never sent to other nodes.
 *
 * One thread adds peers while the others are already reading them. A busy node has 200,000 peers,
 * and clients should not have to wait until all are loaded. */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "gossip/wire/blob.h"

struct remembered;

struct remembered_peer {
    struct blob *record;
    /* Monotonic time of the last heartbeat. Negative if the machine has been restarted since. */
    int64_t heartbeat_ms;
    uint64_t digest[2]; /* digest of the record (view_digest.h), computed once for all threads */
};

/* Returns an empty list for up to `capacity` peers. The caller owns a reference to it. */
struct remembered *remembered_new(size_t capacity);
struct remembered *remembered_retain(struct remembered *);
/* Drops a reference, and frees the list when no references remain. Does nothing for NULL. */
void remembered_release(struct remembered *);
/* Adds a peer, and takes a reference to its record. */
void remembered_add(struct remembered *, struct blob *record, int64_t heartbeat_ms);
/* Marks the list as complete. Without this call, readers wait forever. */
void remembered_end(struct remembered *);
/* Returns the peer at this index, after waiting for it if necessary. Returns NULL if the list turns
 * out to be shorter. */
const struct remembered_peer *remembered_at(struct remembered *, size_t index);

// SPDX-License-Identifier: Apache-2.0
/* reissue.h - after a restart, re-signs the restored leases for the new epoch */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/span.h"

struct blob;
struct gossip;
struct peer;
struct record;
struct wire_batch;

/* Restores a lease from the snapshot (gossip_restore_lease). Returns false if the record is invalid
 * or not from an earlier epoch of this node. */
bool reissue_restore(struct gossip *, struct blob *record, int64_t heartbeat_ms);
/* Restores a recent deletion of ours, to sign it again if the cluster has lost it. A node that was
 * down at the time would otherwise restore its copy of the record (copies.h). */
void reissue_restore_deletion(struct gossip *, struct span deletion);
/* Returns true if a restored lease has replaced this record of another node. */
bool reissue_overrides(const struct gossip *, const struct record *);
/* Restores the peer's lease if its winner is a record from an earlier epoch of this node. The other
 * nodes may have received that record before a crash kept it from reaching our disk. */
void reissue_recover(struct gossip *, struct peer *);
/* Starts re-signing the restored leases, a few at a time. Call this after the first sync, or if
 * this node starts a cluster alone. */
void reissue_begin(struct gossip *);
void reissue_step(struct gossip *);
void reissue_free(struct gossip *);
/* Returns how many restored leases have yet to be re-signed. */
size_t reissue_count(const struct gossip *);
/* Returns true while some of them are not listed in the meantime, or only briefly. */
bool reissue_lacks_peers(const struct gossip *);
/* Returns the mask (operation.h) of the batch's statements that are identical to restored leases or
 * deletions. Their signatures can be verified later. */
uint64_t reissue_saved_mask(const struct gossip *, const struct wire_batch *);
/* Returns the record of a lease that has yet to be re-signed, or NULL if there are no more. */
const struct blob *reissue_at(const struct gossip *, size_t index);
/* Call this when a client sends a command for this peer. If the peer has a restored lease that has
 * yet to be re-signed, re-signs it now. */
void reissue_now(struct gossip *, struct span peer_id);
/* Call this after the epoch was raised while this node is running. Signs all leases again for the
 * new epoch, whose log is still empty. */
void reissue_epoch_raised(struct gossip *);

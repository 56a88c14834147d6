// SPDX-License-Identifier: Apache-2.0
/* mirror.h - holds the content that the snapshot file should have, and tracks unwritten changes
 *
 * A new change to a lease or member replaces an older one that has not been written yet. So even if
 * the disk is slow, there are never more unwritten changes than leases and members. The mirror has
 * neither a lock nor a thread; store.c provides both. */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "crypto/number.h"
#include "gossip/wire/blob.h"
#include "node/storage/snapshot.h"

struct mirror;

struct mirror *mirror_new(void);
void mirror_free(struct mirror *);

/* The next functions return false if nothing has changed, or if the signed statement is of the
 * wrong type. They take their own references to the blobs. */

/* Stores a lease's new record. If its `seq` is unchanged, the node has only signed the record
 * again, so the time of the client's last heartbeat stays the same. Otherwise, a node that restarts
 * repeatedly would keep the leases of dead clients alive forever. */
bool mirror_lease(struct mirror *, struct blob *record, uint64_t wall_ms);
/* Always changes the lease, and returns true if it already had this record. */
bool mirror_heartbeat(struct mirror *, struct blob *record, uint64_t wall_ms);
bool mirror_lease_end(struct mirror *, struct blob *record);
bool mirror_member(struct mirror *, struct blob *alive);
bool mirror_member_end(struct mirror *, uint64_t tag);
/* Shifts the times of all heartbeats by `by_ms`. Call this after the system clock has been changed
 * by that amount. */
void mirror_clock_set(struct mirror *, int64_t by_ms);
/* Applies an entry that was read from the file, and so does not have to be written again. Entries
 * must be loaded in file order. Returns false and changes nothing if this release cannot read the
 * entry. */
bool mirror_load(struct mirror *, const struct snapshot_entry *);
bool mirror_has_expired(const struct blob *record, uint64_t heartbeat_wall_ms, uint64_t wall_ms);
/* Lists the loaded leases that have expired, until mirror_forget_expired is called. */
void mirror_find_expired(struct mirror *, uint64_t wall_ms);
/* Returns the record of the expired lease at `index`, or NULL if `index` is past the last one. */
struct blob *mirror_expired_at(const struct mirror *, size_t index);
void mirror_forget_expired(struct mirror *);

/* A copy of an entry, which can be written to the file without access to the mirror. Do not move
 * it, because `bytes` may point to `tag`. */
struct mirror_entry {
    enum snapshot_kind kind;
    uint64_t wall_ms;
    struct blob *blob; /* holds a reference */
    struct span bytes; /* points into `blob` or to `tag` */
    uint8_t tag[NUMBER_BYTES];
};

void mirror_entries_release(struct mirror_entry *, size_t count);
/* Returns up to `capacity` unwritten changes, and marks them as written. */
size_t mirror_take(struct mirror *, struct mirror_entry *out, size_t capacity);
/* Starts an iteration over all entries, for a new snapshot. Call mirror_walk_next until it returns
 * 0. If an entry changes after it was visited, it counts as an unwritten change. Only one iteration
 * is possible at a time. */
void mirror_walk_begin(struct mirror *);
size_t mirror_walk_next(struct mirror *, struct mirror_entry *out, size_t capacity);

size_t mirror_lease_count(const struct mirror *);
size_t mirror_bytes(const struct mirror *); /* approximate size of a new snapshot file */

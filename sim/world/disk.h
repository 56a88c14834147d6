// SPDX-License-Identifier: Apache-2.0
/* disk.h - what a node has saved: its epoch, members, leases, deletions, and copies of other nodes'
 * records */
#pragma once

#include <stddef.h>
#include <stdint.h>

#include "gossip/inspect.h"
#include "sim/base/heap.h"
#include "sim/base/random.h"

/* What a node finds on its disk when it starts. */
enum disk {
    DISK_LATEST = 0, /* everything that was written when the node stopped */
    /* Everything as it was at the last cluster_copy_disk, as after restoring a backup. */
    DISK_OLD,
    DISK_KEY_ONLY, /* only the key */
    DISK_NONE,     /* nothing: the node creates a new key, but keeps its name and address */
    DISK_TORN,     /* truncated files: see disk_tear */
};

enum disk_file { DISK_LEASES, DISK_DELETIONS, DISK_COPIES, DISK_FILES };

struct disk_entry {
    struct blob *statement; /* NULL if the file has nothing about the peer */
    /* A lease's last heartbeat. Otherwise until when it is needed, which is 0 for a copy whose home
     * node is present. */
    uint64_t wall_ms;
};

struct disk_image {
    uint64_t epoch; /* the highest epoch that the node has used */
    struct blob **alives;
    size_t alive_count;
    struct disk_table {
        struct disk_entry *entries; /* indexed by the peer's number */
        size_t count;
    } files[DISK_FILES];
    uint64_t checkpoint_wall_ms; /* when the copies were last known to be current */
    /* The copies of earlier runs, which stay until the node has converged. */
    struct disk_earlier {
        struct disk_entry entry;
        uint64_t stopped_wall_ms;
    } * earlier;
    size_t earlier_count, earlier_capacity;
};

/* One write to a file. */
struct disk_change {
    enum disk_change_kind {
        DISK_PUT,        /* replaces the peer's entry */
        DISK_PUT_SIGNED, /* the same, but a lease whose seq is unchanged keeps its heartbeat */
        DISK_CLOCK_SET,  /* adds `entry.wall_ms` to the times of all heartbeats */
        DISK_CHECKPOINT,
        DISK_CONVERGED, /* a checkpoint that also ends the copies of earlier runs */
    } kind;
    size_t peer;
    struct disk_entry entry;
    uint64_t written_us, synced_us; /* UINT64_MAX while the disk is full */
};

#define DISK_SYNC_MS 100 /* a write is synced this much later, unless a barrier needs it */

struct disk_faults {
    uint32_t delay_ms; /* time that each write takes */
    bool is_full;
};

/* What a running node has yet to write or sync (host/drive.h). */
struct drive {
    struct heap_entry due; /* completes the first barrier */
    struct disk_faults faults;
    struct disk_queue {
        struct disk_change *changes; /* oldest first */
        size_t first, count, capacity;
    } queues[DISK_FILES];
    struct disk_barrier {
        struct gossip_barrier barrier;
        uint64_t due_us;
        bool is_saved;
    } * barriers;
    size_t barrier_count, barrier_capacity;
    int64_t wall_ahead_ms; /* wall-clock time minus monotonic time */
    size_t lost_count;     /* number of changes that were lost when the node last stopped */
};

/* Takes its own reference to the change's statement. */
void disk_apply(struct disk_image *, enum disk_file, const struct disk_change *);
/* Replaces the image's members. They are read from the core, because following its events would
 * double the memory of a large world. */
void disk_save_members(struct disk_image *, const struct gossip *);
void disk_copy(struct disk_image *to, const struct disk_image *from);
/* Truncates the files at random, as if the machine had crashed while writing them. */
void disk_tear(struct disk_image *, struct random *);
void disk_restore(struct disk_image *, struct gossip *);
void disk_clear(struct disk_image *);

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
    } files[SAVE_FILES];
    bool has_lost_power;
    uint64_t running_wall_ms;    /* see struct gossip_config */
    uint64_t checkpoint_wall_ms; /* when the copies were last known to be current */
    /* The copies of earlier runs, which stay until the node has converged. */
    struct disk_earlier {
        struct disk_entry entry;
        uint64_t stopped_wall_ms;
    } * earlier;
    size_t earlier_count, earlier_capacity;
};

/* One write to a file. It holds a reference to its statement. */
struct disk_change {
    struct save_change save;
    size_t peer;
    uint64_t issued_us;             /* when the node passes it to the disk */
    uint64_t written_us, synced_us; /* UINT64_MAX until something else makes that happen */
};

struct disk_faults {
    uint32_t delay_ms; /* time that each write takes */
    bool is_full;
    /* The node takes all of SAVE_DELAY_MS for each change that no barrier waits for, so that a
     * crash loses it. Otherwise it writes at once, and takes that time only to sync. */
    bool is_batching;
};

/* What a running node has yet to write or sync (host/drive.h). */
struct drive {
    struct heap_entry due; /* when the disk next makes progress that the node waits for */
    struct disk_faults faults;
    struct saving saving;
    struct disk_queue {
        struct disk_change *changes; /* oldest first; those before `first` are synced */
        size_t first, count, capacity;
        /* Numbers of the last change that is synced, and of the last that is not lazy. */
        uint64_t synced_count, needs_sync;
    } queues[SAVE_FILES];
    size_t lost_count; /* number of changes that were lost when the node last stopped */
};

void disk_apply(struct disk_image *, const struct disk_change *);
/* Replaces the image's members. They are read from the core, because following its events would
 * double the memory of a large world. */
void disk_save_members(struct disk_image *, const struct gossip *);
void disk_copy(struct disk_image *to, const struct disk_image *from);
/* Truncates the files at random, as if the machine had crashed while writing them. */
void disk_tear(struct disk_image *, struct random *);
void disk_restore(struct disk_image *, struct gossip *);
void disk_clear(struct disk_image *);

// SPDX-License-Identifier: Apache-2.0
/* disk.h - the saved state of a node that is down: epoch, members, leases, deletions */
#pragma once

#include <stddef.h>
#include <stdint.h>

#include "gossip/inspect.h"
#include "sim/base/random.h"

/* What a node finds on its disk when it starts. */
enum disk {
    DISK_LATEST = 0, /* everything as it was when the node stopped */
    /* Everything as it was at the last cluster_copy_disk, as after restoring a backup. */
    DISK_OLD,
    DISK_KEY_ONLY, /* only the key */
    DISK_NONE,     /* nothing: the node creates a new key, but keeps its name and address */
    DISK_TORN,     /* truncated files: see disk_tear */
};

struct disk_image {
    uint64_t epoch; /* the highest epoch that the node has used */
    struct blob **alives;
    size_t alive_count;
    struct disk_lease {
        struct blob *record;
        uint64_t heartbeat_wall_ms;
    } * leases;
    size_t lease_count;
    struct disk_deletion {
        struct blob *statement;
        uint64_t until_wall_ms;
    } * deletions;
    size_t deletion_count;
};

/* Replaces the image with what the core would save now. */
void disk_save(struct disk_image *, const struct gossip *, uint64_t epoch);
void disk_copy(struct disk_image *to, const struct disk_image *from);
/* Truncates the files at random, as if the machine had crashed while writing them. */
void disk_tear(struct disk_image *, struct random *);
void disk_restore(const struct disk_image *, struct gossip *);
void disk_clear(struct disk_image *);

// SPDX-License-Identifier: Apache-2.0
/* drive.h - saves what a core's events ask for, on a disk that can be slow or full, or lose power
 *
 * As in the daemon, gossip/saving.h makes the decisions. A change waits in its file's queue until
 * it is synced, and then becomes part of the node's disk image. */
#pragma once

#include "sim/world/world.h"

/* Returns true if the event was a barrier, and the core has been told that it is complete. */
bool drive_on_event(struct world *, struct node *, const struct gossip_event *);
/* Call this after each batch of events. */
void drive_on_drained(struct world *, struct node *);
/* Handles HEAP_DISK. Returns true if the core has been told that a barrier is complete. */
bool drive_on_due(struct world *, struct node *);
/* Writes that have already begun keep their speed. */
void drive_set_faults(struct world *, struct node *, struct disk_faults);
/* Replaces the image with what the node would find after a crash at this moment. */
void drive_copy(const struct world *, const struct node *, struct disk_image *);
/* Call this before the core is freed. Keeps what is written, or without power what is synced. */
void drive_stop(struct world *, struct node *, bool has_power);

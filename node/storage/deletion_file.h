// SPDX-License-Identifier: Apache-2.0
/* deletion_file.h - DATA/deletions, a journal of the peers that were recently deleted anywhere in
 * the cluster
 *
 *     payload:  needed until (wall ms) 8 | cluster 8 | DELETION statement        (big endian)
 *
 * Without it, a node that was off during a deregistration would bring the peer back after a restart
 * of all nodes. `cluster` is a hash of the cluster's name, because a node can be moved. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "base/span.h"
#include "gossip/wire/blob.h"
#include "node/storage/store.h"
#include "node/system/loop.h"

struct deletion_file;

/* Receives a saved deletion. Returns false if the statement is invalid. */
typedef bool deletion_restore(void *context, struct span statement, uint64_t until_wall_ms);

/* Passes the cluster's saved deletions to `restore`, and opens the file for more. */
struct deletion_file *deletion_file_open(int dir, const char *cluster, struct loop *,
                                         deletion_restore *restore, void *context);
/* Writes what is still waiting. NULL is allowed. */
void deletion_file_close(struct deletion_file *);
/* Saves a deletion within STORE_DELAY_MS, without waiting for the disk. NULL is allowed. */
void deletion_file_add(struct deletion_file *, const struct blob *statement,
                       uint64_t until_wall_ms);
/* These functions work like those of the store, except that deletions are always synced. */
uint64_t deletion_file_hurry(struct deletion_file *);
enum save_state deletion_file_state(struct deletion_file *, uint64_t mark);
void deletion_file_report_to(struct deletion_file *, struct loop_wake *);

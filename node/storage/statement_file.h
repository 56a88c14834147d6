// SPDX-License-Identifier: Apache-2.0
/* statement_file.h - a journal of statements from anywhere in the cluster, each needed for a while
 *
 *     payload:  needed until (wall ms) 8 | cluster 8 | statement        (big endian)
 *
 * `cluster` is a hash of the cluster's name, because a node can be moved. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "base/span.h"
#include "gossip/wire/blob.h"
#include "node/storage/store.h"
#include "node/system/loop.h"

struct statement_file;

enum statement_file_kind {
    /* DATA/deletions. Without it, a node that was off during a deregistration would bring the peer
     * back after a restart of all nodes. */
    FILE_OF_DELETIONS,
    /* DATA/orphans. Without it, the peers of a node that never returns would be on no disk. */
    FILE_OF_ORPHANS,
};

/* Receives a saved statement. Returns false if it is invalid. */
typedef bool statement_restore(void *context, struct span statement, uint64_t until_wall_ms);

/* Passes the cluster's saved statements to `restore`, and opens the file for more. */
struct statement_file *statement_file_open(int dir, enum statement_file_kind, const char *cluster,
                                           struct loop *, statement_restore *restore,
                                           void *context);
/* Writes what is still waiting. NULL is allowed. */
void statement_file_close(struct statement_file *);
/* Saves a statement within STORE_DELAY_MS, without waiting for the disk. NULL is allowed. */
void statement_file_add(struct statement_file *, const struct blob *statement,
                        uint64_t until_wall_ms);
/* These functions work like those of the store, except that this file is always synced. */
uint64_t statement_file_hurry(struct statement_file *);
enum save_state statement_file_state(struct statement_file *, uint64_t mark);
void statement_file_report_to(struct statement_file *, struct loop_wake *);

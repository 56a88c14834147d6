// SPDX-License-Identifier: Apache-2.0
/* statement_file.h - a journal of statements from anywhere in the cluster, each needed for a while
 *
 * statement_index.h describes the format. A node can be moved to another cluster, so the file is
 * discarded if the node starts with none of the keys that it had last. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "base/span.h"
#include "crypto/seal.h"
#include "gossip/wire/blob.h"
#include "node/storage/store.h"
#include "node/system/loop.h"

struct statement_file;

/* Receives a saved statement, and when the node that saved it was last known to run. */
typedef void statement_restore(void *context, struct span statement, uint64_t until_wall_ms,
                               uint64_t stopped_wall_ms);

/* Passes the cluster's saved statements to `restore`, and opens the file for more. */
struct statement_file *statement_file_open(int dir, enum save_file, const char *cluster,
                                           const struct seal_keyring *, struct loop *,
                                           statement_restore *restore, void *context);
/* Deletions that were saved under other keys are set aside in memory, because the whole cluster may
 * have got new keys. This passes them to `restore`, or discards them if that is NULL. */
void statement_file_settle(struct statement_file *, statement_restore *restore, void *context);
/* Returns the time of the last checkpoint of the earliest run that was loaded, or 0. */
uint64_t statement_file_stopped_wall_ms(const struct statement_file *);
/* Writes what is still waiting. NULL is allowed. */
void statement_file_close(struct statement_file *);
/* The next four functions save something within SAVE_DELAY_MS, and do nothing for NULL. A record
 * whose `until_wall_ms` is 0 stays until its peer's next statement or end. */
void statement_file_add(struct statement_file *, const struct blob *statement,
                        uint64_t until_wall_ms);
void statement_file_end(struct statement_file *, struct span peer_id);
/* If all keys are new, the node may be about to restart in another cluster. The file then keeps the
 * old ones until they are confirmed, by a packet that another node has sent with the new ones. */
void statement_file_set_keys(struct statement_file *, const struct seal_keyring *);
void statement_file_confirm_keys(struct statement_file *);
/* Has checkpoints written even though the file has no statements. */
void statement_file_begin(struct statement_file *);
/* Records that the file is up to date now, and whether the earlier runs' copies are obsolete. */
void statement_file_checkpoint(struct statement_file *, bool is_converged, bool must_sync);
/* Call this about once a second, with an estimate of the size of the statements still needed. */
void statement_file_compact_if_due(struct statement_file *, size_t live_bytes);
/* Has the statements so far written and synced at once. */
void statement_file_flush(struct statement_file *);
struct save_progress statement_file_progress(struct statement_file *);
void statement_file_report_to(struct statement_file *, struct loop_wake *);

// SPDX-License-Identifier: Apache-2.0
/* statement_index.h - the format of a statement file, and which of its records are still needed
 *
 *     payload:     needed until (wall ms) 8 | cluster 8 | statement            (big endian)
 *     checkpoint:  flags 1 | wall ms 8 | the tags of the cluster's keys, 4 bytes each
 *
 * `cluster` is a hash of the cluster's name. The lowest times mark other kinds of payload, which
 * release 1.5.0 therefore skips as expired. Within one run of the node, the last statement or end
 * of a peer replaces the earlier ones. */
#pragma once

#include "crypto/number.h"
#include "crypto/seal.h"
#include "node/storage/journal.h"
#include "node/storage/journal_squeeze.h"

#define STATEMENT_HEADER_BYTES ((size_t)2 * NUMBER_BYTES)
#define CHECKPOINT_HEAD_BYTES  (1 + NUMBER_BYTES)

enum {
    PAYLOAD_COPY = 0, /* a record whose home node is present */
    PAYLOAD_END,      /* the ID of a peer that is no longer visible */
    PAYLOAD_CHECKPOINT,
    /* The next value is SAVE_REPLACED_COPY (gossip/saving.h). */
};
enum {
    CHECKPOINT_NEW_RUN = 1,
    CHECKPOINT_CONVERGED = 2, /* this run has saved all that it still needs from earlier ones */
};

struct key_tags {
    uint8_t bytes[SEAL_KEYS_MAX * SEAL_TAG_BYTES];
    size_t len;
};

/* Receives a record that is still needed, and the time of the last checkpoint in its run. */
typedef void statement_visit(void *context, struct journal_part, uint64_t stopped_wall_ms);

/* Sets *keys to those of the cluster's last checkpoint, if any, and then visits the needed records
 * in order. Any thread may call this. */
struct journal_report statement_index_scan(const struct journal_type *, struct span file,
                                           uint64_t cluster, struct key_tags *keys,
                                           statement_visit *, void *context);

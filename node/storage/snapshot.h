// SPDX-License-Identifier: Apache-2.0
/* snapshot.h - encodes and decodes the file that preserves leases and members across restarts
 *
 *  file:   "AURSNAP1" | entry | entry | ...
 *  entry:  kind 1 | wall ms 8 | length 4 | statement, id or tag | checksum 8     (little endian)
 *
 * The file is a log: a later entry replaces an earlier one about the same peer or member, so that a
 * change is a single append. It is rewritten from time to time. Each checksum is a SipHash of the
 * entry, with the previous checksum in its key, so that nothing after a damaged byte is accepted.
 * Checksums detect accidents, not forgeries; the statements themselves are signed.
 *
 * The previous release must be able to read this file after a rollback: RECIPES.md,
 * "Store something new". Entries that this release cannot read are skipped and kept (unread.h). */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/span.h"
#include "gossip/base/limits.h"

#define SNAPSHOT_MAGIC_BYTES  8
#define SNAPSHOT_HEADER_BYTES 13
#define SNAPSHOT_CHECK_BYTES  8
#define SNAPSHOT_FRAME_BYTES  (SNAPSHOT_HEADER_BYTES + SNAPSHOT_CHECK_BYTES)
/* Maximum length of an entry that this release writes. */
#define SNAPSHOT_ENTRY_MAX_BYTES (SNAPSHOT_FRAME_BYTES + RECORD_MAX_BYTES)

enum snapshot_kind {
    /* a RECORD signed by this node, and the time of the client's last heartbeat */
    SNAPSHOT_LEASE = 1,
    SNAPSHOT_LEASE_END,  /* id of a peer whose lease has ended */
    SNAPSHOT_MEMBER,     /* a member's ALIVE statement */
    SNAPSHOT_MEMBER_END, /* tag (8 bytes) of a member to forget */
    SNAPSHOT_HEARTBEAT,  /* a peer's id, and the time of its client's last heartbeat */
};

/* Time of a SNAPSHOT_LEASE_END that 1.6.0 wrote after each large record, and that we ignore. */
#define SNAPSHOT_END_FOR_OLDER UINT64_MAX

struct snapshot_entry {
    uint8_t kind; /* enum snapshot_kind, or a kind that only later releases know */
    uint64_t wall_ms;
    struct span bytes; /* at most SNAPSHOT_BYTES_MAX (limits.h) */
};

/* Checksum of the previous entry, or zeros before the first one. */
struct snapshot_chain {
    uint8_t check[SNAPSHOT_CHECK_BYTES];
};

/* Writes the file's header, and initialises the chain of checksums. */
void snapshot_begin(uint8_t out[SNAPSHOT_MAGIC_BYTES], struct snapshot_chain *);
/* Writes an entry to `out`, which must have room for entry->bytes.len + SNAPSHOT_FRAME_BYTES.
 * Returns the number of bytes written. */
size_t snapshot_put(uint8_t *out, struct snapshot_chain *, const struct snapshot_entry *);

struct snapshot_reader {
    struct span rest;
    size_t offset; /* offset of `rest` from the start of the file */
    struct snapshot_chain chain;
};

/* Returns false if `file` is not a snapshot, or is shorter than even an empty one. */
bool snapshot_open(struct snapshot_reader *, struct span file);
/* Sets *entry to the next valid entry of any kind, which points into the file. Returns false at the
 * end or at damaged data. In the latter case, rest.len is greater than 0. */
bool snapshot_next(struct snapshot_reader *, struct snapshot_entry *);

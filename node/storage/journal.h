// SPDX-License-Identifier: Apache-2.0
/* journal.h - an append-only file of records (journal_record.h), for data that must survive a crash
 *
 * The owner adds records without waiting for the disk. The journal's own thread appends and syncs
 * them, and then wakes the owner's event loop. On request, it also rewrites the file without
 * outdated records. If that fails, it goes on appending. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "base/buffer.h"
#include "base/span.h"
#include "node/storage/journal_record.h"
#include "node/system/loop.h"

struct journal;
struct journal_rewrite;

/* Describes one of the files. The functions run on other threads, possibly at the same time, so
 * they must not use any data that can change. `context` is the one given to journal_open. */
struct journal_type {
    const char *name;
    enum journal_lines lines;
    size_t unwritten_max_bytes; /* limit on the records that wait for a slow or full disk */
    /* Passes the records that are still needed to journal_keep. If NULL, `sift` chooses them. */
    void (*shorten)(const void *context, struct span file, struct journal_rewrite *out);
    /* Optional, for a file that can fill a disk. Adds a struct journal_part to `parts` for each
     * record that must stay when the disk is full. See journal_squeeze.h. */
    void (*sift)(const void *context, struct span file, struct buffer *parts);
};

void journal_keep(struct journal_rewrite *, struct span payload);

/* --- Reading --- */

/* What was found in a file. */
struct journal_report {
    size_t count; /* records and bare lines, whether readable or not */
    size_t bare_count, bytes;
    size_t skipped_count, skipped_bytes, first_skipped_at;
    int error; /* errno if the file exists, but cannot be read */
};

/* Receives a record or a bare line. Returns false if its payload makes no sense. */
typedef bool (*journal_taker)(void *context, const struct journal_record *);
/* Passes each intact record of the file's content to `take`. */
struct journal_report journal_parse(const struct journal_type *, struct span file, journal_taker,
                                    void *context);
/* Like journal_parse, for the file in the directory `dir`. Any thread may call this. */
struct journal_report journal_load(const struct journal_type *, int dir, journal_taker,
                                   void *context);

/* --- Writing --- */

/* Opens the journal for writing. Logs what journal_load has skipped, and has the file rewritten if
 * it contains damage or bare lines. The file is created when the first record is written. Wakes the
 * loop whenever records have been synced or could not be written. */
struct journal *journal_open(const struct journal_type *, int dir, const struct journal_report *,
                             const void *context, struct loop *);
/* Keeps writing the remaining records for up to `wait_ms`, then closes the file. NULL is allowed.
 */
void journal_close(struct journal *, uint64_t wait_ms);

/* Queues a record, which is tried again and again if the disk fails. Returns its number, which is
 * higher than all previous ones, or 0 if too many bytes are waiting. */
uint64_t journal_add(struct journal *, struct span payload);
/* Like journal_add, for a record that is not worth a sync of its own. */
uint64_t journal_add_unsynced(struct journal *, struct span payload);
/* Like journal_add, but if writing fails, this and all other queued offers are dropped for good, so
 * that the owner can refuse what they stand for. Returns 0 from then on until journal_resume. */
uint64_t journal_offer(struct journal *, struct span payload);
/* Like journal_add_unsynced, but the record may wait for journal_flush, to be part of a batch. */
uint64_t journal_defer(struct journal *, struct span payload);
void journal_flush(struct journal *, bool must_sync);

struct journal_progress {
    uint64_t written; /* all records up to this number have reached the disk */
    uint64_t synced;  /* likewise, but including those that needed no sync of their own */
    bool is_failing;  /* the last write has failed, and it is not yet time for the next attempt */
    /* all offers after `written` were dropped; `written` stays the same until journal_resume */
    bool has_dropped;
};
struct journal_progress journal_progress(struct journal *);
/* Sets a wake-up on the owner's loop that is sent after each sync or failure. */
void journal_report_to(struct journal *, struct loop_wake *);
/* Confirms that the owner has seen has_dropped, so that the journal takes offers again. */
void journal_resume(struct journal *);
/* Schedules the file to be shortened once the records queued so far are written. */
void journal_shorten(struct journal *);
/* Does so if the file has more than twice the size of its live data, of which `live_bytes` is an
 * estimate. Call this about once a second. */
void journal_shorten_if_due(struct journal *, size_t live_bytes);

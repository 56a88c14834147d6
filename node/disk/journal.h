// SPDX-License-Identifier: Apache-2.0
/* journal.h - an append-only file of text lines, for data that must survive a crash
 *
 * The owner adds lines without waiting for the disk. The journal's own thread appends and syncs
 * them, and then wakes the owner's event loop. From time to time, it also rewrites the file without
 * outdated lines. A crash can leave an incomplete line at the end, so readers must skip one. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "gossip/base/span.h"
#include "node/base/buffer.h"
#include "node/base/loop.h"

struct journal;

/* Opens the journal `name` in the directory `dir`. The file is created when the first line is
 * written. Wakes the loop whenever lines have reached the disk or could not be written. */
struct journal *journal_open(int dir, const char *name, struct loop *);
/* Keeps writing the remaining lines for up to `wait_ms`, then closes the file. NULL is allowed. */
void journal_close(struct journal *, uint64_t wait_ms);
/* Reads the whole file. The caller frees the result with mem_free. */
struct span journal_read(const struct journal *);

/* Queues a line, which must end with "\n". Returns its number, which is higher than all previous
 * ones, or 0 if too many bytes are waiting for a slow disk. */
uint64_t journal_add(struct journal *, struct span line);
/* Replaces all lines, including queued ones. Returns a new line number, like journal_add, which
 * journal_written reaches once the replacement is on the disk. */
uint64_t journal_replace(struct journal *, struct span lines);
/* Writes a shorter version of the lines to `out`, for example without outdated ones. Runs on the
 * journal's thread, so it must not use any data that can change. */
typedef void (*journal_shortener)(const void *context, struct span lines, struct buffer *out);
/* Schedules the file to be shortened as soon as all queued lines are written. */
void journal_shorten(struct journal *, journal_shortener, const void *context);
/* Returns the number of the last line that has reached the disk. */
uint64_t journal_written(struct journal *);
/* Returns true while lines cannot be written to the disk. The journal retries every second. */
bool journal_is_failing(struct journal *);

// SPDX-License-Identifier: Apache-2.0
/* journal_rewrite.h - replaces a journal with a shorter version, without holding either in memory
 */
#pragma once

#include "node/storage/journal.h"

struct journal_rewrite {
    const struct journal_type *type;
    char name[32];
    int dir, source, fd, error;
    size_t source_bytes; /* size of the old file at the beginning */
    /* Size of the new file, without and with the later records. Of the old one after a failure. */
    size_t kept_bytes, bytes;
    struct buffer piece;
};

/* `is_intact` is false if the old file ends with a failed write, which makes the rewrite fail. */
void journal_rewrite_begin(struct journal_rewrite *, const struct journal_type *, int dir,
                           bool is_intact);
/* Writes the records that are still needed. Another thread may append to the old file. */
void journal_rewrite_run(struct journal_rewrite *, const void *context);
/* Adds the appended records, and replaces the file. Returns false if that was not tried. */
bool journal_rewrite_finish(struct journal_rewrite *, bool is_intact);

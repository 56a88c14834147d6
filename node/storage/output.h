// SPDX-License-Identifier: Apache-2.0
/* output.h - appends entries to a snapshot file */
#pragma once

#include <stdbool.h>
#include <stddef.h>

#include "node/storage/mirror.h"
#include "node/storage/snapshot.h"
#include "node/storage/unread.h"

#define OUTPUT_BATCH_MAX 32

struct output {
    int fd; /* -1 if no file is open */
    size_t bytes;
    size_t unread_end; /* end of the entries that were kept for later releases (unread.h) */
    struct snapshot_chain chain;
};

/* The next functions return false and set errno on failure. After a failure, append nothing more,
 * because the end of the file may be damaged. */

/* Creates the file, or empties an existing one. */
bool output_begin(struct output *, int dir, const char *name);
/* Appends up to OUTPUT_BATCH_MAX entries. */
bool output_append(struct output *, const struct mirror_entry *, size_t count);
bool output_append_unread(struct output *, const struct unread *);
void output_end(struct output *);

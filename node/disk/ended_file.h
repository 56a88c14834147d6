// SPDX-License-Identifier: Apache-2.0
/* ended_file.h - saves the last records of peers that have ended in DATA/ended, so that their
 * reputation survives a restart
 *
 * Each line is a signed record in hexadecimal, oldest first. The file is a journal (journal.h). */
#pragma once

#include "gossip/wire/blob.h"
#include "node/base/buffer.h"

#define ENDED_FILE_NAME "ended"

/* Appends the record's line to `lines`. */
void ended_file_put(struct buffer *lines, const struct blob *record);
/* Calls `take` for each record in the file, which it must retain to keep it. Skips lines that are
 * damaged, or that only a later release can read. */
void ended_file_read(int dir, void (*take)(void *context, struct blob *record), void *context);

// SPDX-License-Identifier: Apache-2.0
/* ended_file.h - saves the last records of peers that have ended in DATA/ended, so that their
 * reputation survives a restart
 *
 * The file is a journal (journal.h). Each payload is a signed record in hexadecimal, oldest first.
 */
#pragma once

#include "gossip/wire/blob.h"
#include "node/storage/journal.h"

#define ENDED_FILE_NAME "ended"

void ended_file_add(struct journal *, const struct blob *record);
/* Returns the signed record in a payload, or NULL if this release cannot read it. */
struct blob *ended_file_record(struct span payload);

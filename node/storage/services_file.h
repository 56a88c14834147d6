// SPDX-License-Identifier: Apache-2.0
/* services_file.h - the file DATA/services, which has one known service per line, as JSON
 *
 *     {"service":"web","stamp":0,"until":9007199254740991,"expected":1}
 *
 * Earlier releases ignore the file. It may be outdated after a rollback, which does no harm,
 * because reading it is a merge. */
#pragma once

#include "gossip/known/known_table.h"

/* Merges the text of such a file into the table. Returns the number of the first line that is
 * invalid and was skipped, or 0. */
size_t services_file_parse(struct span text, struct known_table *, uint64_t now_s);
/* Merges the file into the table, if it exists. Logs a warning if it is unreadable or damaged. */
void services_file_read(int dir, struct known_table *, uint64_t now_s);
bool services_file_write(int dir, const struct known_table *);

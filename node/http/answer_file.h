// SPDX-License-Identifier: Apache-2.0
/* answer_file.h - keeps frequently requested bodies in memory files (memfd), for sendfile()
 *
 * The kernel can send pages of a file without copying them, whereas send() copies the data for each
 * client. */
#pragma once

#include <stdbool.h>
#include <stddef.h>

#include "node/system/shared_text.h"

/* Counts another request for this body. Returns true if it is requested often enough to be worth a
 * memory file (memfd). */
bool answer_file_count_use(struct shared_text *body);
/* Returns true if a memory file (memfd) contains exactly these headers, followed by the body, so
 * that the file can be sent unchanged. Creates the file if the body has none yet, unless there are
 * already `files_max` files. */
bool answer_file_holds(struct shared_text *body, const char *head, size_t len, size_t files_max);

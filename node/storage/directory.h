// SPDX-License-Identifier: Apache-2.0
/* directory.h - creates the data directory if necessary, and locks it so that only one node uses
 * it */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "node/system/limits.h"

/* File descriptors, or -1 if not open. */
struct directory {
    int fd;
    /* the file `lock`, which is locked as long as it is open; -1 if it could not be created */
    int lock;
};

/* Returns false and sets `error` on failure. Call directory_close in either case. */
bool directory_open(struct directory *, const char *path, char error[ERROR_MAX_BYTES]);
void directory_close(struct directory *);
/* Logs and counts a failed write, whose error is in errno, or logs the recovery. */
void directory_report_write(bool is_done, bool was_failing);
/* Returns true if the last node that used the directory may have lost writes that it had not
 * synced. Sets *running_wall_ms to when it last called the next function, if that is known. */
bool directory_has_lost_power(const struct directory *, uint64_t *running_wall_ms);
/* Writes and syncs the file `running`. A new one also needs a sync of the directory. */
bool directory_mark_running(const struct directory *);

// SPDX-License-Identifier: Apache-2.0
/* file.h - reads small files, and replaces them atomically
 *
 * After a crash, a file contains either its old or its new content. */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <sys/types.h>

#include "base/span.h"

#define FILE_ERROR_BYTES 64

/* Like strerror, but "Permission denied" also names the user. In a container, that is not the user
 * who started it. ELOOP explains the rule of file_open. Returns `room` or a constant string. */
const char *file_error_text(int error, char room[FILE_ERROR_BYTES]);

/* `dir` is always the file descriptor of a directory. On failure, these functions set errno. */

/* Like openat, for all files in the data directory. If root runs in another user's directory, a new
 * file gets that owner, and a symbolic link must be root's, or lead to a file of that owner. */
int file_open(int dir, const char *name, int flags, mode_t mode);
/* Reads up to `capacity` bytes. Returns the number of bytes read, or -1 on failure. */
ssize_t file_read(int dir, const char *name, void *out, size_t capacity);
/* Reads up to `max` bytes into new memory, which the caller must free with mem_free. Returns an
 * empty span if the file is missing, empty or unreadable. */
struct span file_take(int dir, const char *name, size_t max);
bool file_write_all(int fd, const void *bytes, size_t len);
/* Replaces the file atomically: writes a temporary file, syncs it, renames it to `name`, and syncs
 * the directory. */
bool file_replace(int dir, const char *name, const void *bytes, size_t len, mode_t mode);
/* Performs the first step of file_replace. Returns the descriptor of a new file, or -1. */
int file_create(int dir, const char *temporary, mode_t mode);
/* Performs the last steps of file_replace for a temporary file that has already been written: syncs
 * it, renames it, and syncs the directory. */
bool file_commit(int dir, int fd, const char *temporary, const char *name);

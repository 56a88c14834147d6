// SPDX-License-Identifier: Apache-2.0
/* user_file.h - reads and writes small private files in the user's XDG base directories */
#pragma once

#include <stdbool.h>
#include <stddef.h>

#define USER_FILE_MAX_BYTES 4096

/* Returns the path of a file in the directory given by the environment variable `variable`, or else
 * in `standard` under the user's home. Returns NULL if the user has no home directory. The caller
 * frees it. */
char *user_file_path(const char *variable, const char *standard, const char *name);
/* Reads an open file, and strips trailing whitespace. Returns false and sets errno if the file
 * cannot be read or is too long. */
bool user_file_read(int file, char text[USER_FILE_MAX_BYTES]);
/* Returns the content of a file, or NULL if there is none. The caller frees it. */
char *user_file_text(const char *path);
/* Creates the missing directories above a file. Changes `path` only temporarily. */
void user_file_make_folders(char *path);
/* Writes a file atomically, and creates missing directories. Only the user gets access. If the file
 * exists, replaces it, or leaves it unchanged if `keeps` is true. Returns false and sets errno on
 * failure. */
bool user_file_write(const char *path, const char *text, bool keeps);

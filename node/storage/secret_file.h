// SPDX-License-Identifier: Apache-2.0
/* secret_file.h - reads files that only the node's user should be able to read */
#pragma once

#include <stdbool.h>
#include <stddef.h>

#include "node/system/limits.h"

/* Reads the whole file. `option` is the option that specifies it, for error messages. The caller
 * must wipe `out`. Returns false and sets `error` on failure. */
bool secret_file_read(const char *option, const char *path, char *out, size_t capacity, size_t *len,
                      char error[ERROR_MAX_BYTES]);
/* Returns true if other users can read the file. The node only warns about this, because users
 * cannot always choose the mode in a container. */
bool secret_file_is_exposed(const char *path);

// SPDX-License-Identifier: Apache-2.0
/* keyring.h - reads the cluster's keys from --key-file */
#pragma once

#include <stdbool.h>
#include <stddef.h>

#include "crypto/seal.h"
#include "node/system/limits.h"

#define KEYRING_FILE_MAX_BYTES 8192

/* Reads the keys from the file at `path`: one per line, as 64 hexadecimal digits or as 32 bytes in
 * base64. Ignores empty lines and comments (#). The first key is the primary one. If `path` is
 * empty, uses the key of an open cluster, which is derived from the cluster's name. On failure,
 * returns false and sets `error` to a message that names the file and the line. */
bool keyring_load(struct seal_keyring *, const char *cluster, const char *path,
                  char error[ERROR_MAX_BYTES]);
/* Like keyring_load, but parses `text`. `name` is the file name in error messages. */
bool keyring_parse(struct seal_keyring *, const char *name, const char *text, size_t len,
                   char error[ERROR_MAX_BYTES]);

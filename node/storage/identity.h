// SPDX-License-Identifier: Apache-2.0
/* identity.h - stores the node's key pair and epoch in the data directory, so that they survive
 * restarts */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "crypto/key.h"
#include "node/system/limits.h"

/* Reads the key pair from the file `identity` in `dir`, or creates one if there is no such file.
 * Returns false and sets `error` on failure. Never replaces a damaged file: with a new key, the
 * node would be a stranger to the cluster and lose its peers' leases. */
bool identity_load(int dir, struct key_pair *, char error[ERROR_MAX_BYTES]);
/* Writes the key pair to a file with mode 0600, unless it exists. Returns false and sets errno on
 * failure. */
bool identity_save(int dir, const struct key_pair *);

/* Returns the epoch for this run of the node. It is at least the current Unix time, and higher than
 * the previous epoch if the file `epoch` is readable. */
uint64_t identity_next_epoch(int dir, uint64_t wall_ms);
bool identity_write_epoch(int dir, uint64_t epoch);

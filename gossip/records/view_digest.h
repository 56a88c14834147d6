// SPDX-License-Identifier: Apache-2.0
/* view_digest.h - a checksum of all visible peers, which is equal on nodes that show the same peers
 *
 * It is a 128-bit sum, with the high half first. Each record contributes 16 bytes of its hash, so
 * records can be added and removed quickly and in any order. Two different sets of records will not
 * have the same sum by chance. A client that registers thousands of fake peers might be able to
 * construct a collision (Wagner, A Generalized Birthday Problem, 2002), but only among these
 * peers. */
#pragma once

#include <stdint.h>

#include "base/span.h"

/* Computes what one record adds to the checksum of all visible peers. */
void view_digest_of(uint64_t home, uint64_t epoch, uint64_t version, struct span peer_id,
                    uint64_t out[2]);
void view_digest_add(uint64_t sum[2], const uint64_t share[2]);
void view_digest_subtract(uint64_t sum[2], const uint64_t share[2]);

// SPDX-License-Identifier: Apache-2.0
/* metadata_check.h - refuses metadata that JSON parsers disagree on
 *
 * The node itself only needs valid JSON, but it passes the metadata on to all clients, and some
 * valid JSON breaks them. Parsers disagree on duplicate members, and some reject a whole response
 * because of a NUL in a name or a number that does not fit in a double. */
#pragma once

#include "base/span.h"
#include "gossip/base/limits.h"

/* Returns an error message, or NULL if the metadata is acceptable. `metadata` must be valid JSON of
 * at most PEER_METADATA_MAX_BYTES. */
const char *metadata_check(struct span metadata);

/* Maximum number of keys in the metadata. The shortest member, `"":0,`, takes 5 bytes. */
#define METADATA_KEYS_MAX (PEER_METADATA_MAX_BYTES / 5 + 1)
/* For finding duplicate keys, because comparing the texts of so many would take too long. A
 * deliberate collision affects only its author's peer. */
uint64_t metadata_key_hash(struct span key);

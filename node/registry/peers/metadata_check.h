// SPDX-License-Identifier: Apache-2.0
/* metadata_check.h - refuses metadata that JSON parsers disagree on
 *
 * The node itself only needs valid JSON, but it passes the metadata on to all clients, and some
 * valid JSON breaks them. Parsers disagree on duplicate members, and some reject a whole response
 * because of a NUL in a name or a number that does not fit in a double. */
#pragma once

#include "base/span.h"

/* Returns an error message, or NULL if the metadata is acceptable. `metadata` must be valid JSON of
 * at most PEER_METADATA_MAX_BYTES. */
const char *metadata_check(struct span metadata);

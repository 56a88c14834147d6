// SPDX-License-Identifier: Apache-2.0
/* unlisted.h - peers that nodes use internally, to distribute cluster-wide commands
 *
 * Clients only see these peers in lists and watches if they ask for ARCHETYPE_UNLISTED. */
#pragma once

#include <stdbool.h>
#include <stddef.h>

#include "base/span.h"

#define ARCHETYPE_UNLISTED "aurora-order"

/* Returns true if ARCHETYPE_UNLISTED is the peer's only archetype. */
static inline bool is_unlisted(const struct span *archetypes, size_t count)
{
    return count == 1 && span_equal(archetypes[0], span_of_text(ARCHETYPE_UNLISTED));
}

// SPDX-License-Identifier: Apache-2.0
/* saved_deletion.h - recognizes the deletions from the disk when they arrive again
 *
 * A restarted node reads each deletion from its disk into registry.kept, and then receives it again
 * in its log. That must neither delay the first sync, nor begin the deletion's time again. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "base/span.h"

struct entry;
struct gossip;

/* Notes in a new kept deletion that it was restored from this statement, which has this TTL. */
void saved_deletion_mark(const struct gossip *, struct entry *kept, struct span statement,
                         uint32_t ttl_s);
/* Returns that TTL, or the kept deletion's own if it was not restored. */
uint32_t saved_deletion_ttl_s(const struct entry *kept);
/* Returns true if `kept` was restored from exactly this statement, including its signature. */
bool saved_deletion_is_identical(const struct gossip *, const struct entry *kept,
                                 struct span statement);
/* Returns true if `kept` was restored from the same deregistration as this deletion of equal seq,
 * whose home node may have signed it again after a restart. */
bool saved_deletion_is_reissued(const struct gossip *, const struct entry *kept,
                                const struct entry *deletion);

// SPDX-License-Identifier: Apache-2.0
/* lapse.h - the maintenance and weight of a deregistered peer lapse after ten minutes */
#pragma once

#include <stdbool.h>
#include <stdint.h>

struct entry;
struct gossip;
struct reports;

/* Returns the Unix time in the stamp of a client's deregistration, or 0 for any other operation. */
uint64_t lapse_deregistered_ms(const struct gossip *, const struct entry *);
/* Returns true if the operation is a deregistration that is too old to pass its decisions to a peer
 * that registers at `wall_ms`. */
bool lapse_is_due(const struct gossip *, const struct entry *, uint64_t wall_ms);
/* In the reports of this operation, ends the decisions that come too late for the peer's winner. */
void lapse_apply(const struct gossip *, const struct entry *, struct reports *);

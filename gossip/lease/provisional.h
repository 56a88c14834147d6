// SPDX-License-Identifier: Apache-2.0
/* provisional.h - withdraws restored peers that yield to a member which turns up later
 *
 * A passing check can keep a restored peer alive for ever, although it only shows that something
 * responds at the address. Such a peer is provisional until its client or a better informed member
 * confirms it, but for at most an hour after this node has met another. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "base/span.h"

struct gossip;
struct peer;

/* Adds a peer whose lease has just been restored. `saved_ms` is as for restore_rule_judge. */
void provisional_add(struct gossip *, const struct peer *, bool was_own, int64_t saved_ms);
/* Call this when a client has sent a command for the peer. */
void provisional_confirm(struct gossip *, struct span peer_id);
/* Call this when a member is met, and for TIMER_PROVISIONAL. */
void provisional_review(struct gossip *);
/* Returns true while this node must not serve its logs, because it is comparing its provisional
 * peers with a running cluster's. Other nodes would take over their checks. */
bool provisional_withholds_logs(const struct gossip *);
void provisional_free(struct gossip *);

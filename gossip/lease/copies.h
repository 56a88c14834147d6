// SPDX-License-Identifier: Apache-2.0
/* copies.h - after a restart, lists other nodes' records again if the cluster has lost them
 *
 * Every node saves the records that it shows. To a node that restarts, their home nodes have been
 * gone since it stopped, so each saved copy is an orphan for one grace period. Usually the cluster
 * has the record or knows of its end, and the copy is dropped. Otherwise, one node signs it as a
 * standby lease (conflict.h), and withdraws that if the home node turns up after all. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "base/span.h"

struct gossip;
struct peer;
struct record;

/* Adds a valid record, which may be listed for `left_ms`. */
void copies_add(struct gossip *, struct span record, uint64_t left_ms);
void copies_free(struct gossip *);
/* Call this after the first sync, and for TIMER_COPIES. */
void copies_step(struct gossip *);
/* Restores this peer without delay, because a client has sent a command for it. */
void copies_restore_now(struct gossip *, struct span peer_id);
/* Returns true if the peer is listed, but only the saved record has its newest report or
 * maintenance. That record must be signed again even if it loses. `peer` may be NULL. */
bool copies_has_lost_reports(const struct gossip *, const struct peer *,
                             const struct record *saved);
/* Adds such reports to our lease on the peer, if there is one. */
void copies_merge_reports(struct gossip *, const struct peer *, const struct record *saved);
/* Returns true while this node may have a saved peer that it should list, but does not. */
bool copies_are_pending(const struct gossip *);

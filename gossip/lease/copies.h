// SPDX-License-Identifier: Apache-2.0
/* copies.h - after a restart, lists other nodes' records again if the cluster has lost them
 *
 * Every node saves the records that it shows. Usually the cluster has the record or knows of its
 * end, and the copy is dropped. Otherwise, one node restores it as a standby lease (saved_peer.h),
 * and withdraws that if the home node turns up after all.
 * restore_rule.h decides which copies are outdated, and which are held until a member is met. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "base/span.h"

struct gossip;
struct peer;
struct record;
struct saved_peer;

/* As `keep_ms` of a GOSSIP_EVENT_ORPHAN: the record is a held copy that must leave the disk. */
#define COPIES_KEEP_NONE UINT64_MAX

void copies_add(struct gossip *, struct span record, const struct saved_peer *);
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
/* Returns how many old copies wait for another member, and must stay on disk. */
size_t copies_held_count(const struct gossip *);

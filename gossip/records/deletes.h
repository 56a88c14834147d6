// SPDX-License-Identifier: Apache-2.0
/* deletes.h - keeps deletes (tombstones) until they are old enough, even without their log
 *
 * All logs end when the whole cluster restarts, and a limit can end one before its deletes have run
 * out. An older record can return after that. Such deletes therefore move to registry.kept. */
#pragma once

#include <stdint.h>

#include "gossip/core/event.h"

struct deletion;
struct entry;
struct gossip;
struct log;

/* Keeps a delete that belongs to no log, for at least `keep_ms`. Returns its entry, or NULL if it
 * was merged with one that is already kept. */
struct entry *deletes_keep(struct gossip *, struct deletion, uint64_t keep_ms);
/* Call this before dropping a log. Keeps the deletes in it that are their peers' winners. */
void deletes_keep_from(struct gossip *, const struct log *);
/* Moves a delete out of its log, because other copies of the log lack it. This node then publishes
 * it again if it hides a record (conflict_deletion_is_due). */
void deletes_move_to_kept(struct gossip *, struct entry *);
/* Drops a record for which no deletion has arrived, and keeps one instead if it was the winner. */
void deletes_drop_record(struct gossip *, struct entry *, enum peer_down_reason);
/* Keeps the deletion that was decoded from `statement`, for exactly `keep_ms`. */
void deletes_restore(struct gossip *, struct span statement, struct deletion, uint64_t keep_ms);
/* Call this when the wall clock has moved by `step_ms` more than the monotonic one. */
void deletes_follow_clock(struct gossip *, int64_t step_ms);
/* Handles TIMER_FLOOR: forgets deletes that are old enough. */
void deletes_on_floor_timer(struct gossip *);

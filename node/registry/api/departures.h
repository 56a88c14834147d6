// SPDX-License-Identifier: Apache-2.0
/* departures.h - remembers why peers went and what they had registered, also across restarts
 *
 * A peer's departure replaces its previous one, unless that had other archetypes. The first few
 * departures of each kind in each hour count as rare, and have their own list, so that a busy hour
 * cannot push them out. Their kind is the reason together with the peer's first archetype.
 *
 * A protected peer with a reputation also gets an entry in a third list, in case it returns.
 *
 * Every HTTP thread has its own copy. The first thread saves it in the journal `departures`, except
 * for the third list, which older releases expect in `ended` after a rollback. */
#pragma once

#include <stdbool.h>
#include <stdint.h>
#include <sys/queue.h>

#include "base/buffer.h"
#include "gossip/gossip.h"
#include "node/cluster/view/view.h"

struct departures;
struct loop;
struct store;

/* The lists. An entry in DEPARTURE_RATED has only the peer's record, and is never the latest. */
enum departure_tier { DEPARTURE_COMMON, DEPARTURE_RARE, DEPARTURE_RATED, DEPARTURE_TIERS };

struct departure {
    TAILQ_ENTRY(departure) in_list;
    struct peer_loss loss;
    uint64_t wall_ms;
    uint64_t kind; /* hash of the reason and the peer's first archetype */
    enum departure_tier tier;
    bool is_latest;   /* false if the peer has left again since */
    bool is_restored; /* read from the disk, so it happened before this node last started */
    size_t home_bytes;
    char home[]; /* name of the peer's home node, which the view may have forgotten since */
};

struct departures *departures_new(const struct view *);
/* Reads the journals, and the reputations of peers whose leases expired while the node was down.
 * Call this before store_start. Later departures are saved, unless `loop` is NULL. */
void departures_open(struct departures *, const struct store *, struct loop *);
/* Writes any unsaved departures for up to `wait_ms` per journal, and frees all memory. */
void departures_free(struct departures *, uint64_t wait_ms);
/* Remembers a GOSSIP_EVENT_PEER_DOWN. */
void departures_add(struct departures *, const struct view *, const struct gossip_event *);
/* Passes a few new departures to the journal. Call this once a second. */
void departures_on_time(struct departures *);
/* Replays the recent departures, so that the view has the outages from before a restart. Call this
 * after the first sync, because until then any service may seem to have no peers. */
void departures_restore_outages(const struct departures *, struct view *, int64_t now_ms);
/* Returns the departures that can still be outages, oldest first. The caller frees the array. */
const struct departure **departures_recent(const struct departures *, uint64_t now_wall_ms,
                                           size_t *count);
/* Writes a departure as a line for another node's departures_merge, which adds it if it is news.
 * `sent_ms` and `wall_ms` are the current time on the two nodes. */
void departure_encode(struct buffer *, const struct departure *);
void departures_merge(struct departures *, const struct view *, struct span line, uint64_t sent_ms,
                      uint64_t wall_ms);
/* Returns the reputation that this peer had when its previous registration ended. Returns zeros if
 * the peer is unknown, or if its ID had a different owner. */
struct reputation departures_reputation(const struct departures *,
                                        const struct gossip_registration *);
/* Returns the peer's latest departure, or NULL. The peer may have come back since. */
const struct departure *departures_find(const struct departures *, struct span peer_id);
/* Returns true if a peer left with this archetype, other than as a model, and is not back with
 * it. */
bool departures_have_archetype(const struct departures *, const struct view *, struct span name);

// SPDX-License-Identifier: Apache-2.0
/* departures.h - remembers why peers went and what they had registered, also across restarts
 *
 * A peer's departure replaces its previous one, unless that had other archetypes. The first few
 * departures of each kind in each hour count as rare, and have their own list, so that a busy hour
 * cannot push them out. Their kind is the reason together with the peer's first archetype.
 *
 * Every HTTP thread has its own copy. The first thread saves it in the journal `departures`.
 *
 * A member that starts or returns has missed departures, so its neighbours send it those that
 * decide about outages. */
#pragma once

#include <stdbool.h>
#include <stdint.h>
#include <sys/queue.h>

#include "gossip/gossip.h"
#include "node/cluster/view/view.h"

struct bridge_end;
struct departures;
struct loop;

struct departure {
    TAILQ_ENTRY(departure) in_list;
    struct peer_loss loss;
    uint64_t wall_ms;
    uint64_t kind; /* hash of the reason and the peer's first archetype */
    bool is_rare;
    bool is_latest;   /* false if the peer has left again since */
    bool is_restored; /* read from the disk, so it happened before this node last started */
    size_t home_bytes;
    char home[]; /* name of the peer's home node, which the view may have forgotten since */
};

struct departures *departures_new(const struct view *);
/* Reads the journal in the data directory `dir`. Later departures are saved there, unless `loop` is
 * NULL. */
void departures_open(struct departures *, int dir, struct loop *);
/* Writes any unsaved departures to the journal, and frees all memory. */
void departures_free(struct departures *);
/* Remembers a GOSSIP_EVENT_PEER_DOWN. */
void departures_add(struct departures *, const struct view *, const struct gossip_event *);
/* Passes a few new departures to the journal. Call this once a second. */
void departures_on_time(struct departures *);
/* Replays the recent departures, so that the view has the outages from before a restart. Call this
 * after the first sync, because until then any service may seem to have no peers. */
void departures_restore_outages(const struct departures *, struct view *, int64_t now_ms);
/* Sends and receives NOTE_DEPARTURES. Call this before view_apply. Only one thread may send, so the
 * others pass no bridge. */
void departures_exchange(struct departures *, struct view *, struct bridge_end *,
                         const struct gossip_event *);
/* Returns the peer's latest departure, or NULL. The peer may have come back since. */
const struct departure *departures_find(const struct departures *, struct span peer_id);
/* Returns true if a peer left with this archetype, other than as a model, and is not back with
 * it. */
bool departures_have_archetype(const struct departures *, const struct view *, struct span name);

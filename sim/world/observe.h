// SPDX-License-Identifier: Apache-2.0
/* observe.h - what can be learned about the cluster from the events of one node's core: the
 * members' states and the visible peers
 *
 * This view is kept simple, so that it is obviously correct. Checks compare the core's own answers
 * with it. Members and peers are identified by the small numbers of intern.h. There is one observer
 * for each run of a node. */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "gossip/gossip.h"
#include "sim/base/intern.h"
#include "sim/base/pages.h"
#include "sim/world/invariant.h"

#define OBSERVE_NEVER UINT64_MAX

struct seen_member {
    uint64_t epoch, incarnation;
    uint64_t since_us; /* when the member entered this state */
    bool is_known;
    uint8_t state;   /* enum member_state */
    uint16_t deaths; /* how many times this node declared the member DEAD */
    /* How many times the member became UNREACHABLE, DEAD or LEFT here, or alive again. */
    uint16_t turns;
};

struct seen_peer {
    uint64_t since_us;   /* when the peer appeared or disappeared */
    uint64_t changed_us; /* when the peer appeared, or its record changed */
    uint64_t home;       /* the home node's tag */
    uint64_t epoch, version;
    uint16_t ups, downs;
    bool is_visible;
    uint8_t down_reason; /* why the peer last disappeared (enum peer_down_reason) */
    bool is_lost;        /* that removal was unplanned (loss.h) */
};

struct observer {
    struct pages members;    /* array of struct seen_member, indexed by member number */
    struct seen_peer *peers; /* visible and former peers, indexed by peer number */
    size_t peer_capacity;
    size_t peers_visible;
    size_t voters; /* members that are not DEAD, LEFT or forgotten */
    size_t alive;
    uint64_t digest; /* sum of the hashes of all visible peers */
    /* The core's digest of its view, as reported by its last event about a peer. */
    uint64_t core_view_digest[2];
    uint64_t turned_us; /* when a member last became unreachable or alive again */
    bool is_synced, is_converged, is_cut_off; /* state that the last STATUS event reported */
    bool is_joined, has_left;
    bool must_stop; /* another process uses this node's key */
};

struct broken observe_event(struct observer *, const struct gossip_event *, uint64_t now_us,
                            struct intern *tags, struct intern *peer_ids);
/* Copies the members from another observer, for nodes that know each other from the start. There
 * are no peers yet. */
void observe_as(struct observer *, const struct observer *from);
void observe_free(struct observer *);

/* Returns the member, or a static placeholder if it is unknown. Never NULL. */
const struct seen_member *observe_member(const struct observer *, size_t number);
const struct seen_peer *observe_peer(const struct observer *, size_t number);

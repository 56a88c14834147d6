// SPDX-License-Identifier: Apache-2.0
/* address_reuse.h - remembers which kinds of peers have arrived at a checked address, and when
 *
 * A check cannot tell which program responds, and one server may have several IDs. A peer's kind is
 * its archetypes and the path of its check. A new kind may be a successor of every peer at the
 * address. A kind that was there before is the same server again, and succeeds only its own kind.
 * Peers that share a socket do not succeed each other, but a new socket may be a mere restart. */
#pragma once

#include "base/table.h"
#include "gossip/wire/peer_health.h"

#define ADDRESS_KINDS_MAX 8
#define LONG_AGO          INT64_MIN
#define NOT_YET           (INT64_MAX / 2) /* leaves room to add to it */

struct checked_address {
    struct addr addr;
    const uint8_t *hash_key;
    uint64_t clock_ahead_ms; /* the node that reported a failure here is at least this far ahead */
    size_t check_count;
    uint64_t home;        /* the node whose registrations at this address have been judged, or 0 */
    int64_t responded_ms; /* when any check of this address last got a response */
    struct peer_kind {
        uint64_t hash, last_id;    /* hashes of the kind, and of its latest peer's ID */
        int64_t first_ms, last_ms; /* when its first and its latest peer arrived */
        int64_t gone_ms;           /* when its latest peer was removed, or NOT_YET */
        uint32_t listener;         /* the socket of its latest peer, or 0 */
        bool is_static;            /* its latest peer is a static service */
    } kinds[ADDRESS_KINDS_MAX];
    size_t next_kind;
};

struct address_reuse {
    const uint8_t *hash_key;
    struct table addresses; /* struct checked_address, for each address that this node checks */
};

struct checked_address *address_reuse_find(const struct address_reuse *, const struct addr *);
struct checked_address *address_reuse_add(struct address_reuse *, const struct addr *);
void address_reuse_remove(struct address_reuse *, struct checked_address *);
/* Moves one check to another address, which inherits the arrivals. */
struct checked_address *address_reuse_move(struct address_reuse *, struct checked_address *,
                                           const struct addr *);
void address_reuse_on_arrival(struct checked_address *, const struct record *, int64_t at_ms);
/* Returns true if the peer was the latest of its kind. Others of that kind must then arrive again.
 */
bool address_reuse_on_departure(struct checked_address *, const struct record *, int64_t at_ms);
/* If the peer's kind returns, it is new to its successor. */
void address_reuse_on_replacement(struct checked_address *, const struct record *);
/* Returns when the last of the peers that have arrived after `since_ms` was removed. Returns
 * NOT_YET while one is listed, or its socket is still the one that responds. */
int64_t address_reuse_vacated_ms(const struct checked_address *, int64_t since_ms,
                                 uint32_t listener);
/* Returns true if a possible successor of this peer has arrived after `since_ms`. A static service
 * counts only if the peer's server `has_stopped`: it arrives when its node restarts with a new
 * configuration, which interrupts the checks of servers that keep running. */
bool address_reuse_detect(struct checked_address *, const struct record *, int64_t since_ms,
                          bool has_stopped);

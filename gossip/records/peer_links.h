// SPDX-License-Identifier: Apache-2.0
/* peer_links.h - the 32-bit references that connect peers, their entries, logs and leases
 *
 * With a million peers, every pointer per peer would take 8 MB. The references are positions in the
 * registry's pools (cells.h). */
#pragma once

#include <stdint.h>

#include "gossip/records/log.h"

struct registry;

/* A peer with an operation in at least one log. Its entries in all logs form a list, which starts
 * with the winner (peer_winner). Most peers have no lease on this node, so only those that do get
 * memory for it. */
struct peer {
    /* Reference of the winner or, if is_leased is set, of a struct leased_peer. */
    uint32_t link : 31;
    uint32_t is_leased : 1; /* true if this node is the peer's home node */
};

struct leased_peer {
    struct timer *timer; /* timer of the lease (lease.h) */
    uint32_t winner;
};

/* Returns the peer's winning entry. */
struct entry *peer_winner(const struct gossip *, const struct peer *);
/* Returns the same peer's entry in another log, or NULL after the last. Start at the winner. */
struct entry *entry_next_of_peer(const struct gossip *, const struct entry *);
#define PEER_FOREACH(entry, g, peer) \
    for ((entry) = peer_winner(g, peer); (entry) != NULL; (entry) = entry_next_of_peer(g, entry))
struct peer *entry_peer(const struct gossip *, const struct entry *);
struct log *entry_log(const struct gossip *, const struct entry *);
/* Returns the timer of the peer's lease, or NULL if this node is not its home node. */
struct timer *peer_lease_timer(const struct gossip *, const struct peer *);
/* Attaches a lease to a peer that has none, or detaches it if the timer is NULL. */
void peer_set_lease_timer(struct gossip *, struct peer *, struct timer *);

/* Call these after creating a log, and before freeing it. */
void registry_log_attach(struct registry *, struct log *);
void registry_log_detach(struct registry *, const struct log *);

/* --- For registry.c only --- */

struct entry *entry_by_reference(const struct gossip *, uint32_t reference);
uint32_t entry_peer_reference(const struct gossip *, const struct entry *);
/* Puts an entry at the front of a peer's list. */
void peer_push_entry(const struct gossip *, uint32_t peer_reference, uint32_t reference);
/* Removes an entry from the peer's list, and returns its reference. */
uint32_t peer_remove_entry(const struct gossip *, struct peer *, const struct entry *);

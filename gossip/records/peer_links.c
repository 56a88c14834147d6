// SPDX-License-Identifier: Apache-2.0
/* peer_links.c - the 32-bit references that connect peers, their entries, logs and leases */
#include "gossip/records/peer_links.h"

#include <assert.h>

#include "gossip/core/core.h"
#include "gossip/records/registry.h"

struct entry *entry_by_reference(const struct gossip *g, uint32_t reference)
{
    return cells_at(&g->registry->pools.entries, reference);
}

static struct leased_peer *peer_leased(const struct gossip *g, const struct peer *peer)
{
    return cells_at(&g->registry->leased, peer->link);
}

/* Returns the reference of the first entry in the peer's list, or 0 if it is empty. */
static uint32_t peer_first(const struct gossip *g, const struct peer *peer)
{
    return peer->is_leased ? peer_leased(g, peer)->winner : peer->link;
}

static void peer_set_first(const struct gossip *g, struct peer *peer, uint32_t reference)
{
    if (peer->is_leased)
        peer_leased(g, peer)->winner = reference;
    else
        peer->link = reference & INT32_MAX;
}

struct entry *peer_winner(const struct gossip *g, const struct peer *peer)
{
    uint32_t first = peer_first(g, peer);
    return first == 0 ? NULL : entry_by_reference(g, first);
}

struct entry *entry_next_of_peer(const struct gossip *g, const struct entry *entry)
{
    return entry->is_last ? NULL : entry_by_reference(g, entry->next);
}

uint32_t entry_peer_reference(const struct gossip *g, const struct entry *entry)
{
    while (!entry->is_last)
        entry = entry_by_reference(g, entry->next);
    return entry->next;
}

struct peer *entry_peer(const struct gossip *g, const struct entry *entry)
{
    return cells_at(&g->registry->peers, entry_peer_reference(g, entry));
}

struct log *entry_log(const struct gossip *g, const struct entry *entry)
{
    return *(struct log **)cells_at(&g->registry->log_pointers, entry->log);
}

void registry_log_attach(struct registry *registry, struct log *log)
{
    uint32_t reference;
    *(struct log **)cells_take(&registry->log_pointers, &reference) = log;
    assert(reference <= LOG_REFERENCE_MAX);
    log->reference = reference & LOG_REFERENCE_MAX;
    log->pools = &registry->pools;
}

void registry_log_detach(struct registry *registry, const struct log *log)
{
    cells_give(&registry->log_pointers, log->reference);
}

struct timer *peer_lease_timer(const struct gossip *g, const struct peer *peer)
{
    return peer->is_leased ? peer_leased(g, peer)->timer : NULL;
}

void peer_set_lease_timer(struct gossip *g, struct peer *peer, struct timer *timer)
{
    uint32_t first = peer_first(g, peer), link = first;
    assert(peer->is_leased == (timer == NULL));
    if (timer != NULL)
        *(struct leased_peer *)cells_take(&g->registry->leased, &link) =
            (struct leased_peer){timer, first};
    else
        cells_give(&g->registry->leased, peer->link);
    *peer = (struct peer){link & INT32_MAX, timer != NULL};
}

void peer_push_entry(const struct gossip *g, uint32_t peer_reference, uint32_t reference)
{
    struct peer *peer = cells_at(&g->registry->peers, peer_reference);
    struct entry *entry = entry_by_reference(g, reference);
    entry->is_last = peer_first(g, peer) == 0;
    entry->next = entry->is_last ? peer_reference : peer_first(g, peer);
    peer_set_first(g, peer, reference);
}

uint32_t peer_remove_entry(const struct gossip *g, struct peer *peer, const struct entry *entry)
{
    uint32_t reference = peer_first(g, peer);
    struct entry *before = entry_by_reference(g, reference);
    if (before == entry) {
        peer_set_first(g, peer, entry->is_last ? 0 : entry->next);
        return reference;
    }
    while (entry_by_reference(g, before->next) != entry) {
        before = entry_by_reference(g, before->next);
        assert(!before->is_last);
    }
    reference = before->next;
    before->next = entry->next;
    before->is_last = entry->is_last;
    return reference;
}

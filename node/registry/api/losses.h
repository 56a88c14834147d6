// SPDX-License-Identifier: Apache-2.0
/* losses.h - decides which departed peers their services count as lost
 *
 * A peer that goes without a planned stop (loss.h) is lost until it returns, a new peer of its
 * service takes its place, an operator clears it, or OUTAGE_KEEP_MS has passed. Its service is its
 * first archetype. The others are often tags, and count it only if it was their last peer. A peer
 * that has its ID, but none of its archetypes, is a different one, and changes nothing.
 *
 * Each node decides this from the events that it sees, and records the result in the peer's
 * departure. loss_sync.h covers the events that a node has missed. */
#pragma once

#include "node/registry/api/departures.h"

/* Call these before the view applies the event. The first is for a new or updated record. */
void losses_on_record(struct departures *, struct view *, const struct record *);
void losses_on_removal(struct departures *, struct view *, const struct gossip_event *);
void losses_on_status(struct departures *, struct view *, const struct gossip_event *);

/* Returns the lost peer whose place a new one takes. */
struct departure *losses_predecessor(const struct departures *, const struct service_losses *,
                                     const struct peer_description *);
/* Takes over a departure that another node has sent, and keeps whatever is news. */
void losses_merge(struct departures *, const struct view *, struct departure *);
/* Returns true if a peer with this ID and one of these archetypes is listed. */
bool losses_is_listed(const struct view *, const struct peer_description *);
/* Returns the bits of `departure.lost` that stand for this archetype. */
uint16_t losses_bits_of(const struct departure *, struct span archetype);

/* A failed start has a record that no node has ever published. */
static inline bool losses_is_failed_start(struct peer_loss loss)
{
    return statement_order_of(blob_span(loss.record)).seq == 0;
}

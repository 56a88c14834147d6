// SPDX-License-Identifier: Apache-2.0
/* lapse.c - the maintenance and weight of a deregistered peer lapse after ten minutes */
#include "gossip/records/lapse.h"

#include "gossip/records/peer_links.h"
#include "gossip/records/seq.h"

/* Every deletion is remembered for this long, so its decisions last equally long for all peers. */
#define INHERITANCE_MS DELETE_KEEP_MIN_MS

uint64_t lapse_deregistered_ms(const struct gossip *g, const struct entry *entry)
{
    const struct entry *other;
    struct deletion deletion;
    if (!entry->is_delete || !statement_read_deletion(blob_span(entry->blob), &deletion) ||
        deletion.reason != DELETE_DEREGISTERED)
        return 0;
    uint64_t seq = deletion.seq, stamp = seq_stamp(seq);
    if (!is_stamped(seq) || seq != make_seq(stamp, TURN_FIRST))
        return 0;
    /* A farewell that was written again above a standby has this turn too, but an older stamp. */
    PEER_FOREACH(other, g, entry_peer(g, entry))
        if (entry_order(other).seq < seq && seq_stamp(entry_order(other).seq) == stamp)
            return 0;
    return stamp / 1000;
}

bool lapse_is_due(const struct gossip *g, const struct entry *entry, uint64_t wall_ms)
{
    uint64_t deregistered_ms = lapse_deregistered_ms(g, entry);
    return deregistered_ms != 0 && wall_ms > deregistered_ms + INHERITANCE_MS;
}

/* A node may have registered the peer without knowing a deregistration. Decisions that had lapsed
 * by then end with the stamps that the registration would have given them. */
void lapse_apply(const struct gossip *g, const struct entry *entry, struct reports *reports)
{
    struct record winner;
    if (!entry->is_delete || !reports_have_decision(reports) ||
        !statement_read_record(blob_span(peer_winner(g, entry_peer(g, entry))->blob), &winner) ||
        !lapse_is_due(g, entry, winner.registered_at_ms))
        return;
    struct reports taken = reports_of_record(&winner), ended = {0};
    for (size_t i = REPORT_MAINTENANCE; i < REPORT_FIELDS; i++)
        if (reports->stamps[i] > taken.stamps[i])
            ended.stamps[i] = reports->stamps[i] + 1;
    (void)reports_merge(reports, &ended);
}

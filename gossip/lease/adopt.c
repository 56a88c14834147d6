// SPDX-License-Identifier: Apache-2.0
/* adopt.c - adopts peers from other home nodes */
#include "gossip/lease/adopt.h"

#include "gossip/lease/holder.h"
#include "gossip/lease/lease.h"
#include "gossip/lease/origin.h"
#include "gossip/records/conflict.h"
#include "gossip/wire/health_data.h"

static bool own_record_read(const struct gossip *g, const struct peer *peer, struct record *own)
{
    const struct entry *entry = peer == NULL ? NULL : log_entry_of(g, g->registry->own, peer);
    return entry != NULL && statement_read_record(blob_span(entry->blob), own);
}

void adopt_vouch(const struct gossip *g, const struct peer *peer, struct record *record)
{
    struct record own;
    if (origin_is_self(g, &record->peer))
        record->peer.placement.origin = placement_origin(g->tag);
    health_data_vouch(record, g->tag, own_record_read(g, peer, &own) ? &own : NULL);
}

enum gossip_result adopt_with(struct gossip *g, struct peer *peer, const struct record *record)
{
    enum gossip_result result = holder_check_quota(g, peer, 0, 0);
    if (result != RESULT_OK)
        return result;
    uint8_t resumed[STATEMENT_MAX_BYTES];
    struct record vouched = *record, own;
    /* Pausing a check that this node has accepted would replace its only proof of that. */
    if (record->home != g->tag && own_record_read(g, peer, &own) &&
        health_data_can_resume(record, &own))
        health_data_adopt(&vouched, g->tag, &own, resumed);
    adopt_vouch(g, peer, &vouched);
    if (!lease_issue(g, &vouched, record->peer.ttl_s * 1000ull, (int64_t)g->now.mono_ms))
        return RESULT_TOO_LARGE;
    g->stats.adoptions++;
    lease_operation_made(g);
    return RESULT_OK;
}

bool adopt_peer(struct gossip *g, struct peer *peer, enum gossip_result *why)
{
    uint8_t tail[STATEMENT_MAX_BYTES];
    struct record record;
    if (!statement_read_record(blob_span(peer_winner(g, peer)->blob), &record)) {
        *why = RESULT_UNKNOWN_PEER;
        return false;
    }
    record.seq = conflict_adoption_seq(record.seq);
    *why = adopt_with(g, peer, &record);
    /* A report may have used up the record's slack. Losing it is better than losing the peer. */
    if (*why == RESULT_TOO_LARGE) {
        statement_observe(&record, span_of(NULL, 0), tail, sizeof tail);
        *why = adopt_with(g, peer, &record);
    }
    return *why == RESULT_OK;
}

// SPDX-License-Identifier: Apache-2.0
/* observe.c - replaces the health data in a peer's record */
#include "gossip/lease/observe.h"

#include <assert.h>

#include "gossip/core/core.h"
#include "gossip/lease/batch.h"
#include "gossip/lease/command.h"
#include "gossip/lease/confirm.h"
#include "gossip/lease/lease.h"
#include "gossip/lease/register.h"
#include "gossip/membership/members.h"
#include "gossip/records/conflict.h"
#include "gossip/records/sync.h"

/* Unless a client has requested the change, the seq stays the same. With a higher one, the record
 * would override changes that the client is making on another node. Returns false if the
 * observation is about another record. The result points into `tail`. */
static bool record_change(const struct gossip *g, const struct peer *peer,
                          const struct gossip_observed *seen, struct record *record,
                          uint8_t tail[STATEMENT_MAX_BYTES])
{
    if (record->version != seen->version || (seen->is_write && record->seq != seen->write.seq))
        return false;
    statement_observe(record, seen->text, tail, STATEMENT_MAX_BYTES);
    if (seen->is_write)
        record->seq = conflict_write_seq_at(g, lease_known_seq(g, peer), seen->write.wall_ms);
    return true;
}

static void observe_at_home(struct gossip *g, struct peer *peer, const struct gossip_observed *seen)
{
    uint64_t runs_ms = peer == NULL ? 0 : peer_expires_in_ms(g, peer);
    uint8_t tail[STATEMENT_MAX_BYTES];
    struct record record;
    if (runs_ms == 0)
        return;
    struct lease *lease = peer_lease(g, peer);
    /* Keep a reference, because our log drops this record when the new one is added. */
    struct blob *known = blob_retain(lease_record(g, lease));
    statement_record_of(known, &record);
    if (record_change(g, peer, seen, &record, tail) &&
        lease_issue(g, &record, runs_ms, lease->heartbeat_ms) != NULL) {
        lease_operation_made(g);
        batch_hurry(g); /* a client of another node may be waiting for the new record */
    }
    blob_release(known);
}

/* `home` is NULL if the peer's home node is gone. Otherwise it counts as lagging from now on, so
 * that it delays neither the confirmation of this write nor the next write. */
static void observe_by_adoption(struct gossip *g, struct peer *peer, struct member *home,
                                const struct gossip_observed *seen)
{
    uint8_t tail[STATEMENT_MAX_BYTES];
    struct record record;
    if (home != NULL && !home->is_lagging && seen->write.waited_ms < confirm_timeout_ms(g, home))
        return;
    statement_record_of(peer_winner(g, peer)->blob, &record);
    if (!record_change(g, peer, seen, &record, tail) ||
        register_adopt_as(g, peer, &record) != RESULT_OK)
        return;
    if (home != NULL)
        home->is_lagging = true;
    batch_hurry(g);
}

/* An adoption is not a write, so it cannot override what a client does on another node. */
static void observe_by_takeover(struct gossip *g, struct peer *peer,
                                const struct gossip_observed *seen)
{
    uint8_t tail[STATEMENT_MAX_BYTES];
    struct record record;
    if (peer == NULL || !peer_is_visible(g, peer) || peer_winner(g, peer)->is_newer)
        return;
    statement_record_of(peer_winner(g, peer)->blob, &record);
    if (record.home != seen->adopts_from || !record_change(g, peer, seen, &record, tail))
        return;
    record.home = g->tag;
    record.seq = conflict_adoption_seq(record.seq);
    (void)register_adopt_as(g, peer, &record);
}

void observe_enter(struct gossip *g, const struct gossip_observed *seen)
{
    struct peer *peer = registry_peer(g, seen->peer_id);
    struct member *home = NULL;
    assert(seen->text.len <= OBSERVED_MAX_BYTES);
    if (g->is_leaving || g->is_stopped || !g->sync->is_first_done)
        return;
    enum command_route route =
        seen->is_write ? command_route(g, seen->peer_id, &peer, &home) : ROUTE_LOCAL;
    if (seen->adopts_from != 0)
        observe_by_takeover(g, peer, seen);
    else if (route == ROUTE_LOCAL)
        observe_at_home(g, peer, seen);
    else if (route != ROUTE_UNKNOWN && entry_is_record(peer_winner(g, peer)))
        observe_by_adoption(g, peer, home, seen);
}

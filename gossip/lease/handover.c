// SPDX-License-Identifier: Apache-2.0
/* handover.c - lets a visitor's peer follow its client to another address */
#include "gossip/lease/handover.h"

#include <string.h>

#include "base/mem.h"
#include "gossip/core/core.h"
#include "gossip/lease/lease.h"

struct successor {
    uint8_t claim[LEASE_TOKEN_HASH_BYTES];
    int64_t heartbeat_ms; /* of the last heartbeat that was not the owner's */
};

static bool is_from_other_address(const struct record *record, const struct command *command)
{
    return command->has_claim && record_has_derived_token(record) && !record->peer.is_signed &&
           !record_has_address_of(record, command->claim);
}

bool handover_on_heartbeat(struct gossip *g, struct lease *lease, const struct command *command)
{
    struct record record;
    if (!command->has_claim)
        return false;
    statement_record_of(lease_record(g, lease), &record);
    if (!is_from_other_address(&record, command))
        return false;
    if (record_has_own_token_of(&record, command->claim)) {
        memcpy(record.token_hash, command->claim, sizeof record.token_hash);
        (void)lease_update(g, lease, &record);
        return false;
    }
    bool is_first =
        lease->successor == NULL || lease->successor->heartbeat_ms < lease->heartbeat_ms;
    if (lease->successor == NULL)
        lease->successor = mem_alloc(sizeof *lease->successor);
    if (is_first)
        memcpy(lease->successor->claim, command->claim, sizeof command->claim);
    lease->successor->heartbeat_ms = (int64_t)g->now.mono_ms;
    return true;
}

bool handover_on_expiry(struct gossip *g, struct lease *lease)
{
    struct record record;
    if (lease->successor == NULL)
        return false;
    struct successor next = *lease->successor;
    mem_free(lease->successor);
    lease->successor = NULL;
    int64_t runs_ms = next.heartbeat_ms + lease->ttl_s * INT64_C(1000) - (int64_t)g->now.mono_ms;
    statement_record_of(lease_record(g, lease), &record);
    /* The owner may have registered again since the claim, here or at another node. */
    if (runs_ms <= 0 || next.heartbeat_ms < lease->heartbeat_ms ||
        !record_has_derived_token(&record) ||
        entry_log(g, peer_winner(g, lease->peer)) != g->registry->own)
        return false;
    memcpy(record.token_hash, next.claim, sizeof record.token_hash);
    if (lease_issue(g, &record, (uint64_t)runs_ms, next.heartbeat_ms) == NULL)
        return false;
    lease_operation_made(g);
    return true;
}

void handover_on_revival(struct record *record, const struct command *command)
{
    if (is_from_other_address(record, command))
        memcpy(record->token_hash, command->claim, sizeof record->token_hash);
}

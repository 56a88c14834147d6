// SPDX-License-Identifier: Apache-2.0
/* model_archetypes.c - tells a worker's own archetypes from the names of its server's models */
#include "node/cluster/view/model_archetypes.h"

#include "base/digits.h"
#include "base/json_scan.h"

size_t model_archetypes_own_count(const struct record *record)
{
    struct span text = json_scan_member(record->peer.metadata, "model_archetypes");
    size_t count = record->peer.archetype_count;
    uint64_t models;

    if (!digits_read(text, PEER_ARCHETYPES_MAX, &models))
        return count;
    return models < count ? count - (size_t)models : 0;
}

bool model_archetypes_is_own(const struct view_peer *peer, struct span archetype)
{
    struct record record;

    statement_record_of(peer->record, &record);
    for (size_t i = model_archetypes_own_count(&record); i-- > 0;)
        if (span_equal(record.peer.archetypes[i], archetype))
            return true;
    return false;
}

size_t model_archetypes_count_peers(const struct view_archetype *known)
{
    size_t count = 0;

    for (size_t i = 0; i < PEER_SERVERS; i++)
        count += known->servers[true][i];
    return count;
}

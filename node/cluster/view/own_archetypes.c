// SPDX-License-Identifier: Apache-2.0
/* own_archetypes.c - tells a peer's own archetypes from derived ones */
#include "node/cluster/view/own_archetypes.h"

#include "base/digits.h"
#include "base/json_scan.h"

size_t own_archetypes_count(const struct record *record)
{
    struct span text = json_scan_member(record->peer.metadata, "model_archetypes");
    size_t count = record->peer.archetype_count;
    uint64_t derived;

    if (!digits_read(text, PEER_ARCHETYPES_MAX, &derived))
        return count;
    return derived < count ? count - (size_t)derived : 0;
}

bool own_archetypes_include(const struct view_peer *peer, struct span archetype)
{
    struct record record;

    statement_record_of(peer->record, &record);
    for (size_t i = own_archetypes_count(&record); i-- > 0;)
        if (span_equal(record.peer.archetypes[i], archetype))
            return true;
    return false;
}

size_t own_archetypes_derived_peers(const struct view_archetype *known)
{
    size_t count = 0;

    for (size_t i = 0; i < VIEW_CATEGORIES; i++)
        count += known->categories[true][i];
    return count;
}

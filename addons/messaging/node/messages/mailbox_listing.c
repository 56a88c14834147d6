// SPDX-License-Identifier: Apache-2.0
/* mailbox_listing.c - recognizes the record that reading an unregistered peer's mailbox creates */
#include "addons/messaging/node/messages/mailbox_listing.h"

#include "addons/messaging/node/messages/limits.h"
#include "node/cluster/view/health.h"
#include "node/cluster/view/view.h"

bool mailbox_record_is_listing(const struct record *record)
{
    struct health health;

    if (record->peer.archetype_count != 1 || record->peer.port != 0 ||
        !span_equal(record->peer.archetypes[0], span_of_text(AGENT_ARCHETYPE)) ||
        record->peer.ttl_s != MAILBOX_TTL_S)
        return false;
    (void)health_read(record, &health);
    return health.at.family == ADDR_NONE && !health.is_static;
}

bool mailbox_is_listing(const struct view_peer *peer)
{
    struct record record;

    statement_record_of(peer->record, &record);
    return mailbox_record_is_listing(&record);
}

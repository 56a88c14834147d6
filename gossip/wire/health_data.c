// SPDX-License-Identifier: Apache-2.0
/* health_data.c - changes the health data in a peer's record, for a new home node or a report */
#include "gossip/wire/health_data.h"

#include "gossip/wire/peer_health.h"

/* Returns zeros if there is no record, or its health data is in an unknown format. */
static struct health health_in(const struct record *record)
{
    struct health health = {0};
    if (record != NULL)
        (void)health_read(record, &health);
    return health;
}

static bool is_run_by(const struct health *check, const struct health *own)
{
    return own->by != 0 && own->check == CHECK_OWN && own->is_static == check->is_static &&
           health_is_same_check(own, check) && own->failure_threshold == check->failure_threshold &&
           own->success_threshold == check->success_threshold;
}

bool health_data_can_resume(const struct record *record, const struct record *own)
{
    struct health health = health_in(record), known = health_in(own);
    return health.check != CHECK_OWN && is_run_by(&health, &known);
}

bool health_data_is_static(const struct record *record)
{
    return health_in(record).is_static;
}

bool health_data_never_expires(const struct record *record)
{
    struct health health = health_in(record);
    return record->peer.is_permanent && health.at.family != ADDR_NONE &&
           health.check == CHECK_OWN && health.sight != SEEN_REPLACED;
}

bool health_data_any_node_renews(const struct record *record)
{
    struct health health = health_in(record);
    return health_check_can_move(record, &health) && !record->peer.placement.is_connected;
}

bool health_data_is_taken_over(const struct record *record)
{
    return health_in(record).check == CHECK_TAKEN_OVER;
}

bool health_data_lacks_placement(const struct record *record, uint64_t tag)
{
    struct health health = health_in(record);
    return record->home == tag && record->peer.placement.origin == 0 && health.check == CHECK_OWN &&
           !health.is_static && addr_is_loopback(&health.at);
}

void health_data_vouch(struct record *record, uint64_t tag, const struct record *own)
{
    struct placement *placement = &record->peer.placement;
    struct health health = health_in(record), known = health_in(own);
    bool is_known = own != NULL && own->peer.placement.is_local &&
                    own->peer.placement.origin == placement->origin &&
                    known.at.port == health.at.port && span_equal(known.path, health.path);
    if (placement->origin == placement_origin(tag) && health.at.family != ADDR_NONE && !is_known)
        placement->is_local = false;
}

static void adopt_as(struct record *record, struct health health, uint64_t tag,
                     enum check_state check, uint8_t room[STATEMENT_MAX_BYTES])
{
    uint8_t data[OBSERVED_MAX_BYTES];
    health.by = record->home = tag;
    health.check = check;
    statement_observe(record, health_write(&health, data), room, STATEMENT_MAX_BYTES);
}

/* A static service is paused even without a check, because the new home node does not declare it.
 */
void health_data_adopt(struct record *record, uint64_t tag, const struct record *own,
                       uint8_t room[STATEMENT_MAX_BYTES])
{
    struct health health = health_in(record), known = health_in(own);
    /* Only a heartbeat at this node counts: the peer may have died with the other one. */
    bool is_alive = known.check == CHECK_PAUSED_ALIVE;
    health_data_vouch(record, tag, own);
    /* A paused check has no news, so it does not overrule a failure that this node has seen. */
    if (is_run_by(&health, &known) && health_is_paused(&health) &&
        health_state_of(health.sight) == HEALTH_HEALTHY && health_is_failed_check(known.sight) &&
        known.since_ms > health.since_ms) {
        health.sight = known.sight;
        health.since_ms = known.since_ms;
    }
    if (is_run_by(&health, &known) || !health_is_node_managed(record))
        adopt_as(record, health, tag, CHECK_OWN, room);
    else
        adopt_as(record, health, tag, is_alive ? CHECK_PAUSED_ALIVE : CHECK_PAUSED, room);
}

void health_data_adopt_orphan(struct record *record, uint64_t tag,
                              uint8_t room[STATEMENT_MAX_BYTES])
{
    health_data_vouch(record, tag, NULL);
    adopt_as(record, health_in(record), tag, CHECK_PAUSED, room);
}

bool health_data_put_reports(struct record *record, const struct reports *reports,
                             uint64_t since_ms, size_t slack_bytes,
                             uint8_t room[STATEMENT_MAX_BYTES])
{
    const struct record original = *record;
    struct statement_draft draft;
    if (!reports_put(record, reports, since_ms, room) ||
        statement_draft_record(&draft, record, slack_bytes))
        return true;
    *record = original;
    return reports_put(record, &(struct reports){.values = reports->values}, since_ms, room);
}

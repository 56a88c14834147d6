// SPDX-License-Identifier: Apache-2.0
/* losses.c - decides which departed peers their services count as lost */
#include "node/registry/api/losses.h"

#include "base/mem.h"
#include "node/system/clock.h"
#include "node/system/log.h"
#include "node/system/unlisted.h"

/* Peers to search for one at the same address and port. That takes about 0.1 ms. */
#define PLACE_SEARCH_MAX 1024

static uint64_t registered_ms_of(const struct blob *record)
{
    return statement_order_of(blob_span(record)).registered_at_ms;
}

static bool is_same_place(const struct blob *record, const struct peer_description *peer)
{
    struct peer_contact contact = peer_contact_of(blob_span(record));

    return contact.port == peer->port && span_equal(contact.address, peer->address);
}

/* After a reboot, the old peer and the new one are both listed for a while. Returns true if the
 * service has the other one. Workers have no port, so for them only the old one may be an orphan.
 */
static bool is_place_shared(const struct view *view, const struct record *record, bool is_old)
{
    struct view_archetype *service = view_archetype_find(view, record->peer.archetypes[0]);
    struct peer_order_place place = {0, 0};

    for (size_t i = 0; service != NULL && i < service->peers.count && i < PLACE_SEARCH_MAX; i++) {
        const struct view_peer *other = peer_order_any(&service->peers, &place);

        if (is_same_place(other->record, &record->peer) &&
            (registered_ms_of(other->record) > record->registered_at_ms) == is_old &&
            (record->peer.port != 0 || view_peer_is_unattended(view, other) != is_old))
            return true;
    }
    return false;
}

uint16_t losses_bits_of(const struct departure *departure, struct span archetype)
{
    struct record record;
    unsigned bits = 0;

    statement_record_of(departure->loss.record, &record);
    for (size_t i = 0; i < record.peer.archetype_count; i++)
        bits |= (unsigned)span_equal(record.peer.archetypes[i], archetype) << i;
    return (uint16_t)bits;
}

bool losses_is_listed(const struct view *view, const struct peer_description *peer)
{
    const struct view_peer *listed = view_peer_find_operators(view, peer->peer_id);

    for (size_t i = 0; listed != NULL && i < peer->archetype_count; i++)
        if (view_peer_has(listed, peer->archetypes[i]))
            return true;
    return listed != NULL && peer->archetype_count == 0;
}

/* --- A loss begins --- */

/* A full list evicts nothing, or any client could push out the outages of other services. */
static bool losses_have_room(const struct departures *departures, const struct blob *record,
                             unsigned lost)
{
    static struct log_limit limit;
    struct record decoded;
    uint64_t repeated;

    if (departures_can_lose(departures, record))
        return true;
    statement_record_of(record, &decoded);
    for (size_t i = 0; i < decoded.peer.archetype_count; i++)
        if ((lost >> i & 1) != 0 &&
            departures_has_reserve_for(departures, decoded.peer.archetypes[i]))
            return true;
    if (log_limit_pass(&limit, clock_mono_ms(), &repeated))
        log_say(LOG_LEVEL_WARNING, "service.too_many_losses",
                "too many peers are lost to list another; end some with `aurora services --clear`",
                log_number("repeated", repeated));
    return false;
}

/* Returns the archetypes that must count a peer as lost, as in `departure.lost`. */
static uint16_t losses_archetypes_of(const struct view *view, const struct record *record)
{
    bool is_listed = losses_is_listed(view, &record->peer);
    unsigned bits = 0;

    for (size_t i = 0; i < record->peer.archetype_count; i++) {
        struct span name = record->peer.archetypes[i];
        const struct service_losses *losses = service_health_losses(view, name);
        size_t count = losses != NULL ? losses->count : 0;
        bool is_last = service_health_active_count(view, name) <= is_listed;

        if (i == 0 ? is_last || count < SERVICE_LOSSES_MAX : is_last && count == 0)
            bits |= 1U << i;
    }
    return (uint16_t)bits;
}

void losses_on_removal(struct departures *departures, struct view *view,
                       const struct gossip_event *event)
{
    struct departure *departure = departures_add(departures, view, event);
    struct record record;

    statement_record_of(event->peer.record, &record);
    if (departure == NULL || record.peer.archetype_count == 0 ||
        !loss_is_unplanned(&record, event->peer.reason, event->peer.failure))
        return;
    service_health_add_to_loss_total(view, record.peer.archetypes[0]);
    uint16_t lost = losses_archetypes_of(view, &record);
    if (!losses_have_room(departures, event->peer.record, lost))
        return;
    /* An exit is reported at once, but any other removal may come after the replacement. */
    bool is_replaced =
        (lost & 1) != 0 && ((event->peer.failure == NULL && is_place_shared(view, &record, true)) ||
                            service_health_take_spare(view, &record));
    departures_mark(departures, departure, lost, is_replaced);
}

/* --- A loss ends --- */

/* All nodes must choose the same one, in whatever order they have seen the removals. */
struct departure *losses_predecessor(const struct departures *departures,
                                     const struct service_losses *losses,
                                     const struct peer_description *peer)
{
    const struct blob *best = losses->peers[0].loss.record;

    for (size_t i = 1; i < losses->count; i++) {
        const struct blob *each = losses->peers[i].loss.record;
        int64_t order = is_same_place(best, peer) - is_same_place(each, peer);

        if (order == 0)
            order = (int64_t)(registered_ms_of(each) - registered_ms_of(best));
        if (order == 0)
            order = span_compare(statement_peer_id_of(blob_span(each)),
                                 statement_peer_id_of(blob_span(best)));
        if (order < 0)
            best = each;
    }
    struct record record;
    statement_record_of(best, &record);
    return departures_find_in(departures, record.peer.peer_id, record.peer.archetypes[0]);
}

/* Lets a peer that has joined an archetype take the place of a lost one, or of a failing one. */
static void losses_on_arrival(struct departures *departures, struct view *view,
                              const struct record *record, struct span name)
{
    const struct service_losses *losses = service_health_losses(view, name);
    struct view_archetype *service = view_archetype_find(view, name);
    /* During the first sync, all peers arrive, however old they are. */
    bool is_new = view_is_complete(view);

    if (losses != NULL) {
        struct departure *old = losses_predecessor(departures, losses, &record->peer);
        uint16_t bits = losses_bits_of(old, name);
        bool is_replaced = is_same_place(old->loss.record, &record->peer)
                               ? is_new || record->peer.port != 0
                               : is_new && !is_place_shared(view, record, false);

        if (is_replaced || (bits & 1) == 0)
            departures_mark(departures, old, old->lost, old->ended | bits);
    } else if (is_new && service != NULL && service->spares < service->counts[PEERS_FAILING]) {
        service->spares += !is_place_shared(view, record, false);
    }
}

void losses_on_record(struct departures *departures, struct view *view, const struct record *record)
{
    const struct peer_description *peer = &record->peer;
    bool is_back = false;

    if (peer->is_visitor)
        return;
    for (size_t i = 0; i < peer->archetype_count; i++) {
        struct departure *own = departures_find_in(departures, peer->peer_id, peer->archetypes[i]);

        is_back |= own != NULL && (departure_open_losses(own) & 1) != 0;
        /* This does not count as ended, because the same registration can be lost again. */
        if (own != NULL)
            departures_mark(departures, own, 0, 0);
    }
    if (!service_health_has_failures(view) || is_unlisted(peer->archetypes, peer->archetype_count))
        return;
    const struct view_peer *before = view_peer_find_operators(view, peer->peer_id);
    for (size_t i = is_back; i < peer->archetype_count; i++)
        if (before == NULL || !view_peer_has(before, peer->archetypes[i]))
            losses_on_arrival(departures, view, record, peer->archetypes[i]);
}

/* Release 1.5.0 saved no marks. Its outages are the archetypes whose last peer was lost. */
static void losses_restore_unmarked(struct departures *departures, const struct view *view,
                                    uint64_t wall_ms)
{
    size_t count;
    struct departure **recent = departures_recent(departures, wall_ms, &count);
    struct record record;

    /* Marking a departure can evict only one that is already marked, of which `recent` has none. */
    for (size_t at = 0; at < count; at++) {
        struct departure *each = recent[at];
        unsigned lost = 0;

        statement_record_of(each->loss.record, &record);
        if (each->lost != 0 || !each->is_latest || losses_is_listed(view, &record.peer) ||
            !departures_can_lose(departures, each->loss.record) ||
            !loss_is_unplanned(&record, each->loss.reason, each->loss.failure))
            continue;
        for (size_t i = 0; i < record.peer.archetype_count; i++) {
            struct span name = record.peer.archetypes[i];
            bool is_last = view_archetype_find(view, name) == NULL;

            for (size_t later = at + 1; is_last && later < count; later++)
                is_last = !statement_has_archetype(blob_span(recent[later]->loss.record), name);
            lost |= (unsigned)is_last << i;
        }
        departures_mark(departures, each, (uint16_t)lost, 0);
    }
    mem_free(recent);
}

void losses_on_status(struct departures *departures, struct view *view,
                      const struct gossip_event *event)
{
    uint64_t wall_ms = view_wall_ms(view, (int64_t)event->mono_ms);
    struct departure *next;

    if (event->status->synced && !view->status.synced)
        losses_restore_unmarked(departures, view, wall_ms);
    for (struct departure *each = departures_first_lost(departures); each != NULL; each = next) {
        /* The wall clock may have been set back since the departure was saved. */
        uint64_t age_ms = wall_ms > each->wall_ms ? wall_ms - each->wall_ms : 0;

        next = TAILQ_NEXT(each, in_list);
        if (each->lost_until_ms == 0 && age_ms < OUTAGE_KEEP_MS)
            each->lost_until_ms = event->mono_ms + OUTAGE_KEEP_MS - age_ms;
        if (event->mono_ms >= each->lost_until_ms)
            departures_mark(departures, each, each->lost, each->lost);
    }
}

/* --- What other nodes have seen --- */

/* For one registration, its client's word is final, and any cause is better than none. */
static bool departure_is_news(const struct departure *told, const struct departure *known)
{
    uint64_t told_ms = registered_ms_of(told->loss.record);

    if (told_ms != registered_ms_of(known->loss.record))
        return told_ms > registered_ms_of(known->loss.record);
    return known->loss.reason != PEER_DOWN_DEREGISTERED &&
           (told->loss.reason == PEER_DOWN_DEREGISTERED || known->lost == 0);
}

void losses_merge(struct departures *departures, const struct view *view, struct departure *told)
{
    struct record record;

    statement_record_of(told->loss.record, &record);
    struct departure *known = NULL;
    for (size_t i = 0; known == NULL && (i == 0 || i < record.peer.archetype_count); i++)
        known = departures_find_in(departures, record.peer.peer_id, record.peer.archetypes[i]);
    bool is_listed = losses_is_listed(view, &record.peer);
    if (!is_listed && known != NULL &&
        registered_ms_of(known->loss.record) == record.registered_at_ms) {
        told->ended |= known->ended;
        departures_mark(departures, known, known->lost, told->ended);
    }
    if (is_listed || (known != NULL && !departure_is_news(told, known))) {
        departure_free(told);
        return;
    }
    told->lost &= losses_archetypes_of(view, &record);
    /* The registration of the next attempt may have overtaken the report. */
    if ((told->lost & 1) != 0 && losses_is_failed_start(told->loss))
        told->ended |= is_place_shared(view, &record, true);
    if ((told->lost & ~told->ended) != 0 && (known == NULL || departure_open_losses(known) == 0) &&
        !losses_have_room(departures, told->loss.record, told->lost))
        told->lost = 0;
    /* After a restart, the departure with the later time counts. */
    if (known != NULL && told->wall_ms < known->wall_ms)
        told->wall_ms = known->wall_ms;
    departures_keep(departures, told);
}

// SPDX-License-Identifier: Apache-2.0
/* problem_cause.c - finds the instance that explains a service's problem, and when that began */
#include "node/observability/problem_cause.h"

#include <stdio.h>

#include "node/cluster/view/choice.h"
#include "node/cluster/view/peer_machine.h"
#include "node/cluster/view/service_loopback.h"
#include "node/registry/api/departures.h"

/* Records of one service to decode. If it has more broken peers, the last change stays unknown. */
#define CAUSE_RECORDS_MAX 256
/* What decoding a record and searching the departures cost, compared with visiting a peer. */
#define RECORD_COST     20
#define DEPARTURES_COST 7000

/* A better kind of evidence replaces a worse one. Within a kind, the latest wins. */
enum evidence { EVIDENCE_NONE, EVIDENCE_DEPARTURE, EVIDENCE_MAINTENANCE, EVIDENCE_FAILURE };

struct cause_search {
    const struct view *view;
    struct problem_cause *cause;
    enum evidence best;
    uint64_t best_wall_ms;
    bool lacks_times;
    size_t cost;
};

/* Notes when something happened. Returns true if it is the best explanation so far. */
static bool evidence_add(struct cause_search *search, enum evidence kind, uint64_t wall_ms)
{
    struct problem_cause *cause = search->cause;

    if (wall_ms <= HEALTH_RESULT_LOST_MS)
        search->lacks_times = true;
    else if (kind == EVIDENCE_FAILURE &&
             (cause->first_failure_wall_ms == 0 || wall_ms < cause->first_failure_wall_ms))
        cause->first_failure_wall_ms = wall_ms;
    if (wall_ms > cause->last_change_wall_ms)
        cause->last_change_wall_ms = wall_ms;
    if (kind < search->best || (kind == search->best && wall_ms <= search->best_wall_ms))
        return false;
    search->best = kind;
    search->best_wall_ms = wall_ms;
    return true;
}

static void cause_set(struct cause_search *search, const struct record *record, struct span home,
                      const char *reason)
{
    struct span machine = peer_machine_name(search->view, record, home), id = record->peer.peer_id;
    struct problem_cause *cause = search->cause;

    snprintf(cause->machine, sizeof cause->machine, "%.*s", (int)machine.len,
             machine.len > 0 ? (const char *)machine.data : "");
    snprintf(cause->text, sizeof cause->text, "%.*s: %s", (int)id.len, (const char *)id.data,
             reason);
    cause->is_loopback = false;
}

static void departure_consider(struct cause_search *search, enum evidence kind,
                               const struct departure *departure)
{
    char reason[HEALTH_TEXT_BYTES];
    struct record record;

    if (departure == NULL || !evidence_add(search, kind, departure->wall_ms))
        return;
    statement_record_of(departure->loss.record, &record);
    cause_set(search, &record, span_of(departure->home, departure->home_bytes),
              down_reason_text(departure->loss, reason));
}

static void cause_note_maintenance(struct problem_cause *cause, const struct departure *last)
{
    struct record record;
    struct health health;

    statement_record_of(last->loss.record, &record);
    (void)health_read(&record, &health);
    cause->is_stopped_in_maintenance = health.report.is_in_maintenance;
    cause->maintenance_node = record.machine;
}

/* Returns true if the peer is failing or in maintenance. */
static bool peer_consider(struct cause_search *search, const struct view_peer *peer)
{
    const struct view_home *home = view_home_of(search->view, peer);
    char reason[HEALTH_TEXT_BYTES], tag[NUMBER_HEX_SIZE];
    struct record record;
    struct health health;

    statement_record_of(peer->record, &record);
    enum peer_class class = service_health_classes_of(&record).of[home->orphan_class];
    if (class != PEERS_FAILING && class != PEERS_MAINTENANCE)
        return false;
    (void)health_read(&record, &health);
    bool is_gone = home->presence == HOME_GONE;
    uint64_t gone_wall_ms = is_gone ? view_wall_ms(search->view, home->since_ms) : 0;
    const char *unchecked = is_gone ? "its node is down" : "no node checks it";

    if (evidence_add(search, class == PEERS_FAILING ? EVIDENCE_FAILURE : EVIDENCE_MAINTENANCE,
                     peer->is_unhealthy ? health.since_ms : gone_wall_ms))
        cause_set(search, &record, view_node_name(search->view, home->tag, tag),
                  peer->is_unhealthy ? health_reason_text(&health, reason) : unchecked);
    return true;
}

static void peers_consider(struct cause_search *search, const struct service_row *row)
{
    size_t remaining = row->counts[PEERS_FAILING] + row->counts[PEERS_MAINTENANCE], decoded = 0;
    const struct view_peer *peer;

    if (remaining == 0)
        return;
    const struct peer_order *peers = &view_archetype_find(search->view, row->name)->peers;
    struct peer_order_place place = peer_order_after(peers, span_of("", 0));
    while (remaining > 0 && decoded < CAUSE_RECORDS_MAX &&
           (peer = peer_order_next(peers, &place)) != NULL) {
        search->cost++;
        if (peer->is_unhealthy || peer->is_unconfirmed ||
            view_home_of(search->view, peer)->orphan_class == PEERS_FAILING) {
            remaining -= peer_consider(search, peer);
            decoded++;
        }
    }
    search->cost += decoded * RECORD_COST;
    search->lacks_times |= remaining > 0;
}

/* An instance that registers at a loopback address is like one that departs, so the later of the
 * two is the cause: an old tunnel does not explain why a server is missing. */
static void loopback_consider(struct cause_search *search, struct span name)
{
    const struct peer_order *peers = &view_archetype_find(search->view, name)->peers;
    struct peer_order_place place = peer_order_after(peers, span_of("", 0));
    const struct view_peer *peer;
    char tag[NUMBER_HEX_SIZE];
    struct record record;
    size_t decoded = 0;

    while (decoded < CAUSE_RECORDS_MAX && (peer = peer_order_next(peers, &place)) != NULL) {
        search->cost++;
        if (!choice_has_loopback_address(peer))
            continue;
        decoded++;
        statement_record_of(peer->record, &record);
        if (!service_health_is_loopback_server(&record) ||
            !evidence_add(search, EVIDENCE_DEPARTURE, record.registered_at_ms))
            continue;
        cause_set(search, &record, view_node_name(search->view, record.home, tag),
                  "other machines cannot reach its loopback address");
        search->cause->is_loopback = true;
    }
    search->cost += decoded * RECORD_COST;
}

size_t problem_cause_find(const struct api *api, const struct service_row *row,
                          uint64_t declared_wall_ms, struct problem_cause *out)
{
    struct cause_search search = {.view = &api->view, .cause = out};
    const struct departure *last;

    *out = (struct problem_cause){0};
    peers_consider(&search, row);
    for (size_t i = row->losses != NULL ? row->losses->count : 0; i-- > 0;) {
        struct span id = statement_peer_id_of(blob_span(row->losses->peers[i].loss.record));

        search.cost += RECORD_COST;
        departure_consider(&search, EVIDENCE_FAILURE,
                           departures_find_in(api->departures, id, row->name));
    }
    if (row->status == SERVICE_DEGRADED) { /* its failures give both the cause and the start */
        out->last_change_wall_ms = 0;
        return search.cost;
    }
    if (search.best == EVIDENCE_NONE && service_loopback_uncounted(&api->view, row->name) > 0)
        loopback_consider(&search, row->name);
    if (departures_of_service(api->departures, row->name, &last, 1) == 1) {
        const struct view_peer *peer = view_peer_find_operators(
            &api->view, statement_peer_id_of(blob_span(last->loss.record)));

        /* An earlier deployment does not explain why a raised number is not met. */
        if ((peer == NULL || !view_peer_has(peer, row->name)) &&
            (row->status != SERVICE_UP || last->wall_ms >= declared_wall_ms))
            departure_consider(&search, EVIDENCE_DEPARTURE, last);
        if (service_health_is_empty(row))
            cause_note_maintenance(out, last);
    }
    if (search.lacks_times || search.best == EVIDENCE_NONE)
        out->last_change_wall_ms = 0;
    else if (search.best != EVIDENCE_FAILURE && out->last_change_wall_ms < declared_wall_ms)
        out->last_change_wall_ms = declared_wall_ms;
    return search.cost + DEPARTURES_COST;
}

void problem_cause_of_event(const struct view *view, const struct gossip_event *event,
                            const struct record *record, struct problem_cause *out)
{
    struct cause_search search = {.view = view, .cause = out};
    char reason[HEALTH_TEXT_BYTES], tag[NUMBER_HEX_SIZE];
    struct health health;

    (void)health_read(record, &health);
    cause_set(&search, record, view_node_name(view, event->peer.home, tag),
              event->kind == GOSSIP_EVENT_PEER_DOWN ? down_reason_text(peer_loss_of(event), reason)
                                                    : health_reason_text(&health, reason));
}

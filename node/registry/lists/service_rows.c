// SPDX-License-Identifier: Apache-2.0
/* service_rows.c - GET /v1/services: the health of each service, and the instances that it lacks */
#include "node/registry/lists/service_rows.h"

#include <stdlib.h>

#include "base/mem.h"
#include "node/cluster/known_services.h"
#include "node/cluster/view/health.h"
#include "node/cluster/view/peer_machine.h"
#include "node/cluster/view/service_loopback.h"
#include "node/registry/api/api_answer.h"
#include "node/registry/api/losses.h"
#include "node/registry/lists/routes.h"
#include "node/system/unlisted.h"

/* Peers that one response may visit to find failing ones, so that it fits into a step. */
#define FAILURE_SEARCH_MAX 20000
/* Departures in one response: enough to show a crash loop, and few enough to read at a glance. */
#define DEPARTURES_SHOWN_MAX 5
/* Peers whose records one response may decode to name their machines. */
#define MACHINES_SHOWN_MAX 1000

struct row {
    struct service_row health;
    bool is_known;
    uint32_t expected, missing;
};

uint32_t service_rows_missing(const struct view *view, struct span name, uint32_t expected)
{
    uint32_t good = expected > 0 ? service_loopback_counted(view, name) : 0;

    return expected > good ? expected - good : 0;
}

size_t service_rows_missing_count(const struct api *api)
{
    struct known_table known = known_services_copy(api->options.services, false);
    size_t count = 0;

    for (const struct known_entry *at = known.entries; known.count > 0; known.count--, at++)
        count += service_rows_missing(&api->view, span_of_text(at->name), at->expected) > 0;
    known_table_free(&known);
    return count;
}

static struct row row_of(const struct api *api, struct service_row health)
{
    struct row row = {.health = service_loopback_adjust(&api->view, health)};

    row.is_known = known_services_find(api->options.services, health.name, &row.expected);
    row.missing = service_rows_missing(&api->view, health.name, row.expected);
    return row;
}

/* --- Writing a row --- */

/* Leaves the object open for further members. */
static void service_event_open(struct json_writer *json, uint64_t wall_ms,
                               const struct blob *record, const char *cause)
{
    char time[TIME_TEXT_ISO_BYTES];

    writer_object_open(json);
    writer_put_string(json, "since", time_text_iso(wall_ms * 1000, time));
    writer_put_text(json, "peer_id", statement_peer_id_of(blob_span(record)));
    writer_put_string(json, "cause", cause);
}

static void loss_put(struct json_writer *json, const char *key, const struct lost_peer *lost)
{
    char cause[HEALTH_TEXT_BYTES];

    if (key != NULL)
        writer_key(json, key);
    service_event_open(json, lost->wall_ms, lost->loss.record, down_reason_text(lost->loss, cause));
    writer_object_close(json);
}

/* Describes the first failing peer, unless the response's budget of visits runs out before it. */
static void failure_put(const struct view *view, struct span name, size_t *budget,
                        struct json_writer *json)
{
    const struct peer_order *peers = &view_archetype_find(view, name)->peers;
    struct peer_order_place place = peer_order_after(peers, span_of("", 0));
    const struct view_peer *peer;
    char cause[HEALTH_TEXT_BYTES];
    struct record record;
    struct health health;

    for (; *budget > 0 && (peer = peer_order_next(peers, &place)) != NULL; --*budget) {
        const struct view_home *home = view_home_of(view, peer);

        if (!peer->is_unhealthy && !peer->is_unconfirmed && home->orphan_class != PEERS_FAILING)
            continue;
        statement_record_of(peer->record, &record);
        if (service_health_classes_of(&record).of[home->orphan_class] != PEERS_FAILING)
            continue;
        (void)health_read(&record, &health);
        writer_key(json, "failure");
        service_event_open(
            json, peer->is_unhealthy ? health.since_ms : view_wall_ms(view, home->since_ms),
            peer->record,
            peer->is_unhealthy ? health_reason_text(&health, cause) : "no node checks it");
        writer_object_close(json);
        return;
    }
}

static void row_put(const struct view *view, const struct row *row, size_t *budget,
                    struct json_writer *json)
{
    const struct service_row *health = &row->health;
    const struct service_losses *losses = health->losses;
    uint32_t loopback_count = service_loopback_uncounted(view, health->name);

    writer_put_text(json, "name", health->name);
    writer_put_string(json, "status", service_health_status_name(health->status));
    for (enum peer_class each = 0; each < PEER_CLASSES; each++)
        writer_put_number(json, service_health_class_name(each), health->counts[each]);
    writer_put_number(json, "lost", losses != NULL ? losses->count : 0);
    if (losses != NULL)
        loss_put(json, "last_loss", &losses->peers[losses->count - 1]);
    if (losses != NULL && service_health_active_count(view, health->name) == 0)
        loss_put(json, "outage", &losses->peers[losses->count - 1]);
    if (health->counts[PEERS_FAILING] > 0)
        failure_put(view, health->name, budget, json);
    if (loopback_count > 0)
        writer_put_number(json, "loopback", loopback_count);
    if (row->is_known) {
        writer_put_number(json, "expected", row->expected);
        writer_put_number(json, "missing", row->missing);
    }
}

static void departures_put(const struct api *api, struct span name, struct json_writer *json)
{
    const struct departure *latest[DEPARTURES_SHOWN_MAX];
    size_t count = departures_of_service(api->departures, name, latest, DEPARTURES_SHOWN_MAX);
    char cause[HEALTH_TEXT_BYTES];

    writer_put_array(json, "departures");
    for (size_t i = 0; i < count; i++) {
        const struct departure *each = latest[i];
        struct record record;

        statement_record_of(each->loss.record, &record);
        service_event_open(json, each->wall_ms, each->loss.record,
                           down_reason_text(each->loss, cause));
        writer_put_text(
            json, "machine",
            peer_machine_name(&api->view, &record, span_of(each->home, each->home_bytes)));
        writer_put_bool(json, "lost",
                        (departure_open_losses(each) & losses_bits_of(each, name)) != 0);
        writer_object_close(json);
    }
    writer_array_close(json);
}

static void machines_put(const struct view *view, const struct peer_order *peers,
                         struct json_writer *json)
{
    struct peer_order_place place = peer_order_after(peers, span_of("", 0));
    const struct view_peer *peer;
    char tag[NUMBER_HEX_SIZE];
    struct record record;

    writer_put_array(json, "machines");
    for (size_t i = 0; i < MACHINES_SHOWN_MAX && (peer = peer_order_next(peers, &place)) != NULL;
         i++) {
        statement_record_of(peer->record, &record);
        writer_object_open(json);
        writer_put_text(json, "peer_id", record.peer.peer_id);
        writer_put_text(json, "machine",
                        peer_machine_name(view, &record, view_node_name(view, record.home, tag)));
        writer_object_close(json);
    }
    writer_array_close(json);
}

/* --- The routes --- */

/* Missing instances come after failures, and before the services that need no attention. */
static int listed_row_compare(const void *one, const void *other)
{
    const struct row *rows[] = {one, other};
    int ranks[2];

    for (size_t i = 0; i < 2; i++)
        ranks[i] = rows[i]->missing > 0 && rows[i]->health.status > SERVICE_DEGRADED
                       ? 2 * SERVICE_DEGRADED + 1
                       : 2 * (int)rows[i]->health.status;
    return ranks[0] != ranks[1] ? ranks[0] - ranks[1]
                                : span_compare(rows[0]->health.name, rows[1]->health.name);
}

/* Every entry of `known` gets a row, even beyond SERVICE_ROWS_MAX. */
static void rows_respond(struct api *api, struct http_exchange *exchange,
                         const struct known_table *known)
{
    struct service_row listed[SERVICE_ROWS_MAX];
    size_t listed_count = service_health_list(&api->view, listed, SERVICE_ROWS_MAX);
    size_t total = service_health_total(&api->view), count = 0, budget = FAILURE_SEARCH_MAX;
    struct row *rows = mem_alloc((listed_count + known->count + 1) * sizeof *rows);
    struct json_writer json;

    for (size_t i = 0; i < listed_count; i++)
        if (known_table_find(known, listed[i].name) == NULL)
            rows[count++] = row_of(api, listed[i]);
    for (size_t i = 0; i < known->count; i++) {
        struct span name = span_of_text(known->entries[i].name);

        rows[count] = row_of(api, service_health_row(&api->view, name));
        total += service_health_is_empty(&rows[count++].health);
    }
    if (known->count > 0)
        qsort(rows, count, sizeof *rows, listed_row_compare);
    api_json_begin(api, &json);
    writer_put_array(&json, "services");
    for (size_t i = 0; i < count; i++) {
        writer_object_open(&json);
        row_put(&api->view, &rows[i], &budget, &json);
        writer_object_close(&json);
    }
    writer_array_close(&json);
    writer_put_number(&json, "count", total);
    api_json_end(&json);
    mem_free(rows);
    api_answer_scratch(
        api, exchange,
        (struct api_answer){.status = 200, .is_about_peers = true, .is_cut = count < total});
}

void api_v1_services(struct api *api, const struct api_call *call)
{
    if (!query_read(&api->query, call->request->query, QUERY_SERVICES)) {
        api_error(api, call->exchange, 400, api->query.error);
    } else if (api_can_list(api, call->exchange)) {
        struct known_table known =
            known_services_copy(api->query.with_known ? api->options.services : NULL, false);

        rows_respond(api, call->exchange, &known);
        known_table_free(&known);
    }
}

void api_v1_service(struct api *api, const struct api_call *call)
{
    size_t budget = FAILURE_SEARCH_MAX;
    struct json_writer json;

    if (!query_read(&api->query, call->request->query, QUERY_SERVICE)) {
        api_error(api, call->exchange, 400, api->query.error);
        return;
    }
    if (!api_can_list(api, call->exchange))
        return;
    struct row row = row_of(api, service_health_row(&api->view, call->id));
    if ((service_health_is_empty(&row.health) && !row.is_known) || is_unlisted(&call->id, 1)) {
        if (api_can_answer(api, call->exchange, CLAIM_ABSENT))
            api_error(api, call->exchange, 404, "no such service; see GET /v1/services?known=true");
        return;
    }
    api_json_begin(api, &json);
    row_put(&api->view, &row, &budget, &json);
    writer_put_array(&json, "losses");
    for (size_t i = row.health.losses != NULL ? row.health.losses->count : 0; i > 0; i--)
        loss_put(&json, NULL, &row.health.losses->peers[i - 1]);
    writer_array_close(&json);
    if (api->query.with_details) {
        const struct view_archetype *service = view_archetype_find(&api->view, call->id);

        if (service != NULL)
            machines_put(&api->view, &service->peers, &json);
        departures_put(api, call->id, &json);
        writer_put_number(&json, "losses_total", service_health_loss_total(&api->view, call->id));
    }
    api_json_end(&json);
    api_answer_scratch(api, call->exchange,
                       (struct api_answer){.status = 200, .is_about_peers = true});
}

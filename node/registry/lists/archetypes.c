// SPDX-License-Identifier: Apache-2.0
/* archetypes.c - GET /v1/archetypes and /v1/services: counts of the peers of each archetype */
#include "node/registry/api/api_answer.h"
#include "node/registry/lists/routes.h"
#include "node/system/time_text.h"

void api_v1_archetypes(struct api *api, const struct api_call *call)
{
    const struct view_archetype *most[SERVICE_ROWS_MAX];
    size_t shown = archetype_order_largest(&api->view.archetypes, most, SERVICE_ROWS_MAX);
    struct json_writer json;

    api_json_begin(api, &json);
    writer_put_array(&json, "archetypes");
    for (size_t i = 0; i < shown; i++) {
        writer_object_open(&json);
        writer_put_text(&json, "name", most[i]->name);
        writer_put_number(&json, "peers", most[i]->peers.count);
        writer_object_close(&json);
    }
    writer_array_close(&json);
    writer_put_number(&json, "count", api->view.archetypes.count);
    api_json_end(&json);
    api_answer_scratch(api, call->exchange,
                       (struct api_answer){.status = 200,
                                           .is_about_peers = true,
                                           .is_cut = shown < api->view.archetypes.count});
}

static void last_loss_put(struct json_writer *json, const char *key,
                          const struct service_losses *losses)
{
    const struct lost_peer *last = &losses->peers[losses->count - 1];
    char time[TIME_TEXT_ISO_BYTES], cause[HEALTH_TEXT_BYTES];

    writer_put_object(json, key);
    writer_put_string(json, "since", time_text_iso(last->wall_ms * 1000, time));
    writer_put_text(json, "peer_id", statement_peer_id_of(blob_span(last->loss.record)));
    writer_put_string(json, "cause", down_reason_text(last->loss, cause));
    writer_object_close(json);
}

static void service_put(const struct view *view, const struct service_row *row,
                        struct json_writer *json)
{
    writer_object_open(json);
    writer_put_text(json, "name", row->name);
    writer_put_string(json, "status", service_health_status_name(row->status));
    for (enum peer_class each = 0; each < PEER_CLASSES; each++)
        writer_put_number(json, service_health_class_name(each), row->counts[each]);
    writer_put_number(json, "lost", row->losses != NULL ? row->losses->count : 0);
    if (row->losses != NULL)
        last_loss_put(json, "last_loss", row->losses);
    if (row->losses != NULL && service_health_active_count(view, row->name) == 0)
        last_loss_put(json, "outage", row->losses);
    writer_object_close(json);
}

void api_v1_services(struct api *api, const struct api_call *call)
{
    struct service_row rows[SERVICE_ROWS_MAX];
    struct json_writer json;

    if (!api_can_list(api, call->exchange))
        return;
    size_t count = service_health_list(&api->view, rows, SERVICE_ROWS_MAX);
    api_json_begin(api, &json);
    writer_put_array(&json, "services");
    for (size_t i = 0; i < count; i++)
        service_put(&api->view, &rows[i], &json);
    writer_array_close(&json);
    writer_put_number(&json, "count", service_health_total(&api->view));
    api_json_end(&json);
    api_answer_scratch(api, call->exchange,
                       (struct api_answer){.status = 200,
                                           .is_about_peers = true,
                                           .is_cut = count < service_health_total(&api->view)});
}

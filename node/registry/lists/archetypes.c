// SPDX-License-Identifier: Apache-2.0
/* archetypes.c - GET /v1/archetypes: counts of the peers of each archetype */
#include "node/registry/api/api_answer.h"
#include "node/registry/lists/routes.h"

void api_v1_archetypes(struct api *api, const struct api_call *call)
{
    struct archetype_size most[SERVICE_ROWS_MAX];
    size_t shown = visitor_index_largest(&api->view, most, SERVICE_ROWS_MAX);
    size_t count = visitor_index_archetype_count(&api->view);
    struct json_writer json;

    api_json_begin(api, &json);
    writer_put_array(&json, "archetypes");
    for (size_t i = 0; i < shown; i++) {
        writer_object_open(&json);
        writer_put_text(&json, "name", most[i].name);
        writer_put_number(&json, "peers", most[i].peer_count);
        writer_object_close(&json);
    }
    writer_array_close(&json);
    writer_put_number(&json, "count", count);
    api_json_end(&json);
    api_answer_scratch(
        api, call->exchange,
        (struct api_answer){.status = 200, .is_about_peers = true, .is_cut = shown < count});
}

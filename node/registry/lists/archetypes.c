// SPDX-License-Identifier: Apache-2.0
/* archetypes.c - GET /v1/archetypes: how many peers there are of each kind */
#include "node/registry/api/api_answer.h"
#include "node/registry/lists/routes.h"

#define ARCHETYPES_SHOWN 1000

void api_v1_archetypes(struct api *api, const struct api_call *call)
{
    const struct view_archetype *most[ARCHETYPES_SHOWN];
    size_t shown = archetype_order_largest(&api->view.archetypes, most, ARCHETYPES_SHOWN);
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
                       (struct api_answer){.status = 200, .is_about_peers = true});
}

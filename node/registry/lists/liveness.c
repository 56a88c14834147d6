// SPDX-License-Identifier: Apache-2.0
/* liveness.c - answers /health, whose plain response the original service's clients depend on */
#include "node/http/http_query.h"
#include "node/registry/api/api_answer.h"
#include "node/registry/lists/ice.h"
#include "node/registry/lists/routes.h"

/* A public site's HAProxy learns the health of its host's relays with `relay=HOST`. */
static bool names_failing_relay(struct api *api, struct span query)
{
    struct http_query reader;
    struct http_parameter parameter;

    http_query_begin(&reader, query, api->query.text);
    while (http_query_next(&reader, &parameter) == QUERY_PARAMETER)
        if (span_equal(parameter.name, span_of_text("relay")))
            return ice_relay_is_failing(api, parameter.value);
    return false;
}

void api_legacy_health(struct api *api, const struct api_call *call)
{
    struct json_writer json;

    if (names_failing_relay(api, call->request->query)) {
        api_error(api, call->exchange, 503, "this relay is unhealthy; see `aurora problems`");
        return;
    }

    api_json_begin(api, &json);
    writer_put_string(&json, "status", "healthy");
    api_json_end(&json);
    api_answer_scratch(api, call->exchange, (struct api_answer){.status = 200});
}

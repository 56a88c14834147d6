// SPDX-License-Identifier: Apache-2.0
/* api_v1_groups.c - /v1/groups/{name}: lets programs use groups over plain HTTP
 *
 * GET streams the group's messages as server-sent events, and POST publishes a message. Messages
 * have the same fields as over /v1/connect. */
#include "addons/messaging/node/groups/group_subscription.h"
#include "addons/messaging/node/groups/local_groups.h"
#include "addons/messaging/node/groups/routes.h"
#include "base/text.h"
#include "node/registry/api/json_body.h"

static bool name_is_fine(struct api *api, const struct api_call *call)
{
    if (text_is_clean(call->id, 1, GROUP_TEXT_MAX_BYTES))
        return true;
    api_error(api, call->exchange, 400, "the group name must be at most 128 bytes long");
    return false;
}

void api_v1_listen(struct api *api, const struct api_call *call)
{
    struct api_answer answer = {.status = 200, .is_stream = true};
    struct http_exchange *exchange = call->exchange;

    if (!name_is_fine(api, call) || !api_may_stream(api, exchange))
        return;
    /* GET opens a stream, which lasts until the connection closes. Its headers say so, and HEAD
     * must return the same headers. */
    exchange->is_last = true;
    if (!exchange->is_head_only)
        group_subscription_open(api, call);
    api_answer(api, exchange, &answer);
}

void api_v1_publish(struct api *api, const struct api_call *call)
{
    struct buffer text;
    struct span data;

    if (!name_is_fine(api, call) ||
        !caller_rate_ok(api, call->exchange, &call->caller, RATE_MESSAGES) ||
        !api_json_body(api, call, &text, &data))
        return;
    group_publish(api, call->exchange, call->id, 0, span_of("", 0), data);
    buffer_free(&text);
}

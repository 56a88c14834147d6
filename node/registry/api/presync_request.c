// SPDX-License-Identifier: Apache-2.0
/* presync_request.c - requests that arrive before the node's first sync, and wait for it */
#include "node/registry/api/presync_request.h"

#include <assert.h>
#include <string.h>

#include "base/mem.h"
#include "node/registry/api/api_answer.h"
#include "node/registry/api/api_command.h"
#include "node/registry/api/overload.h"
#include "node/system/clock.h"

/* A copy of a request, including everything it points to. */
struct presync_request {
    void (*answer)(struct api *, const struct api_call *);
    struct api_call call;
    struct http_request request;
    struct claims claims;
    size_t len;
    uint8_t bytes[];
};

static size_t presync_request_text_bytes(const struct api_call *call)
{
    const struct http_request *request = call->request;
    size_t len =
        call->id.len + request->path.len + request->query.len + request->body.len + call->path.len;

    for (size_t i = 0; i < HEADERS; i++)
        len += request->headers[i].len;
    return len;
}

/* Copies text into `bytes` and points the span to the copy. Does nothing if the text is NULL. */
static void presync_request_copy(struct presync_request *presync, struct span *text)
{
    if (text->data == NULL)
        return;
    memcpy(presync->bytes + presync->len, text->data, text->len);
    text->data = presync->bytes + presync->len;
    presync->len += text->len;
}

static struct presync_request *copy_of(const struct api_call *call)
{
    struct presync_request *presync = mem_alloc(sizeof *presync + presync_request_text_bytes(call));
    struct http_request *request = &presync->request;

    presync->call = *call;
    presync->call.request = request;
    *request = *call->request;
    presync_request_copy(presync, &presync->call.id);
    presync_request_copy(presync, &presync->call.path);
    presync_request_copy(presync, &request->path);
    presync_request_copy(presync, &request->query);
    presync_request_copy(presync, &request->body);
    for (size_t i = 0; i < HEADERS; i++)
        presync_request_copy(presync, &request->headers[i]);
    if (call->caller.claims != NULL) {
        presync->claims = *call->caller.claims;
        presync->call.caller.claims = &presync->claims;
    }
    return presync;
}

bool presync_request_wait(struct api *api, const struct api_call *call,
                          void (*answer)(struct api *, const struct api_call *))
{
    if (api->view.status.synced)
        return false;
    if (!overload_admit(api, call->exchange, WORK_OTHER))
        return true;
    struct presync_request *presync = copy_of(call);
    presync->answer = answer;
    if (!waiting_add_presync(&api->waiting, call->exchange, presync, api->http.now_ms)) {
        presync_request_free(presync);
        (void)api_is_ready(api, call->exchange);
    }
    return true;
}

void presync_request_answer(struct api *api, struct http_exchange *exchange,
                            struct presync_request *presync)
{
    struct caller *caller = &presync->call.caller;

    assert(api->view.status.synced && presync->call.exchange == exchange);
    if (caller->claims != NULL && (caller->claims->ends_s <= api_now_s(api) ||
                                   access_is_void(api->options.access, caller->claims))) {
        caller->claims = NULL;
        caller->fault = "it has expired or was revoked";
    }
    /* All requests that wait here are writes, so this refuses them unless access is open. */
    if (caller->claims != NULL || caller_may(api, exchange, caller, RIGHT_REGISTER))
        presync->answer(api, &presync->call);
    presync_request_free(presync);
}

static void lookup_start(struct api *api, struct presync_request *again, struct span peer_id)
{
    struct gossip_command command = {.kind = GOSSIP_LOOK_UP, .to_home.peer_id = peer_id};

    if (api_command_now(api, again->call.exchange, ROUTE_LOOK_UP, peer_id, &command))
        pending_of(again->call.exchange)->again = again;
    else
        presync_request_free(again);
}

void presync_request_look_up(struct api *api, const struct api_call *call,
                             void (*answer)(struct api *, const struct api_call *))
{
    struct presync_request *again = copy_of(call);

    again->answer = answer;
    lookup_start(api, again, call->id);
}

void presync_request_catch_up(struct api *api, const struct api_call *call,
                              void (*answer)(struct api *, const struct api_call *))
{
    struct presync_request *again = copy_of(call);

    again->answer = answer;
    again->call.catch_up_ms = clock_mono_ms();
    lookup_start(api, again, span_of("", 0));
}

bool presync_request_on_lookup(struct api *api, struct http_exchange *exchange,
                               enum gossip_result result)
{
    struct presync_request *again = pending_of(exchange)->again;
    bool is_catch_up = pending_of(exchange)->peer_id_bytes == 0;
    bool knows =
        result == RESULT_OK || result == (is_catch_up ? RESULT_UNREACHABLE : RESULT_UNKNOWN_PEER);

    again->call.has_witness = is_catch_up && result == RESULT_OK;
    if (knows)
        presync_request_answer(api, exchange, again);
    else
        presync_request_free(again);
    return knows;
}

size_t presync_request_bytes(const struct presync_request *presync)
{
    return sizeof *presync + presync->len;
}

void presync_request_free(struct presync_request *presync)
{
    mem_free(presync);
}

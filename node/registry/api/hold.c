// SPDX-License-Identifier: Apache-2.0
/* hold.c - ties everything that outlives its request to the access token of that request */
#include "node/registry/api/hold.h"

#include <stdio.h>

#include "base/mem.h"
#include "node/registry/access/token_expiry.h"
#include "node/registry/api/api.h"

static void note_due_time(struct api *api, const struct claims *claims)
{
    uint64_t near_s = token_expiry_near_s(claims);

    if (near_s < api->holds_due_s)
        api->holds_due_s = near_s;
}

static void hold_link(struct api *api, struct hold *hold, void (*end)(struct hold *))
{
    hold->api = api;
    hold->end = end;
    LIST_INSERT_HEAD(&api->holds, hold, next);
}

void hold_begin(struct api *api, struct hold *hold, const struct caller *caller,
                void (*end)(struct hold *))
{
    if (caller_token_id(api, caller)[0] == '\0')
        return;
    hold->claims = mem_alloc(sizeof *hold->claims);
    *hold->claims = *caller->claims;
    note_due_time(api, hold->claims);
    hold_link(api, hold, end);
}

bool hold_until_revoked(struct api *api, struct hold *hold, const char *token_id,
                        void (*end)(struct hold *))
{
    if (token_id[0] == '\0')
        return true;
    if (access_is_revoked(api->options.access, token_id))
        return false;
    snprintf(hold->token_id, sizeof hold->token_id, "%s", token_id);
    hold_link(api, hold, end);
    return true;
}

void hold_end(struct hold *hold)
{
    if (hold->end == NULL)
        return;
    LIST_REMOVE(hold, next);
    mem_free(hold->claims);
    *hold = (struct hold){0};
}

/* --- Requests that have not been answered completely --- */

struct exchange_hold {
    struct hold hold; /* must be first, because pointers to it are cast */
    struct http_exchange *exchange;
};

static void exchange_hold_free(struct http_exchange *exchange)
{
    hold_end(exchange->attachment);
    mem_free(exchange->attachment);
    exchange->attachment = NULL;
    exchange->attachment_free = NULL;
}

static void exchange_end_with_token(struct hold *hold)
{
    struct http_exchange *exchange = ((struct exchange_hold *)(void *)hold)->exchange;
    const struct caller nobody = {.fault = "it has expired or was revoked"};
    struct api *api = hold->api;

    exchange_hold_free(exchange);
    if (pending_of(exchange)->cancel == NULL)
        return; /* the response is complete, and only waits to be sent */
    if (!waiting_has(exchange))
        pending_of(exchange)->cancel(api, exchange);
    else if (pending_of(exchange)->command != NULL)
        waiting_remove(&api->waiting, exchange);
    else
        return; /* the gossip thread has the command, which cannot be taken back */
    pending_end(exchange);
    if (exchange->state == EXCHANGE_IN_PARTS)
        http_answer_finish(exchange, false);
    else
        (void)caller_may(api, exchange, &nobody, RIGHT_SEND);
}

void hold_exchange(struct api *api, struct http_exchange *exchange, const struct caller *caller)
{
    /* A request over a WebSocket needs no hold, because its whole connection has one. */
    if (exchange->attachment != NULL || exchange->is_asked_by_stream ||
        caller_token_id(api, caller)[0] == '\0')
        return;
    struct exchange_hold *held = mem_alloc(sizeof *held);
    held->exchange = exchange;
    hold_begin(api, &held->hold, caller, exchange_end_with_token);
    exchange->attachment = held;
    exchange->attachment_free = exchange_hold_free;
}

/* --- Ending holds --- */

static bool hold_is_over(const struct hold *hold, bool has_access_changed)
{
    struct access *access = hold->api->options.access;

    if (hold->claims == NULL)
        return has_access_changed && access_is_revoked(access, hold->token_id);
    return hold->claims->ends_s <= api_now_s(hold->api) ||
           (has_access_changed && access_is_void(access, hold->claims));
}

/* Collects the holds before it ends any, because ending one can free others: an MCP call owns its
 * job. */
void holds_look(struct api *api)
{
    uint64_t moment = access_version(api->options.access);
    bool has_changed = moment != api->holds_moment;
    struct holds over = LIST_HEAD_INITIALIZER(over);
    struct hold *hold, *next, *last = NULL;

    if (!has_changed && api_now_s(api) < api->holds_due_s)
        return;
    api->holds_moment = moment;
    api->holds_due_s = UINT64_MAX;
    for (hold = LIST_FIRST(&api->holds); hold != NULL; hold = next) {
        next = LIST_NEXT(hold, next);
        if (hold->claims != NULL) {
            note_due_time(api, hold->claims);
            token_expiry_note(hold->claims,
                              hold->keeps_service ? TOKEN_OF_SERVICE : TOKEN_OF_CONNECTION,
                              api_now_s(api));
        }
        if (!hold_is_over(hold, has_changed))
            continue;
        LIST_REMOVE(hold, next);
        if (last == NULL)
            LIST_INSERT_HEAD(&over, hold, next);
        else
            LIST_INSERT_AFTER(last, hold, next);
        last = hold;
    }
    while ((hold = LIST_FIRST(&over)) != NULL) {
        LIST_REMOVE(hold, next);
        LIST_INSERT_HEAD(&api->holds, hold, next); /* a stream stays until it has been closed */
        hold->end(hold);
    }
}

void holds_catch_up(struct api *api)
{
    if (access_version(api->options.access) != api->holds_moment)
        holds_look(api);
}

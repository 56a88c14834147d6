// SPDX-License-Identifier: Apache-2.0
/* signal_access.c - who may use the signalling routes, and the limits of visitors */
#include "addons/signalling/node/signal_access.h"

#include "node/registry/api/visitor.h"

/* --- Opening a connection --- */

static bool has_permission(const struct caller *caller)
{
    return caller->claims != NULL && claims_can(caller->claims, "signalling");
}

bool signal_access_check_visitor(struct api *api, const struct api_call *call)
{
    return visitor_check_unused(api, call->exchange, &call->caller, !has_permission(&call->caller),
                                "access token",
                                "use this route without the `signalling` permission");
}

bool signal_access_admit(struct api *api, const struct api_call *call,
                         const struct signal_protocol *protocol)
{
    struct gossip_registration any = {
        .peer = {.archetypes = {span_of_text(protocol->name)}, .archetype_count = 1}};
    struct http_exchange *exchange = call->exchange;

    if (!signal_access_check_visitor(api, call) || !client_conn_may_open(api, call) ||
        !api_is_ready(api, exchange))
        return false;
    if (!has_permission(&call->caller))
        return caller_may_register(api, exchange, &call->caller, &any);
    /* Clients reconnect at once after a close, but wait after a refused handshake. */
    return caller_rate_ok(api, exchange, &call->caller, RATE_REGISTRATIONS) &&
           (!protocol->has_rooms || visitor_check_limit(api, exchange, &call->caller,
                                                        http_exchange_client(exchange)->group_count,
                                                        "group subscriptions"));
}

/* --- Topics and torrents --- */

static size_t *subscription_count(const struct signal_client *client)
{
    return &http_stream_client(&client->conn.websocket.stream)->group_count;
}

bool signal_access_may_subscribe(const struct signal_client *client)
{
    return !client->is_visitor ||
           *subscription_count(client) < client->conn.api->options.visitor_limit;
}

void signal_access_subscribe(struct signal_client *client)
{
    if (!client->is_visitor)
        return;
    (*subscription_count(client))++;
    /* One short message can name hundreds of topics, and other nodes are notified of each. */
    visitor_add_debt(client->conn.api, &client->conn.caller, 0, 1, 1);
}

void signal_access_unsubscribe(struct signal_client *client)
{
    if (client->is_visitor)
        (*subscription_count(client))--;
}

/* --- Messages --- */

void signal_access_charge(struct signal_client *client, size_t bytes)
{
    client->is_throttled = client->is_visitor;
    client->unpaid_bytes = bytes;
    signal_access_retry(client);
}

void signal_access_retry(struct signal_client *client)
{
    struct api *api = client->conn.api;

    if (!client->is_throttled)
        return;
    client->is_throttled = !visitor_try_charge(api, &client->conn.caller, client->unpaid_bytes);
    if (!client->is_throttled)
        return;
    /* The client's pong is behind its waiting messages, so it cannot arrive in time. */
    websocket_lives(&client->conn.websocket);
    signal_client_wake_at(client, api->http.now_ms + 1);
}

void signal_access_charge_room(struct signal_client *client, size_t bytes, uint64_t recipient_count)
{
    if (client->is_visitor && recipient_count > SIGNAL_ROOM_COPIES)
        visitor_add_debt(client->conn.api, &client->conn.caller, bytes,
                         recipient_count - SIGNAL_ROOM_COPIES, SIGNAL_ROOM_COPIES);
}

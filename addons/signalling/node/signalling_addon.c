// SPDX-License-Identifier: Apache-2.0
/* signalling_addon.c - the routes and hooks of the signalling servers */
#include "addons/messaging/node/addons.h"
#include "addons/signalling/node/routes.h"
#include "addons/signalling/node/signal_client.h"

static const struct route routes[] = {
    ROUTE(CAN_GET | ON_FIRST, "/peerjs", api_peerjs, .listed_before = "/v1/members"),
    ROUTE(CAN_GET, "/peerjs/id", api_peerjs_id),
    ROUTE(CAN_GET | NEEDS_READ, "/peerjs/peers", api_peerjs_peers),
    ROUTE(CAN_GET | ON_FIRST, "/y-webrtc", api_y_webrtc),
    ROUTE(CAN_GET | ON_FIRST, "/tracker", api_tracker),
    {0},
};

const struct addon signalling_addon = {
    .name = "signalling",
    .flag = 16,
    .needs = {&groups_addon},
    .routes = routes,
    .init = signal_clients_init,
    .free = signal_clients_free,
    .after_event = signal_clients_on_event,
};

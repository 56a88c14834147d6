// SPDX-License-Identifier: Apache-2.0
/* signalling_addon.c - the routes and hooks of the signalling servers */
#include "addons/messaging/node/addons.h"
#include "addons/signalling/node/routes.h"
#include "addons/signalling/node/signal_client.h"

/* PeerJS requests PATH/peerjs?key=..., PATH/KEY/id?ts=... and PATH/KEY/peers?ts=..., where the
 * application chooses PATH and KEY. */
static const struct route routes[] = {
    ROUTE(CAN_GET | ON_FIRST | FOR_VISITORS, "/peerjs", api_peerjs, .listed_before = "/v1/members",
          .any_prefix = {"/peerjs", "key="}),
    ROUTE(CAN_GET | FOR_VISITORS, "/peerjs/id", api_peerjs_id, .any_prefix = {"/id", "ts="}),
    ROUTE(CAN_GET | NEEDS_READ, "/peerjs/peers", api_peerjs_peers, .any_prefix = {"/peers", "ts="}),
    ROUTE(CAN_GET | ON_FIRST | FOR_VISITORS, "/y-webrtc", api_y_webrtc),
    ROUTE(CAN_GET | ON_FIRST | FOR_VISITORS, "/tracker", api_tracker),
    ROUTE(CAN_GET | ON_FIRST | FOR_VISITORS, "/trystero", api_trystero),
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

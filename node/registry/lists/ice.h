// SPDX-License-Identifier: Apache-2.0
/* ice.h - the list of STUN and TURN servers, for HTTP requests and WebSocket messages */
#pragma once

#include "node/registry/api/caller.h"

/* Responds with the list for a caller that has RIGHT_ICE. `client` is its address, or NULL. */
void ice_respond(struct api *, struct http_exchange *, const struct caller *,
                 const struct addr *client);
/* Returns true if a relay whose address is `host` is unhealthy. Maintenance does not count. */
bool ice_relay_is_failing(const struct api *, struct span host);

// SPDX-License-Identifier: Apache-2.0
/* refused_start.h - logs and counts the supervised services that this node refuses to register
 *
 * Such a service is in no list, so nothing else shows it. It is not a loss, because the client may
 * have no permission for the service that it names. */
#pragma once

#include "base/json_object.h"
#include "gossip/base/limits.h"
#include "node/registry/api/api.h"
#include "node/registry/api/route.h"

struct refused_start {
    char service[PEER_ARCHETYPE_MAX_BYTES + 1]; /* empty unless the client supervises a service */
    bool is_retry; /* the client was refused before, and has found no other access token */
};

/* Reads the parameter `refused=SERVICE` of GET /v1/connect, if there is one. Responds with 400 and
 * returns false for any other parameter. */
bool refused_start_read_query(struct refused_start *, struct api *, const struct api_call *);
/* Takes the service's name from a `register` message, which may be invalid. */
void refused_start_read_message(struct refused_start *, const struct json_object *message);
/* Call this with the response to the handshake, or to the `register` message. */
void refused_start_note(const struct refused_start *, const struct http_exchange *,
                        uint64_t now_ms);

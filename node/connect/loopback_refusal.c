// SPDX-License-Identifier: Apache-2.0
/* loopback_refusal.c - refuses registrations at an address that other machines cannot reach */
#include "node/connect/loopback_refusal.h"

#include <stdio.h>

#include "node/registry/api/api_answer.h"
#include "node/registry/peers/default_address.h"

/* A deployment stops the old instance once the new one is registered. */
static bool replacement_check(struct api *api, struct http_exchange *exchange,
                              const struct registration_body *body)
{
    const struct view_peer *better =
        body->registration.peer.is_supervised ? default_address_find_better(api, body) : NULL;
    char text[256 + PEER_ID_MAX_BYTES];

    if (better == NULL)
        return true;
    struct span id = view_peer_id(better);
    snprintf(text, sizeof text,
             "address: other machines reach this service here, but cannot reach a loopback "
             "address; make the server listen on 0.0.0.0, or if the service should become local, "
             "stop %.*s first",
             (int)id.len, (const char *)id.data);
    api_error(api, exchange, 400, text);
    return false;
}

bool loopback_refusal_check(const struct connect *connect, struct http_exchange *exchange,
                            const struct registration_body *body, bool is_first)
{
    struct api *api = connect->conn.api;

    if (connect->asked_terms.refuses_loopback &&
        default_address_is_unreachable(api, &body->registration.peer)) {
        api_error(api, exchange, 400,
                  "address: other machines cannot reach a loopback address; make the server "
                  "listen on 0.0.0.0");
        return false;
    }
    return !is_first || replacement_check(api, exchange, body);
}

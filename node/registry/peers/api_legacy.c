// SPDX-License-Identifier: Apache-2.0
/* api_legacy.c - the original service's /register and /heartbeat. Existing clients depend on the
 * exact responses, so these must not change. */
#include <string.h>

#include "base/json_scan.h"
#include "node/registry/api/api_answer.h"
#include "node/registry/api/confirmation.h"
#include "node/registry/api/presync_request.h"
#include "node/registry/api/token.h"
#include "node/registry/api/visitor.h"
#include "node/registry/peers/lease.h"
#include "node/registry/peers/registration_body.h"
#include "node/registry/peers/routes.h"

/* Some clients of the original service register again instead of sending heartbeats. Behind a
 * proxy that adds a public token, they cannot replace a record that they made without it. */
static void renew_instead(struct api *api, const struct api_call *call, struct span peer_id)
{
    struct command heartbeat = {.kind = COMMAND_HEARTBEAT,
                                .peer_id = peer_id,
                                .permit =
                                    caller_permit(api, &call->caller, WRITE_TOKENLESS_HEARTBEAT)};

    api_command(api, call->exchange, ROUTE_REGISTER,
                &(struct gossip_command){.kind = GOSSIP_TELL_HOME, .to_home = heartbeat});
}

/* Hashes the `lease_token` of a visitor's request, whose body must be valid JSON. Returns false if
 * there is none. Clients of the original service may send any other value under that name. */
static bool own_token_read(const struct api_call *call, uint8_t hash[LEASE_TOKEN_HASH_BYTES])
{
    uint8_t room[TOKEN_MAX_BYTES + 2]; /* the token in quotes */
    struct span token;

    if (!caller_is_public(&call->caller))
        return false;
    struct span value = json_scan_member(call->request->body, "lease_token");
    if (value.len == 0 || value.len > sizeof room || !json_scan_text(value, room, &token) ||
        token.len == 0)
        return false;
    token_hash(token, hash);
    return true;
}

void api_legacy_register(struct api *api, const struct api_call *call)
{
    struct registration_body body;

    if (presync_request_wait(api, call, api_legacy_register))
        return;
    confirmation_read_legacy_query(api, call);
    if (!registration_body_read(&body, call->request->body, api->options.ttl_s,
                                http_request_client(call->request))) {
        api_error(api, call->exchange, body.status, body.error);
    } else if (visitor_repeats_registration(api, &call->caller, &body.registration)) {
        renew_instead(api, call, body.peer_id);
    } else if (caller_may_register(api, call->exchange, &call->caller, &body.registration)) {
        body.registration.has_shown = own_token_read(call, body.registration.shown_hash);
        api_register_prepare(api, call->exchange, &call->caller, &body);
        api_register(api, call->exchange, ROUTE_REGISTER, &body.registration);
    }
    registration_body_free(&body);
}

/* Clients of the original service use one of its stages, and never register again, because its
 * heartbeats also renewed expired peers. All other clients rely on getting 404 instead. */
static bool path_has_stage(struct span path)
{
    static const char *const stages[] = {"/dev/", "/staging/", "/prod/"};

    for (size_t i = 0; i < sizeof stages / sizeof *stages; i++)
        if (memmem(path.data, path.len, stages[i], strlen(stages[i])) != NULL)
            return true;
    return false;
}

void api_legacy_heartbeat(struct api *api, const struct api_call *call)
{
    struct command command = {.kind = COMMAND_HEARTBEAT,
                              .permit =
                                  caller_permit(api, &call->caller, WRITE_TOKENLESS_HEARTBEAT)};
    struct registration_body body = {0};
    uint8_t own[LEASE_TOKEN_HASH_BYTES];

    if (presync_request_wait(api, call, api_legacy_heartbeat))
        return;
    if (heartbeat_body_read(&body, call->request->body)) {
        command.peer_id = body.peer_id;
        command.may_revive = !api->options.never_revives && path_has_stage(call->request->path) &&
                             visitor_may_revive(&call->caller, body.peer_id);
        visitor_claim(api, &call->caller, own_token_read(call, own) ? own : NULL, &command);
        if (visitor_check_heartbeat(api, call->exchange, &call->caller, body.peer_id))
            api_tell_home(api, call->exchange, &command);
    } else {
        api_error(api, call->exchange, body.status, body.error);
    }
    registration_body_free(&body);
}

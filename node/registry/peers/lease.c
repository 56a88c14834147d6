// SPDX-License-Identifier: Apache-2.0
/* lease.c - registers peers on this node */
#include "node/registry/peers/lease.h"

#include <stdio.h>

#include "base/fnv.h"
#include "base/mem.h"
#include "node/registry/api/api_answer.h"
#include "node/registry/api/visitor.h"
#include "node/registry/peers/audit.h"
#include "node/registry/peers/default_address.h"
#include "node/registry/peers/registration_body.h"
#include "node/system/log.h"

#define WARNING_LIMITS 61

/* Limits each text separately, so that one client's mistake rarely hides another's. */
static void warning_log(struct api *api, const struct registration_body *body,
                        enum body_warning warning, const char *text)
{
    static struct log_limit limits[WARNING_LIMITS];
    struct log_limit *limit = &limits[fnv64_add(FNV64_START, span_of_text(text)) % WARNING_LIMITS];
    char peer_id[PEER_ID_MAX_BYTES + 1];
    uint64_t repeated;

    if (!log_limit_pass(limit, api->http.now_ms, &repeated))
        return;
    snprintf(peer_id, sizeof peer_id, "%.*s", (int)body->peer_id.len,
             (const char *)body->peer_id.data);
    if (warning == WARNING_DEFAULT_ADDRESS)
        log_say(LOG_LEVEL_WARNING, "peer.doubtful_address",
                "other machines may be unable to reach a peer that registered without an address",
                log_text("peer", peer_id), log_text("warning", text),
                log_number("repeated", repeated));
    else if (warning == WARNING_CHECK_ADDRESS)
        log_say(LOG_LEVEL_WARNING, "check.other_address",
                "a peer is checked at a different address than the one it registered",
                log_text("peer", peer_id), log_text("warning", text),
                log_number("repeated", repeated));
    else if (warning == WARNING_NEAR_MISS)
        log_say(LOG_LEVEL_WARNING, "peer.unknown_field", "a registration has a misspelled field",
                log_text("peer", peer_id), log_text("warning", text),
                log_number("repeated", repeated));
    else
        log_say(LOG_LEVEL_WARNING, "check.unknown_field", "a health check has an unknown field",
                log_text("peer", peer_id), log_text("warning", text),
                log_number("repeated", repeated));
}

/* Logs who asks for maintenance. Any other client gets a warning if its peer inherits it. */
static void maintenance_prepare(struct http_exchange *exchange, const struct caller *caller,
                                const struct gossip_registration *registration)
{
    struct health health;

    (void)health_of_seen(registration->seen, 0, &health);
    pending_of(exchange)->warns_of_maintenance = !health.report.is_in_maintenance;
    if (health.report.is_in_maintenance)
        audit_change(
            caller, registration->peer.peer_id,
            &(struct health_change){.maintenance = MAINTENANCE_ON, .reason = health.report.reason});
}

void api_register_prepare(struct api *api, struct http_exchange *exchange,
                          const struct caller *caller, struct registration_body *body)
{
    char text[BODY_WARNING_MAX_BYTES], *all = NULL;
    size_t len = 0, size = (size_t)BODY_WARNINGS * BODY_WARNING_MAX_BYTES;

    visitor_protect(api, caller, &body->registration);
    default_address_choose(api, body);
    maintenance_prepare(exchange, caller, &body->registration);
    for (enum body_warning warning = 0; warning < BODY_WARNINGS; warning++) {
        if (warning == WARNING_DEFAULT_ADDRESS ? !default_address_warning(body, text)
                                               : !registration_body_warning(body, warning, text))
            continue;
        if (all == NULL)
            all = mem_alloc(size);
        len += (size_t)snprintf(all + len, size - len, "%s%s", len > 0 ? " " : "", text);
        if (warning < WARNING_WEIGHT)
            warning_log(api, body, warning, text);
    }
    mem_free(exchange->note);
    exchange->note = all;
}

void api_register(struct api *api, struct http_exchange *exchange, enum pending_route route,
                  struct gossip_registration *registration)
{
    api_change_record(api, exchange, route, &(struct record_change){.registration = registration});
}

void api_change_record(struct api *api, struct http_exchange *exchange, enum pending_route route,
                       struct record_change *change)
{
    struct gossip_registration *registration = change->registration;

    if (!peer_record_change(api, change)) {
        api_error(
            api, exchange, 400,
            "check: the node cannot tell whether the request came from the peer's host or from "
            "a proxy; start it with --trust-proxy none, or list your proxies in that option");
        return;
    }
    default_address_place(api, registration);
    if (registration->client == 0)
        registration->client = http_client_number(&http_exchange_client(exchange)->key);
    api_command(api, exchange, route,
                &(struct gossip_command){.kind = GOSSIP_REGISTER, .registration = registration});
}

// SPDX-License-Identifier: Apache-2.0
/* api_command.c - sends commands to the gossip thread, and answers requests with its replies */
#include "node/registry/api/api_command.h"

#include <assert.h>
#include <stdio.h>
#include <string.h>

#include "base/mem.h"
#include "node/cluster/view/peer_json.h"
#include "node/registry/api/api_answer.h"
#include "node/registry/api/confirmation.h"
#include "node/registry/api/overload.h"
#include "node/registry/api/presync_request.h"
#include "node/registry/api/unsaved.h"
#include "node/registry/api/visitor.h"
#include "node/system/symptoms.h"

#define TEXT_MAX_BYTES 160
/* After the first sync, this many of the requests waiting for it are answered per step, which takes
 * about 1 ms. */
#define PRESYNC_AT_ONCE 64

/* --- Commands --- */

static void answer_busy(struct api *api, struct http_exchange *exchange)
{
    symptoms_note_refusal(SHARED_LIMIT_REQUESTS);
    api_error(api, exchange, 503, "this node is overloaded or stopping; try again");
}

/* Answers with 503 if a request has waited too long for the first sync. We cannot process it yet,
 * because the core would reject every command. */
static void refuse_late(struct api *api)
{
    struct http_exchange *exchange;

    while ((exchange = waiting_late(&api->waiting, api->http.now_ms)) != NULL)
        (void)api_is_ready(api, exchange);
}

static void send_next(struct api *api, struct http_exchange *exchange)
{
    if (bridge_send_command(api->options.bridge, waiting_command(&api->waiting, exchange)))
        return;
    waiting_remove(&api->waiting, exchange);
    answer_busy(api, exchange);
}

bool api_send_commands(struct api *api)
{
    struct waiting *waiting = &api->waiting;
    struct http_exchange *exchange;
    size_t taken_up = 0;

    if (!api->view.status.synced) {
        refuse_late(api);
        return true; /* the queued commands are sent after the first sync */
    }
    if (waiting->is_sending)
        return false; /* an outer call of this function is already sending commands */
    waiting->is_sending = true;
    while (taken_up < PRESYNC_AT_ONCE &&
           (exchange = waiting_next(waiting, api->options.bridge, api->http.now_ms)) != NULL) {
        struct presync_request *presync = waiting_take_presync(waiting, exchange);

        if (presync == NULL) {
            send_next(api, exchange);
        } else {
            presync_request_answer(api, exchange, presync);
            taken_up++;
        }
    }
    waiting->is_sending = false;
    return fair_queue_is_empty(&waiting->unsent);
}

void api_token_give(struct http_exchange *exchange, struct span shown,
                    struct gossip_registration *registration)
{
    char *token = pending_of(exchange)->token;

    if (shown.len > 0) {
        memcpy(token, shown.data, shown.len);
        token[shown.len] = '\0';
        registration->has_shown = true;
        token_hash(shown, registration->shown_hash);
    } else {
        token_new(token);
    }
    registration->has_token = true;
    token_hash(span_of_text(token), registration->token_hash);
}

/* Returns the ID of the peer that the command is about, for the response. */
static struct span command_subject(const struct gossip_command *command)
{
    switch (command->kind) {
    case GOSSIP_REGISTER: return command->registration->peer.peer_id;
    case GOSSIP_LOOK_UP:
    case GOSSIP_TELL_HOME: return command->to_home.peer_id;
    case GOSSIP_CONFIRM: return command->peer_id;
    default: break;
    }
    return span_of("", 0);
}

static bool route_is_write(enum pending_route route)
{
    return route == ROUTE_REGISTER || route == ROUTE_V1_REGISTER || route == ROUTE_V1_DELETE ||
           route == ROUTE_V1_REPORT;
}

/* Copies the command and makes the exchange wait for its reply. If too many requests are waiting,
 * answers with 503 and returns NULL. */
static struct gossip_command *command_begin(struct api *api, struct http_exchange *exchange,
                                            enum pending_route route, struct span name,
                                            const struct gossip_command *command)
{
    struct pending *pending = pending_of(exchange);

    (void)pending_name(exchange, route, name);
    pending->is_renewal = route == ROUTE_HEARTBEAT && view_is_home_of(&api->view, name);
    if (!overload_admit(api, exchange, pending->is_renewal ? WORK_RENEWAL : WORK_OTHER))
        return NULL;
    if (!waiting_has_room(&api->waiting, command) ||
        !waiting_add(&api->waiting, exchange, api->http.now_ms)) {
        answer_busy(api, exchange);
        return NULL;
    }
    struct gossip_command *copy = bridge_command_new(api->options.bridge, command);
    copy->request = pending->number;
    if (route_is_write(route) || route == ROUTE_V1_ORDER)
        confirmation_prepare(api, exchange, copy);
    if (route_is_write(route)) {
        bool is_farewell = command->kind == GOSSIP_TELL_HOME && command->to_home.is_farewell;

        copy->is_abandoned = !is_farewell && http_exchange_is_half_closed(exchange);
    }
    return copy;
}

void api_command_about(struct api *api, struct http_exchange *exchange, enum pending_route route,
                       struct span name, const struct gossip_command *command)
{
    struct gossip_command *copy = command_begin(api, exchange, route, name, command);

    if (copy == NULL)
        return;
    waiting_enqueue(&api->waiting, exchange, copy);
    (void)api_send_commands(api);
}

void api_command(struct api *api, struct http_exchange *exchange, enum pending_route route,
                 const struct gossip_command *command)
{
    api_command_about(api, exchange, route, command_subject(command), command);
}

void api_command_with(struct api *api, struct http_exchange *exchange, pending_responder *respond,
                      struct span name, const struct gossip_command *command)
{
    pending_of(exchange)->respond = respond;
    api_command_about(api, exchange, ROUTE_ADDON, name, command);
}

bool api_command_now(struct api *api, struct http_exchange *exchange, enum pending_route route,
                     struct span name, const struct gossip_command *command)
{
    struct gossip_command *copy = command_begin(api, exchange, route, name, command);

    if (copy == NULL || bridge_send_command(api->options.bridge, copy))
        return copy != NULL;
    waiting_remove(&api->waiting, exchange);
    answer_busy(api, exchange);
    return false;
}

bool api_tell_core(struct api *api, const struct gossip_command *command)
{
    return bridge_send_command(api->options.bridge,
                               bridge_command_new(api->options.bridge, command));
}

void api_tell_home(struct api *api, struct http_exchange *exchange, const struct command *command)
{
    api_command(api, exchange,
                command->kind == COMMAND_HEARTBEAT ? ROUTE_HEARTBEAT
                : command->kind == COMMAND_REPORT  ? ROUTE_V1_REPORT
                                                   : ROUTE_V1_DELETE,
                &(struct gossip_command){.kind = GOSSIP_TELL_HOME, .to_home = *command});
}

/* --- Errors --- */

struct refusal {
    unsigned status;
    unsigned retry_after_s;
    const char *text;
};

/* Errors for each result of a command. Exceeded quotas give 429 (try again later), because the
 * request may succeed after some leases have expired, or on another node. */
static const struct refusal refusals[RESULTS] = {
    [RESULT_NOT_READY] = {503, 1, "this node has not finished its first sync; try again"},
    [RESULT_UNKNOWN_PEER] = {404, 0, "unknown peer"},
    [RESULT_INVALID] = {400, 0, "malformed"},
    [RESULT_TOO_LARGE] = {413, 0,
                          "the registration exceeds 1,000 bytes in total; shorten its metadata, "
                          "archetypes or address (only the first 512 bytes of metadata count)"},
    [RESULT_QUOTA_HOME] = {429, 30,
                           "quota: this node has reached its peer limit; any remaining capacity is "
                           "reserved for addresses with few peers"},
    [RESULT_QUOTA_CLUSTER] = {429, 60,
                              "quota: the cluster has reached its peer limit; any remaining "
                              "capacity is reserved for addresses with few peers."},
    [RESULT_BUSY] = {503, 1, "too many forwarded requests are in progress on this node; try again"},
    [RESULT_WRONG_TOKEN] = {403, 0, "token: does not match this peer's lease token"},
    [RESULT_TOKEN_NEEDED] = {401, 0,
                             "token: this peer has a lease token; send it as "
                             "\"Authorization: Bearer <token>\", or to /v1/connect as "
                             "lease_token"},
    [RESULT_UNSIGNED_KEY] =
        {403, 0,
         "signature: an ed25519: ID requires a peer_version and a valid signature by its key"},
    [RESULT_OLD_VERSION] = {409, 0, "peer_version: must be higher than the current version"},
    [RESULT_UNREACHABLE] =
        {503, 1,
         "this node cannot tell whether the peer exists, because other nodes are "
         "not responding; try again, or use another node"},
    [RESULT_LEAVING] = {503, 1, "this node is leaving the cluster; try another node"},
    [RESULT_LATER_VERSION] =
        {503, 1, "this node's release is too old for this peer's record; try another node"},
    [RESULT_AWAY] =
        {503, 1,
         "the message was not delivered, because the peer is registered but not connected, "
         "or its mailbox (or your share of it) is full"},
    [RESULT_LOST] = {504, 0,
                     "the recipient's home node stopped responding; the message may or may not "
                     "have been delivered"},
    [RESULT_NOT_SAVED] =
        {503, 1,
         "the change is visible, but a crash would lose it, because no node could save it; "
         "check whether the disk of the data directory is full or slow, and then try again"},
    [RESULT_FORBIDDEN] = {403, 0,
                          "access token: no permission to register, renew or remove this peer"},
    [RESULT_STATIC] = {409, 0,
                       "this peer is a static service; remove it from its node's configuration and "
                       "reload the node, or put it in maintenance"},
    [RESULT_ABANDONED] = {503, 1,
                          "this node was frozen, and the client had closed the connection when "
                          "it read the request; try again"},
    [RESULT_QUOTA_LARGE] =
        {429, 60,
         "quota: the peers with more than 512 bytes of metadata have reached the cluster's limit "
         "of 48 MiB, and any remaining capacity is reserved for clients with few peers; shorten "
         "the "
         "metadata, or remove such peers"},
    [RESULT_QUOTA_VISITOR] =
        {429, 30,
         "quota: this address has reached its limit of peers on this node; " VISITOR_LIMIT_ADVICE},
};

/* These results mean something else for a health report. */
static struct refusal report_refusal(const struct api *api, const struct pending *pending,
                                     enum gossip_result result)
{
    if (result == RESULT_TOO_LARGE)
        return (struct refusal){
            503, 0,
            "the peer's record has no room for this report; shorten the reason, "
            "or the peer's address or archetypes, or its metadata to well under 512 bytes"};
    if (result != RESULT_STATIC)
        return refusals[result];
    if (!access_has_keys(api->options.access))
        return (struct refusal){
            403, 0, "this peer is a static service; send the request from the node's own machine"};
    return (struct refusal){pending->has_access_token ? 403 : 401, 0,
                            "access token: this peer is a static service, so the request needs "
                            "the `admin` permission"};
}

const char *api_refusal_of(enum gossip_result result, unsigned *status)
{
    *status = refusals[result].status;
    return refusals[result].text;
}

static struct span peer_id_of(struct http_exchange *exchange)
{
    const struct pending *pending = pending_of(exchange);

    return span_of(pending->peer_id, pending->peer_id_bytes);
}

/* Includes the lease token, because the peer is registered, and the client needs it to retry. */
static void answer_unsaved_registration(struct api *api, struct http_exchange *exchange)
{
    const struct refusal *refusal = &refusals[RESULT_NOT_SAVED];
    struct json_writer json;

    api_json_begin(api, &json);
    writer_put_string(&json, "error", refusal->text);
    writer_put_string(&json, "lease_token", pending_of(exchange)->token);
    api_json_end(&json);
    api_answer_scratch(
        api, exchange,
        (struct api_answer){.status = refusal->status, .retry_after_s = refusal->retry_after_s});
}

static void note_shared_limit(enum gossip_result result)
{
    switch (result) {
    case RESULT_BUSY: symptoms_note_refusal(SHARED_LIMIT_REQUESTS); break;
    case RESULT_QUOTA_HOME: symptoms_note_refusal(SHARED_LIMIT_NODE_PEERS); break;
    case RESULT_QUOTA_CLUSTER: symptoms_note_refusal(SHARED_LIMIT_CLUSTER_PEERS); break;
    case RESULT_QUOTA_LARGE: symptoms_note_refusal(SHARED_LIMIT_METADATA); break;
    default: break;
    }
}

static void answer_refusal(struct api *api, struct http_exchange *exchange,
                           const struct gossip_reply *reply)
{
    enum gossip_result result = reply->result;
    bool is_report = pending_of(exchange)->route == ROUTE_V1_REPORT;
    struct refusal refusal =
        is_report ? report_refusal(api, pending_of(exchange), result) : refusals[result];
    char text[TEXT_MAX_BYTES];
    uint32_t ttl_s;

    assert(refusal.status >= 400);
    note_shared_limit(result);
    if (result == RESULT_NOT_SAVED && pending_of(exchange)->route == ROUTE_V1_REGISTER) {
        answer_unsaved_registration(api, exchange);
        return;
    }
    /* If the client sent no token, the command contained only zeros, so the node that holds the
     * peer's lease has reported a wrong token. Say that the token is missing instead. */
    if (result == RESULT_WRONG_TOKEN && !pending_of(exchange)->has_shown_token)
        refusal = refusals[result = RESULT_TOKEN_NEEDED];
    if ((result == RESULT_TOKEN_NEEDED || result == RESULT_WRONG_TOKEN) &&
        view_is_static_service(&api->view, peer_id_of(exchange)))
        refusal.text = "token: this peer is a static service, which only its node's configuration "
                       "can change; choose another peer_id";
    if ((result == RESULT_TOKEN_NEEDED || result == RESULT_WRONG_TOKEN) &&
        visitor_owns_by_address(api, peer_id_of(exchange), &ttl_s)) {
        snprintf(text, sizeof text,
                 "token: this peer belongs to another address; try again once that address has "
                 "been silent for its TTL of %u seconds, or choose another peer_id",
                 (unsigned)ttl_s);
        refusal.text = text;
    } else if (result == RESULT_QUOTA_CLUSTER && reply->field != NULL) {
        static_assert(DELETIONS_MAX == 2000000, "the error states this limit");
        refusal.text =
            "quota: the cluster has reached its limit of 2,000,000 remembered deletions (see the "
            "metric aurora_deletions); reuse a recent peer ID, or wait until some have run out";
    } else if (reply->field != NULL) {
        snprintf(text, sizeof text, "%.40s: %s", reply->field, refusal.text);
        refusal.text = text;
    } else if (result == RESULT_FORBIDDEN && reply->archetype.len > 0) {
        snprintf(text, sizeof text, "%s of archetype \"%.*s\"", refusal.text,
                 (int)reply->archetype.len, (const char *)reply->archetype.data);
        refusal.text = text;
    }
    struct api_answer answer = {
        .status = refusal.status,
        .retry_after_s = refusal.retry_after_s,
        .headers = refusal.status == 401 ? WANTS_TOKEN
                   : result == RESULT_FORBIDDEN || (is_report && result == RESULT_STATIC)
                       ? WANTS_SCOPE
                       : NULL,
        .is_about_peers = result == RESULT_UNKNOWN_PEER,
    };
    bool names_peer = result == RESULT_UNKNOWN_PEER || result == RESULT_FORBIDDEN;
    api_error_about(api, exchange, answer, refusal.text,
                    names_peer ? peer_id_of(exchange) : span_of("", 0));
}

/* --- Successful replies --- */

static void put_times(struct api *api, struct json_writer *json, const char *timestamp_key,
                      const struct gossip_reply *reply)
{
    uint64_t acted_ms = reply->wall_ms != 0 ? reply->wall_ms : api->http.wall_us / 1000;
    char time[TIME_TEXT_ISO_BYTES];

    if (timestamp_key != NULL)
        writer_put_string(json, timestamp_key, time_text_iso(acted_ms * 1000, time));
    writer_put_string(json, "ttl_expires",
                      time_text_iso((acted_ms + reply->expires_in_ms) * 1000, time));
}

/* Writes the peer that a write has changed. The event with its record always arrives before this
 * reply. If another event has already removed the peer again, writes only its ID. */
static void put_written_peer(struct api *api, struct json_writer *json, struct span peer_id)
{
    struct view_peer *peer = view_peer_find(&api->view, peer_id);

    if (peer != NULL)
        peer_json_put(&api->view, json, peer, api->http.wall_us);
    else
        writer_put_text(json, "peer_id", peer_id);
}

static void put_registered(struct api *api, struct json_writer *json,
                           struct http_exchange *exchange)
{
    put_written_peer(api, json, peer_id_of(exchange));
    writer_put_string(json, "lease_token", pending_of(exchange)->token);
}

static void put_done(struct api *api, struct json_writer *json, struct http_exchange *exchange,
                     const struct gossip_reply *reply)
{
    struct span peer_id = peer_id_of(exchange);

    switch (pending_of(exchange)->route) {
    case ROUTE_REGISTER:
        writer_put_string(json, "message", "Peer registered successfully");
        writer_put_text(json, "peer_id", peer_id);
        put_times(api, json, NULL, reply);
        break;
    case ROUTE_V1_REGISTER:
        put_registered(api, json, exchange);
        put_times(api, json, NULL, reply);
        break;
    case ROUTE_V1_DELETE:
        writer_put_string(json, "message",
                          reply->expires_in_ms == 0 ? "Peer deregistered"
                                                    : "Another connection keeps the peer");
        writer_put_text(json, "peer_id", peer_id);
        break;
    case ROUTE_V1_REPORT: put_written_peer(api, json, peer_id); break;
    case ROUTE_V1_ORDER:
        writer_put_string(json, "message", "The change is being sent to all nodes");
        break;
    default:
        writer_put_string(json, "message", "Heartbeat updated");
        writer_put_text(json, "peer_id", peer_id);
        put_times(api, json, "timestamp", reply);
        break;
    }
}

/* A static service's heartbeat does nothing, but succeeds for as long as the service is listed. */
static struct gossip_reply static_heartbeat_reply(const struct api *api, struct span peer_id)
{
    const struct view_peer *peer = view_peer_find(&api->view, peer_id);
    struct record record;

    if (peer == NULL)
        return (struct gossip_reply){.result = RESULT_UNKNOWN_PEER};
    statement_record_of(peer->record, &record);
    return (struct gossip_reply){.expires_in_ms = record.peer.ttl_s * 1000ull};
}

/* Applies unsaved.h to a deregistration or an order. Returns true if it has dealt with the reply.
 */
static bool removal_follow(struct api *api, struct http_exchange *exchange,
                           const struct gossip_reply *reply)
{
    const struct pending *pending = pending_of(exchange);
    struct span peer_id = peer_id_of(exchange);
    bool is_deletion = pending->route == ROUTE_V1_DELETE;

    if (is_deletion && reply->result == RESULT_UNKNOWN_PEER) {
        mem_free(exchange->note); /* there is no removal to log */
        exchange->note = NULL;
        return unsaved_confirm(api, exchange, ROUTE_V1_DELETE, peer_id);
    }
    if (is_deletion && reply->result == RESULT_OK && pending->is_repetition &&
        !unsaved_has(peer_id)) {
        answer_refusal(api, exchange, &(struct gossip_reply){.result = RESULT_UNKNOWN_PEER});
        return true;
    }
    if (reply->result == RESULT_OK || reply->result == RESULT_NOT_SAVED)
        unsaved_set(peer_id, reply->result != RESULT_OK && pending->must_be_saved);
    return false;
}

void api_reply(struct api *api, struct http_exchange *exchange, const struct gossip_reply *reply)
{
    const struct pending *pending = pending_of(exchange);
    struct gossip_reply ignored;
    struct json_writer json;

    assert(reply->result < RESULTS);
    if (pending->route == ROUTE_LOOK_UP && presync_request_on_lookup(api, exchange, reply->result))
        return;
    if ((pending->route == ROUTE_V1_DELETE || pending->route == ROUTE_V1_ORDER) &&
        removal_follow(api, exchange, reply))
        return;
    if (reply->result == RESULT_STATIC && pending->route == ROUTE_HEARTBEAT) {
        ignored = static_heartbeat_reply(api, peer_id_of(exchange));
        reply = &ignored;
    }
    if (reply->result == RESULT_OK || reply->result == RESULT_NOT_SAVED)
        pending_log_removal(exchange);
    if (!confirmation_accept(exchange, reply)) {
        answer_refusal(api, exchange, reply);
        return;
    }
    if (pending->route == ROUTE_ADDON) {
        pending->respond(api, exchange, peer_id_of(exchange), reply);
        return;
    }
    api_json_begin(api, &json);
    put_done(api, &json, exchange, reply);
    /* The body of the original /register must not change. */
    if (route_is_write(pending->route) &&
        (pending->route != ROUTE_REGISTER || pending->is_websocket)) {
        confirmation_put_fields(api, &json, reply);
        if (exchange->note != NULL) /* set by api_register_prepare or confirmation_accept */
            writer_put_string(&json, "warning", exchange->note);
    }
    api_json_end(&json);
    if (route_is_write(pending->route) || reply->has_revived)
        confirmation_respond(api, exchange, reply);
    else
        api_answer_scratch(api, exchange,
                           (struct api_answer){.status = 200, .is_about_peers = true});
}

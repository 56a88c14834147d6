// SPDX-License-Identifier: Apache-2.0
/* api_v1_losses.c - /v1/losses: reports a failed start, and clears a service's lost peers
 *
 * Neither changes the registry. All nodes get the departures concerned in a control message. */
#include "gossip/lease/permit.h"
#include "node/registry/api/api_answer.h"
#include "node/registry/api/departure_line.h"
#include "node/registry/api/loss_sync.h"
#include "node/registry/api/losses.h"
#include "node/registry/peers/audit.h"
#include "node/registry/peers/default_address.h"
#include "node/registry/peers/registration_body.h"
#include "node/registry/peers/routes.h"
#include "node/system/unlisted.h"

/* A crash loop is broadcast once in this time. */
#define FAILED_START_REPEAT_MS 10000
/* Together, all requests cause one message per interval, after a burst. */
#define BROADCAST_MESSAGE_MS 10
#define BROADCAST_BURST_MS   100000

/* Frees the message. Responds with an error and returns false if it cannot be sent. */
static bool losses_broadcast(struct api *api, struct http_exchange *exchange,
                             struct buffer *message)
{
    static uint64_t busy_until_ms; /* only the first thread runs these routes */
    uint64_t now_ms = api->http.now_ms;
    bool is_sent =
        busy_until_ms <= now_ms + BROADCAST_BURST_MS &&
        control_message_send(api->options.bridge, GOSSIP_NOTE_ALL, 0, buffer_span(message));

    if (is_sent) {
        busy_until_ms = (busy_until_ms > now_ms ? busy_until_ms : now_ms) +
                        BROADCAST_MESSAGE_MS * api->view.member_count;
        /* The next request must see the result, even if the core has yet to return the message. */
        loss_sync_receive(api->departures, &api->view, buffer_span(message), now_ms);
    } else {
        api_error_about(api, exchange, (struct api_answer){.status = 503, .retry_after_s = 10},
                        "this node is reporting too many losses; try again", span_of("", 0));
    }
    buffer_free(message);
    return is_sent;
}

static void losses_respond(struct api *api, struct http_exchange *exchange, const char *key,
                           size_t count)
{
    struct json_writer json;

    api_json_begin(api, &json);
    writer_put_number(&json, key, count);
    api_json_end(&json);
    api_answer_scratch(api, exchange, (struct api_answer){.status = 200});
}

/* Like any new peer, a failed start takes the place of a lost one, so a crash loop counts once. */
static bool failed_start_send(struct api *api, struct http_exchange *exchange,
                              const struct record *record, struct span exit)
{
    struct span service = record->peer.archetypes[0];
    const struct service_losses *losses = service_health_losses(&api->view, service);
    const struct lost_peer *last = losses != NULL ? &losses->peers[losses->count - 1] : NULL;
    struct statement_draft draft = {0};
    char room[NUMBER_HEX_SIZE];
    struct buffer message;

    if (losses_is_listed(&api->view, &record->peer) ||
        (last != NULL && losses_is_failed_start(last->loss) &&
         record->registered_at_ms - last->wall_ms < FAILED_START_REPEAT_MS))
        return true;
    if (!statement_draft_record(&draft, record, 0)) {
        api_error(api, exchange, 413, "the peer's description is too large");
        return false;
    }
    struct departure *failed = departure_new(api->departures, record, PEER_DOWN_DEREGISTERED,
                                             view_node_name(&api->view, record->home, room));
    /* The signature stays empty, so that the record can never be published. */
    failed->loss.record = blob_new(
        span_of(draft.bytes + STATEMENT_PATH_BYTES, STATEMENT_SIGNATURE_BYTES + draft.body_len));
    failed->loss.failure = blob_new(exit);
    failed->wall_ms = record->registered_at_ms;
    failed->lost = 1;
    loss_sync_begin(&message, failed->wall_ms);
    if (losses != NULL) {
        const struct departure *old =
            departures_find_in(api->departures, record->peer.peer_id, service);

        if (old == NULL || (departure_open_losses(old) & losses_bits_of(old, service)) == 0)
            old = losses_predecessor(api->departures, losses, &record->peer);
        departure_encode(&message, old, losses_bits_of(old, service));
    }
    departure_encode(&message, failed, 0);
    departure_free(failed);
    return losses_broadcast(api, exchange, &message);
}

static void failed_start_report(struct api *api, struct http_exchange *exchange,
                                struct registration_body *body, struct span exit)
{
    default_address_choose(api, body);
    struct record record = {.home = api->view.own_tag,
                            .epoch = api->view.status.epoch,
                            .version = 1,
                            .peer = body->registration.peer,
                            .registered_at_ms =
                                view_wall_ms(&api->view, (int64_t)api->http.now_ms)};

    record.peer.metadata = span_of_text("{}");
    record.peer.is_supervised = true;
    if (!loss_is_failure(exit)) {
        api_error(api, exchange, 400, "exit: must say why the start has failed");
    } else if (record.peer.archetype_count == 0 ||
               is_unlisted(record.peer.archetypes, record.peer.archetype_count)) {
        api_error(api, exchange, 400, "archetypes: must name the service");
    } else if (failed_start_send(api, exchange, &record, exit)) {
        const struct service_losses *losses =
            service_health_losses(&api->view, record.peer.archetypes[0]);

        losses_respond(api, exchange, "lost", losses != NULL ? losses->count : 0);
    }
}

void api_v1_report_loss(struct api *api, const struct api_call *call)
{
    uint8_t room[HEALTH_REASON_MAX_BYTES];
    struct registration_body body;
    struct command exit = {0};

    if (!api_is_ready(api, call->exchange))
        return;
    if (!registration_body_read(&body, call->request->body, api->options.ttl_s,
                                http_request_client(call->request)))
        api_error(api, call->exchange, body.status, body.error);
    else if (caller_may_register(api, call->exchange, &call->caller, &body.registration) &&
             health_exit_read(api, call->exchange, call->request->body, &exit, room))
        failed_start_report(api, call->exchange, &body, exit.change.reason);
    registration_body_free(&body);
}

void api_v1_clear_losses(struct api *api, const struct api_call *call)
{
    const struct service_losses *losses = service_health_losses(&api->view, call->id);
    size_t count = losses != NULL ? losses->count : 0;
    struct permit permit = caller_permit(api, &call->caller, WRITE_AS_OWNER);
    struct buffer message;
    struct record record;
    struct span refused;

    if (!api_is_ready(api, call->exchange))
        return;
    loss_sync_begin(&message, view_wall_ms(&api->view, (int64_t)api->http.now_ms));
    for (size_t i = 0; i < count; i++) {
        statement_record_of(losses->peers[i].loss.record, &record);
        /* The second call writes the refusal. It counts towards the rate limit, unlike the first.
         */
        if ((i == 0 || permit_check(&permit, &record, &refused) != RESULT_OK) &&
            !caller_may_register(api, call->exchange, &call->caller,
                                 &(struct gossip_registration){.peer = record.peer})) {
            buffer_free(&message);
            return;
        }
        const struct departure *lost =
            departures_find_in(api->departures, record.peer.peer_id, call->id);
        uint16_t bits = losses_bits_of(lost, call->id);
        /* A service takes its tags along. */
        departure_encode(&message, lost, (bits & 1) != 0 ? UINT16_MAX : bits);
    }
    if (count == 0)
        buffer_free(&message);
    else if (losses_broadcast(api, call->exchange, &message))
        audit_cleared(&call->caller, call->id, count);
    else
        return;
    losses_respond(api, call->exchange, "cleared", count);
}

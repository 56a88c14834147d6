// SPDX-License-Identifier: Apache-2.0
/* api_v1_messages.c - sends and reads messages over plain HTTP, for programs such as curl, cron
 * jobs and hooks */
#include <stdio.h>
#include <string.h>

#include "gossip/base/mem.h"
#include "node/api/api_command.h"
#include "node/api/json_body.h"
#include "node/base/input.h"
#include "node/base/time_text.h"
#include "node/http/http_query.h"
#include "node/messages/delivery.h"
#include "node/messages/routes.h"
#include "node/peers/registration_body.h"

/* --- Writing --- */

struct parameter {
    const char *name;
    struct span value;
};

/* Reads the query parameters into the list, which names all that this route accepts. Missing ones
 * keep their values. Returns false, after answering with 400, if the query is invalid. */
static bool read_parameters(struct api *api, const struct api_call *call, struct parameter *list,
                            size_t count)
{
    struct http_query reader;
    struct http_parameter parameter;
    enum http_query_next next;
    char text[128];

    http_query_begin(&reader, call->request->query, api->query.text);
    while ((next = http_query_next(&reader, &parameter)) == QUERY_PARAMETER) {
        size_t at = 0;

        while (at < count && !span_equal(parameter.name, span_of_text(list[at].name)))
            at++;
        if (at < count) {
            list[at].value = parameter.value;
            continue;
        }
        snprintf(text, sizeof text, "%.*s: unknown query parameter; there is %s%s%s",
                 (int)(parameter.name.len < 64 ? parameter.name.len : 64),
                 (const char *)parameter.name.data, list[0].name, count > 1 ? ", and " : "",
                 count > 1 ? list[1].name : "");
        api_error(api, call->exchange, 400, text);
        return false;
    }
    if (next == QUERY_MALFORMED)
        api_error(api, call->exchange, 400, "query: malformed");
    return next == QUERY_END;
}

static bool read_sender(struct api *api, const struct api_call *call, struct span *from)
{
    struct parameter sender = {"from", span_of_text(NOBODY)};

    if (!read_parameters(api, call, &sender, 1))
        return false;
    *from = sender.value;
    if (span_equal(*from, span_of_text(NOBODY)))
        return true;
    if (peer_id_is_fine(*from))
        return caller_may_be(api, call->exchange, &call->caller, *from,
                             caller_bearer(call->request));
    api_error(api, call->exchange, 400, "from: must be a name that a peer may have");
    return false;
}

void api_v1_write_message(struct api *api, const struct api_call *call)
{
    struct span from, data;
    struct buffer room;

    if (!peer_id_is_fine(call->id)) {
        api_error(api, call->exchange, 400, "the path must contain a peer's id");
    } else if (api_is_ready(api, call->exchange) && api_may_stream(api, call->exchange) &&
               caller_rate_ok(api, call->exchange, &call->caller, RATE_MESSAGES) &&
               read_sender(api, call, &from) && api_json_body(api, call, &room, &data)) {
        message_send(api, call->exchange, &call->caller, from, call->id, data);
        buffer_free(&room);
    }
}

void api_v1_message(struct api *api, const struct api_call *call)
{
    struct json_writer json;

    if (!api_may_stream(api, call->exchange))
        return;
    const struct message *message = message_find(&api->messages->store, call->id);
    if (message == NULL) {
        api_error(api, call->exchange, 404,
                  "unknown message: the node where it was written knows it, for 7 days");
        return;
    }
    api_json_begin(api, &json);
    message_put(&json, message);
    api_json_end(&json);
    api_answer_scratch(api, call->exchange, (struct api_answer){.status = 200});
}

/* --- Reading --- */

struct mailbox_request {
    struct mailbox_reader reader; /* must be first, because on_messages casts it to this struct */
    struct http_exchange *exchange;
    size_t peer_id_len;
    char peer_id[PEER_ID_MAX_BYTES];
};

/* Writes the oldest unread messages, up to a size limit. Returns how many were written. */
static size_t put_mailbox(struct api *api, struct json_writer *json, struct span peer_id)
{
    const struct message *message = NULL;
    char sent[TIME_TEXT_ISO_BYTES];
    size_t bytes = 0, count = 0;

    writer_put_array(json, "messages");
    while (bytes < HTTP_JOB_MAX_BYTES && (message = mailbox_next(api, peer_id, message)) != NULL) {
        count++;
        bytes += letter_size(message->letter);
        writer_object_open(json);
        writer_put_string(json, "message", message->id);
        writer_put_text(json, "from", letter_from(message->letter));
        writer_put_string(json, "sent", time_text_iso(message->written_ms * 1000, sent));
        writer_put_raw(json, "data", letter_text(message->letter));
        writer_object_close(json);
    }
    writer_array_close(json);
    return count;
}

static void on_messages(struct api *api, struct mailbox_reader *reader, enum gossip_result result)
{
    struct mailbox_request *request = (struct mailbox_request *)(void *)reader;
    struct span peer_id = span_of(request->peer_id, request->peer_id_len);
    struct http_exchange *exchange = request->exchange;
    struct api_answer answer = {.status = 200};
    struct json_writer json;

    pending_of(exchange)->what = PENDING_NOTHING;
    if (result != RESULT_OK) {
        api_reply(api, exchange, &(struct gossip_reply){.result = result});
    } else {
        api_json_begin(api, &json);
        size_t count = put_mailbox(api, &json, peer_id);
        api_json_end(&json);
        answer.body = api_scratch_body(api, exchange);
        if (answer.body != NULL) {
            mailbox_read(api, peer_id, count);
            api_answer(api, exchange, &answer);
        }
    }
    mem_free(request);
}

void mailbox_request_gone(struct http_exchange *exchange)
{
    mailbox_leave(&pending_of(exchange)->mailbox->reader);
    mem_free(pending_of(exchange)->mailbox);
}

/* Reads how long to wait for a message, and the ids of those that the client already has. */
static bool read_reading_terms(struct api *api, const struct api_call *call, uint64_t *wait_s,
                               struct span *had)
{
    struct parameter terms[] = {{"wait", span_of_text("0")}, {"had", span_of("", 0)}};

    if (!read_parameters(api, call, terms, 2))
        return false;
    *had = terms[1].value;
    if (input_number(terms[0].value, MAILBOX_WAIT_MAX_S, wait_s))
        return true;
    api_error(api, call->exchange, 400, "wait: must be a whole number of seconds, up to 60");
    return false;
}

/* Registers the peer on this node, so that its messages arrive here. If the peer is already
 * registered, keeps its description. Otherwise registers it as an agent, because that is what an
 * agent's access token allows. Returns false, after answering with an error, if the client may not
 * do this. */
static bool open_mailbox(struct api *api, const struct api_call *call)
{
    const struct view_peer *peer = view_peer_find(&api->view, call->id);
    const struct addr *from = http_request_client(call->request);
    char address[NET_TEXT_BYTES] = "0.0.0.0";
    struct gossip_registration registration = {
        .peer = {.peer_id = call->id,
                 .address = span_of_text(address),
                 .archetypes = {span_of_text(AGENT_ARCHETYPE)},
                 .archetype_count = 1,
                 .metadata = span_of_text("{}"),
                 .ttl_s = MAILBOX_TTL_S},
    };
    struct record record;

    if (from != NULL)
        registration.peer.address = span_of_text(net_host_text(from, address));
    if (peer != NULL) {
        statement_record_of(peer->record, &record);
        registration.peer = record.peer;
    }
    mailbox_keep_token(api, &registration, caller_bearer(call->request));
    if (!caller_may_register(api, call->exchange, &call->caller, &registration))
        return false;
    mailbox_open(api, &registration);
    return true;
}

void api_v1_read_messages(struct api *api, const struct api_call *call)
{
    struct span had;
    uint64_t wait_s;

    if (!peer_id_is_fine(call->id)) {
        api_error(api, call->exchange, 400, "the path must contain a peer's id");
        return;
    }
    if (!caller_may_reach_agents(api, call->exchange, &call->caller) ||
        !api_is_ready(api, call->exchange) || !api_may_stream(api, call->exchange) ||
        !read_reading_terms(api, call, &wait_s, &had) || !open_mailbox(api, call))
        return;
    mailbox_note_had(api, call->id, had);
    struct mailbox_request *request = mem_alloc(sizeof *request);
    request->reader.wake = on_messages;
    request->exchange = call->exchange;
    request->peer_id_len = call->id.len;
    memcpy(request->peer_id, call->id.data, call->id.len);
    pending_of(call->exchange)->what = PENDING_MAILBOX;
    pending_of(call->exchange)->mailbox = request;
    mailbox_wait(api, call->id, &request->reader, api->http.now_ms + wait_s * 1000);
}

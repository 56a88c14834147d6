// SPDX-License-Identifier: Apache-2.0
/* connect_messages.c - messages between peers over GET /v1/connect */
#include <stdio.h>
#include <string.h>

#include "addons/messaging/node/addons.h"
#include "addons/messaging/node/groups/limits.h"
#include "addons/messaging/node/messages/messages.h"
#include "base/mem.h"
#include "gossip/core/letter.h"
#include "node/registry/api/visitor.h"

static const struct span nothing = {NULL, 0};

/* --- Messages to the client --- */

static bool has_mailbox(const struct connect *connect)
{
    return connect != NULL && mailbox_connection(connect->conn.api, connect->heartbeat.peer_id) ==
                                  &connect->conn.websocket.stream;
}

void connect_attach_listener(struct api *api, struct span peer_id)
{
    struct connect *listener = connect_find_listener(api, peer_id);

    if (listener != NULL && !listener->must_go)
        mailbox_attach(api, peer_id, &listener->conn.websocket.stream);
}

/* The latest connection that listens gets the peer's messages, including those that an earlier
 * connection has not confirmed. So detach the mailbox from any other one. */
static void take_mailbox(struct connect *connect)
{
    struct api *api = connect->conn.api;
    struct span peer_id = connect->heartbeat.peer_id;
    struct connect *listener = connect_find_listener(api, peer_id);

    if (mailbox_connection(api, peer_id) != NULL && !has_mailbox(listener))
        mailbox_detach(api, peer_id);
    if (mailbox_is_wanted(api, peer_id))
        connect_attach_listener(api, peer_id);
}

/* Writes a message from another peer into the scratch buffer, as the client gets it. */
static void put_for_client(struct api *api, struct span from, const struct message_head *head,
                           struct span data)
{
    char sent[TIME_TEXT_ISO_BYTES];
    struct json_writer json;

    api_json_begin(api, &json);
    writer_put_string(&json, "type", "message");
    writer_put_text(&json, "from", from);
    if (head->id.len > 0) {
        writer_put_text(&json, "message", head->id);
        writer_put_string(&json, "sent", time_text_iso(head->written_ms * 1000, sent));
    }
    if (head->retry.attempts > 0)
        writer_put_number(&json, "attempts", head->retry.attempts);
    writer_put_raw(&json, "data", data);
    api_json_end(&json);
}

/* Tells the client about a deleted message that it has got, so that it can skip it. */
static struct span say_withdrawn(struct connect *connect)
{
    struct api *api = connect->conn.api;
    char id[TOKEN_TEXT_BYTES];
    struct json_writer json;

    if (!has_mailbox(connect) || !mailbox_next_withdrawn(api, connect->heartbeat.peer_id, id))
        return nothing;
    api_json_begin(api, &json);
    writer_put_string(&json, "type", "withdrawn");
    writer_put_string(&json, "message", id);
    api_json_end(&json);
    return buffer_span(&api->scratch);
}

static struct permit permit_of(const struct connect *connect)
{
    const struct caller caller = client_conn_caller(&connect->conn);

    return caller_permit(connect->conn.api, &caller, WRITE_AS_OWNER);
}

/* Messages that keep ending their consumer come last. A delay alone would not do, because a
 * supervisor may wait even longer before the next start. */
static struct message *mail_choose(const struct connect *connect)
{
    const struct api *api = connect->conn.api;
    struct span peer_id = connect->heartbeat.peer_id;
    struct permit permit = permit_of(connect);
    struct message *best = mailbox_next(api, peer_id, permit, NULL), *other = best;

    while (best != NULL && best->interruptions >= MESSAGE_INTERRUPTIONS_MAX &&
           (other = mailbox_next(api, peer_id, permit, other)) != NULL)
        if (other->interruptions < best->interruptions)
            best = other;
    return best;
}

/* Returns the next message in the peer's mailbox that the client has not been sent yet. */
static struct span say_mail(struct connect *connect)
{
    struct api *api = connect->conn.api;
    struct message *message = has_mailbox(connect) ? mail_choose(connect) : NULL;

    if (message == NULL)
        return nothing;
    const struct message copy = *message;
    struct letter *letter = letter_retain(message->letter);
    /* This comes first, because it may answer the sender, which overwrites the scratch buffer. */
    mailbox_hand_out(api, message, connect->terms.confirms);
    put_for_client(api, letter_from(letter),
                   &(struct message_head){.id = span_of_text(copy.id),
                                          .written_ms = copy.written_ms,
                                          .retry.attempts = copy.attempts},
                   letter_text(letter));
    letter_release(letter);
    return buffer_span(&api->scratch);
}

/* Delivers a message from another peer. If the client is reading too slowly, leaves the message
 * with the gossip core, which offers it again for a while. Checks that the text is valid JSON,
 * because otherwise it would corrupt the JSON object that carries it to the client. */
bool connect_on_letter(struct api *api, const struct gossip_event *event)
{
    const struct letter *letter = event->letter.letter;
    struct connect *connect = connect_find(api, letter_to(letter));
    struct message_head head;
    struct span data;

    if (connect == NULL)
        return false;
    if (!message_head_read(letter_text(letter), &head, &data) ||
        (head.is_from_stranger && connect->terms.is_agent))
        return true;
    /* A message with an id can wait, so it goes only to a client that listens. Other messages go to
     * any client, since they also carry the offers of WebRTC calls. */
    if (head.id.len > 0 && connect->terms.is_deaf &&
        (connect = connect_find_listener(api, letter_to(letter))) == NULL)
        return false;
    if (connect->must_go)
        return true;
    if (head.id.len > 0) {
        mailbox_attach(api, letter_to(letter), &connect->conn.websocket.stream);
        return false;
    }
    if (!client_outbox_has_room(&connect->conn.outbox, letter->text_len) ||
        !checked_text_is_json(&api->checked, data))
        return true;
    bridge_take_letter(event);
    put_for_client(api, letter_from(letter), &head, data);
    client_conn_send_buffer(&connect->conn, &connect->conn.api->scratch);
    return true;
}

/* --- The client's requests --- */

/* Sends a message to another peer. The client's next message is handled without waiting for the
 * receipt. */
static void ask_send(struct connect *connect, struct http_exchange *exchange,
                     const struct json_object *message)
{
    struct api *api = connect->conn.api;
    char to_room[PEER_ID_MAX_BYTES + 2], from_room[PEER_ID_MAX_BYTES + 2];
    char key_room[MESSAGE_KEY_MAX_BYTES * 6 + 2]; /* each byte may be escaped */
    struct caller caller = client_conn_caller(&connect->conn);
    struct span from, to, data, wait, key;

    if (!connect_take_id(connect, exchange, message) ||
        !caller_may(api, exchange, &caller, RIGHT_SEND_SOME) ||
        !caller_rate_ok(api, exchange, &caller, RATE_MESSAGES) ||
        !connect_text(connect, exchange, message, "to", &to, to_room, sizeof to_room) ||
        !connect_value(connect, exchange, message, "wait", &wait) ||
        !connect_text(connect, exchange, message, "key", &key, key_room, sizeof key_room) ||
        !connect_value(connect, exchange, message, "data", &data) ||
        !connect_text(connect, exchange, message, "from", &from, from_room, sizeof from_room) ||
        !visitor_check_unused(api, exchange, &caller, span_equal(wait, span_of_text("true")),
                              "wait", "send queued messages"))
        return;
    /* As over HTTP, an anonymous message needs only the right to send. */
    if (!span_equal(from, span_of_text(NOBODY)) &&
        !connect_read_from(connect, exchange, &caller, message, &from, from_room))
        return;
    if (data.data == NULL)
        api_error(api, exchange, 400, "data: this field is required; it can be any JSON value");
    else if (to.len == 0)
        api_error(api, exchange, 400,
                  "to: this field is required; specify the recipient's peer ID");
    else if (from.len == 0)
        api_error(api, exchange, 409,
                  "the message has no sender; register a peer first, or specify one in `from`");
    else if (key.data != NULL && (key.len == 0 || key.len > MESSAGE_KEY_MAX_BYTES))
        api_error(api, exchange, 400, "key: must be 1 to 128 bytes long");
    else if (connect->conn.request_count > CONNECT_SENT_MAX)
        api_error(api, exchange, 429, "too many messages are awaiting delivery receipts");
    else {
        connect_unblock(connect);
        if (span_equal(wait, span_of_text("true")))
            message_send(api, exchange, &caller, &(struct message_request){from, to, data, key});
        else
            message_send_now(api, exchange, &caller, from, to, data);
    }
}

#define NO_RECIPIENT "register the message's recipient on this connection first"

/* Removes a message from the peer's mailbox, because the client has it. */
static void ask_confirm(struct connect *connect, struct http_exchange *exchange,
                        const struct json_object *message)
{
    char room[TOKEN_TEXT_BYTES + 2];
    struct span id;

    if (!connect_take_id(connect, exchange, message) ||
        !connect_text(connect, exchange, message, "message", &id, room, sizeof room))
        return;
    if (connect->heartbeat.peer_id.len == 0 && connect->asked->id[0] != '\0') {
        api_error(connect->conn.api, exchange, 409, NO_RECIPIENT);
        return;
    }
    if (connect->heartbeat.peer_id.len > 0)
        mailbox_note_had(connect->conn.api, connect->heartbeat.peer_id, permit_of(connect), id);
    api_answer(connect->conn.api, exchange, &(struct api_answer){.status = 204});
}

/* A confirmation without an `id` gets a response only if it fails. */
static bool answered_confirm(struct connect *connect, struct http_exchange *exchange,
                             unsigned status)
{
    (void)exchange;
    return status >= 400 || connect->asked->id[0] != '\0';
}

static void ask_reject(struct connect *connect, struct http_exchange *exchange,
                       const struct json_object *message)
{
    struct api *api = connect->conn.api;
    char room[TOKEN_TEXT_BYTES + 2];
    struct span id, delay;
    uint32_t delay_ms;

    if (!connect_take_id(connect, exchange, message) ||
        !connect_text(connect, exchange, message, "message", &id, room, sizeof room) ||
        !connect_value(connect, exchange, message, "delay", &delay) ||
        !mailbox_read_delay(api, exchange, delay, &delay_ms))
        return;
    if (id.len == 0) {
        api_error(api, exchange, 400, "message: this field is required; specify the message's ID");
    } else if (connect->heartbeat.peer_id.len == 0) {
        api_error(api, exchange, 409, NO_RECIPIENT);
    } else {
        mailbox_reject(api, connect->heartbeat.peer_id, permit_of(connect), id, delay_ms);
        api_answer(api, exchange, &(struct api_answer){.status = 204});
    }
}

/* --- Hooks --- */

static const struct connect_type types[] = {
    {"send", ask_send, "sent", NULL, CONNECT_LARGE | CONNECT_FOR_VISITORS},
    {"confirm", ask_confirm, "confirmed", answered_confirm,
     CONNECT_TO_THE_END | CONNECT_FOR_VISITORS},
    {"reject", ask_reject, "rejected", NULL, CONNECT_TO_THE_END | CONNECT_FOR_VISITORS},
    {0},
};

static void connect_messages_on_change(struct connect *connect, enum connect_change change)
{
    if (change == CONNECT_PEER_TAKEN)
        take_mailbox(connect);
    else if ((change == CONNECT_PEER_ENDING || change == CONNECT_MUST_GO) && has_mailbox(connect))
        mailbox_detach(connect->conn.api, connect->heartbeat.peer_id);
}

/* Libraries register and listen in one message, so refusing it would also end the registration. */
static void connect_messages_on_register(struct connect *connect, struct http_exchange *exchange,
                                         const struct json_object *message)
{
    static const char warning[] = "messages are disabled on this node (--messages off)";

    if (!addon_is_off(connect->conn.api, &messages_addon) ||
        !span_equal(json_object_member(message, "listens"), span_of_text("true")))
        return;
    size_t len = exchange->note != NULL ? strlen(exchange->note) : 0;
    exchange->note = mem_resize(exchange->note, len + 1 + sizeof warning);
    (void)snprintf(exchange->note + len, 1 + sizeof warning, "%s%s", len > 0 ? " " : "", warning);
}

static struct span connect_messages_speak(struct connect *connect)
{
    struct span text = say_withdrawn(connect);

    return text.data != NULL ? text : say_mail(connect);
}

const struct connect_hooks connect_messages_hooks = {.types = types,
                                                     .on_change = connect_messages_on_change,
                                                     .speak = connect_messages_speak,
                                                     .on_register = connect_messages_on_register};

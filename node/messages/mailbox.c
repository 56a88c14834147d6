// SPDX-License-Identifier: Apache-2.0
/* mailbox.c - keeps a peer's messages until it has read them: by polling this node, or over a
 * connection that confirms each */
#include <string.h>

#include "gossip/base/mem.h"
#include "node/api/api_command.h"
#include "node/base/json_scan.h"
#include "node/http/http_conn.h"
#include "node/http/http_query.h"
#include "node/messages/delivery.h"
#include "node/messages/message_head.h"

/* Types of notes (short messages between nodes) about a message, whose id follows. NOTE_IS_READ
 * reports that the receiver has read the message, and NOTE_WAS_READ asks whether it has. For other
 * types, see connect_home.c and jobs/note.h. */
#define NOTE_IS_READ  252
#define NOTE_WAS_READ 251

/* A response whose messages count as read once it has reached the client. */
struct response {
    struct http_receipt receipt; /* must be first, because on_receipt casts it to this struct */
    struct api *api;
    uint64_t until_ms; /* when other readers stop waiting for it */
    struct span peer_id, ids;
    uint8_t room[];
};

struct mailbox {
    TAILQ_HEAD(, mailbox_reader) readers;
    struct http_stream *connection; /* set by mailbox_attach, or NULL if the peer only polls */
    /* data from the last registration; its strings are stored in `room` */
    struct peer_description peer;
    uint8_t *room;
    bool is_listed;
    const struct response *response; /* holds back other readers until it has arrived, or NULL */
    uint64_t seq; /* sequence number of the record that this registration has created */
    /* Monotonic times of the first and the last read request, and of the last registration. */
    uint64_t opened_ms, asked_ms, registered_ms;
};

/* --- Readers --- */

static void wake_readers(struct api *api, struct mailbox *mailbox, enum gossip_result result)
{
    struct mailbox_reader *reader;

    if (mailbox->connection != NULL)
        http_stream_wake(mailbox->connection);
    while ((reader = TAILQ_FIRST(&mailbox->readers)) != NULL &&
           (mailbox->response == NULL || result != RESULT_OK || api->http.is_stopping)) {
        mailbox_leave(reader);
        reader->wake(api, reader, result);
    }
}

void mailbox_answer_all(struct api *api, struct receiver *receiver)
{
    wake_readers(api, receiver->mailbox, RESULT_OK);
}

void mailbox_leave(struct mailbox_reader *reader)
{
    if (reader->mailbox != NULL)
        TAILQ_REMOVE(&reader->mailbox->readers, reader, next);
    reader->mailbox = NULL;
}

struct message *mailbox_next(const struct api *api, struct span peer_id, const struct message *last)
{
    const struct receiver *receiver = receiver_find(&api->messages->store, peer_id);
    struct message *message = last != NULL       ? TAILQ_NEXT(last, next)
                              : receiver != NULL ? TAILQ_FIRST(&receiver->messages)
                                                 : NULL;

    while (message != NULL && (message->state != MESSAGE_DELIVERED || message->is_taken))
        message = TAILQ_NEXT(message, next);
    return message;
}

/* Waits for messages to the peer. The first request waits for at least MAILBOX_FIRST_MS, because
 * messages that were stored on other nodes take a moment to arrive. */
void mailbox_wait(struct api *api, struct span peer_id, struct mailbox_reader *reader,
                  uint64_t until_ms)
{
    struct mailbox *mailbox = receiver_get(&api->messages->store, peer_id)->mailbox;
    uint64_t first_ms = mailbox->opened_ms + MAILBOX_FIRST_MS;

    reader->mailbox = NULL;
    reader->until_ms = until_ms > first_ms ? until_ms : first_ms;
    if (mailbox->is_listed && mailbox->response == NULL &&
        (mailbox_next(api, peer_id, NULL) != NULL || api->http.now_ms >= reader->until_ms)) {
        reader->wake(api, reader, RESULT_OK);
        return;
    }
    reader->mailbox = mailbox;
    TAILQ_INSERT_TAIL(&mailbox->readers, reader, next);
}

static void send_note(struct api *api, uint64_t node, uint8_t kind, const struct message *message)
{
    uint8_t text[1 + TOKEN_TEXT_BYTES] = {kind};
    size_t len = strlen(message->id);

    memcpy(text + 1, message->id, len);
    if (node != api->options.tag && node != 0)
        (void)api_tell_core(
            api, &(struct gossip_command){.kind = GOSSIP_TELL_HOST,
                                          .note = {.node = node, .text = span_of(text, 1 + len)}});
}

void message_ask_whether_read(struct api *api, uint64_t node, const struct message *message)
{
    send_note(api, node, NOTE_WAS_READ, message);
}

static void message_mark_read(struct api *api, struct message *message)
{
    send_note(api, message->origin, NOTE_IS_READ, message);
    recent_add(api, message);
    message_end(&api->messages->store, message, MESSAGE_READ, api->http.wall_us / 1000);
}

static void on_receipt(struct http_receipt *receipt, bool is_received)
{
    struct response *response = (struct response *)(void *)receipt;
    struct api *api = response->api;
    const struct receiver *receiver = receiver_find(&api->messages->store, response->peer_id);

    if (receiver != NULL && receiver->mailbox != NULL && receiver->mailbox->response == response)
        receiver->mailbox->response = NULL;
    if (is_received)
        mailbox_note_had(api, response->peer_id, response->ids);
    mem_free(response);
}

void mailbox_read_with(struct api *api, struct http_exchange *exchange, struct span peer_id,
                       struct span ids)
{
    const struct receiver *receiver = receiver_find(&api->messages->store, peer_id);

    if (ids.len == 0)
        return;
    struct response *response = mem_alloc(sizeof *response + peer_id.len + ids.len);
    uint8_t *room = response->room;
    response->receipt.done = on_receipt;
    response->api = api;
    response->until_ms = api->http.now_ms + MAILBOX_RESPONSE_MS;
    response->peer_id = peer_id;
    response->ids = ids;
    span_take(&response->peer_id, &room);
    span_take(&response->ids, &room);
    exchange->receipt = &response->receipt;
    if (receiver != NULL && receiver->mailbox != NULL)
        receiver->mailbox->response = response;
}

void mailbox_read_letter(struct api *api, struct span peer_id, const struct letter *letter,
                         bool is_read)
{
    const struct receiver *receiver = receiver_find(&api->messages->store, peer_id);
    struct message *message = receiver != NULL ? TAILQ_FIRST(&receiver->messages) : NULL;

    while (message != NULL && message->letter != letter)
        message = TAILQ_NEXT(message, next);
    if (message == NULL)
        return;
    message->is_taken = false;
    if (message->state != MESSAGE_DELIVERED)
        return; /* the mailbox has been closed meanwhile */
    if (is_read)
        message_mark_read(api, message);
    else
        wake_readers(api, receiver->mailbox, RESULT_OK);
}

void mailbox_note_had(struct api *api, struct span peer_id, struct span ids)
{
    struct message_store *store = &api->messages->store;

    for (size_t count = 0; ids.len > 0 && count < MESSAGES_PER_PEER_MAX; count++) {
        struct span id = take_until(&ids, ',');
        struct message *message = message_find(store, id);

        if (message == NULL && id.len > 0 && id.len < TOKEN_TEXT_BYTES) {
            struct letter *letter = letter_new(span_of("", 0), peer_id, 0);
            message_remember(store, id, letter, api->http.wall_us / 1000, api->http.wall_us / 1000);
            letter_release(letter);
        } else if (message != NULL && message->to != NULL && message->state != MESSAGE_NEW &&
                   span_equal(receiver_name(message->to), peer_id)) {
            message_mark_read(api, message);
        }
    }
}

void messages_on_note(struct api *api, const struct gossip_event *event)
{
    struct span text =
        event->note.letter != NULL ? letter_text(event->note.letter) : span_of("", 0);
    struct message *message;

    if (!api->messages->has_begun || text.len < 2 ||
        (text.data[0] != NOTE_IS_READ && text.data[0] != NOTE_WAS_READ))
        return;
    message = message_find(&api->messages->store, span_of(text.data + 1, text.len - 1));
    if (message != NULL && text.data[0] == NOTE_WAS_READ && message_is_over(message))
        send_note(api, event->note.node, NOTE_IS_READ, message);
    if (message == NULL || text.data[0] == NOTE_WAS_READ || message->state == MESSAGE_READ)
        return;
    message->state = MESSAGE_DELIVERED;
    message_tell_sender(api, message);
    message_end(&api->messages->store, message, MESSAGE_READ, api->http.wall_us / 1000);
}

/* --- Registering the peer --- */

static void mailbox_describe(struct mailbox *mailbox, const struct peer_description *peer)
{
    mem_free(mailbox->room);
    mailbox->room = mem_resize(NULL, peer_description_bytes(peer) + 1);
    mailbox->peer = *peer;
    peer_description_copy(&mailbox->peer, mailbox->room);
}

static struct mailbox *mailbox_of(struct api *api, struct receiver *receiver)
{
    if (receiver->mailbox == NULL) {
        receiver->mailbox = mem_alloc(sizeof *receiver->mailbox);
        TAILQ_INIT(&receiver->mailbox->readers);
        receiver->mailbox->opened_ms = api->http.now_ms;
    }
    return receiver->mailbox;
}

void mailbox_keep_token(const struct api *api, struct gossip_registration *registration,
                        struct span shown)
{
    const struct view_peer *peer = view_peer_find(&api->view, registration->peer.peer_id);
    struct record record;

    if (peer != NULL) {
        statement_record_of(peer->record, &record);
        registration->has_token = record.has_token;
        memcpy(registration->token_hash, record.token_hash, sizeof record.token_hash);
    }
    if (shown.len > 0) {
        registration->has_shown = true;
        token_hash(shown, registration->shown_hash);
    }
}

void mailbox_open(struct api *api, const struct gossip_registration *registration)
{
    struct receiver *receiver = receiver_get(&api->messages->store, registration->peer.peer_id);
    struct mailbox *mailbox = mailbox_of(api, receiver);
    uint64_t now_ms = api->http.now_ms;
    bool is_new =
        mailbox->room == NULL || !peer_description_is_same(&mailbox->peer, &registration->peer);

    mailbox->asked_ms = now_ms;
    if (!is_new &&
        (receiver->registrations > 0 || now_ms < mailbox->registered_ms + MAILBOX_RENEW_MS))
        return;
    mailbox_describe(mailbox, &registration->peer);
    if (api_tell_core(api, &(struct gossip_command){
                               .request = REPLY_TO_REGISTRATION | receiver->number,
                               .kind = GOSSIP_REGISTER,
                               .registration = registration,
                           }))
        receiver->registrations++;
}

/* Marks the messages that the peer has not read as waiting again. They are then sent to the node
 * where it registers next. */
static void mailbox_empty(struct receiver *receiver)
{
    struct message *message;

    TAILQ_FOREACH(message, &receiver->messages, next)
    {
        if (message->state == MESSAGE_DELIVERED)
            message->state = MESSAGE_WAITING;
        if (receiver->mailbox->connection != NULL)
            message->is_taken = false;
    }
    receiver->mailbox->connection = NULL;
}

void mailbox_close(struct api *api, struct receiver *receiver)
{
    struct mailbox *mailbox = receiver->mailbox;

    if (mailbox == NULL)
        return;
    wake_readers(api, mailbox, RESULT_UNKNOWN_PEER);
    mailbox_empty(receiver);
    receiver->mailbox = NULL;
    receiver->gone_ms = api->http.wall_us / 1000;
    receiver->is_changed = true;
    mem_free(mailbox->room);
    mem_free(mailbox);
}

/* Call this when the peer is no longer registered on this node. If it still has open read requests,
 * these continue until they time out. If they ended now, their client would immediately repeat
 * them, and two sessions on different nodes would keep taking the mailbox from each other. */
static void mailbox_unlisted(struct api *api, struct receiver *receiver)
{
    struct mailbox *mailbox = receiver->mailbox;

    if (TAILQ_EMPTY(&mailbox->readers)) {
        mailbox_close(api, receiver);
        return;
    }
    mailbox_empty(receiver);
    mailbox->is_listed = false;
    mem_free(mailbox->room);
    mailbox->room = NULL; /* makes the next read request register the peer again */
}

void mailbox_on_update(struct api *api, struct receiver *receiver, const struct record *record)
{
    struct mailbox *mailbox = receiver->mailbox;
    bool is_here = record != NULL && record->home == api->options.tag;

    if (mailbox == NULL)
        return;
    if (receiver->registrations > 0)
        mailbox->seq = is_here ? record->seq : 0;
    else if (!is_here || (record->seq != mailbox->seq && mailbox->connection == NULL))
        mailbox_unlisted(api, receiver);
}

void mailbox_on_registered(struct api *api, struct receiver *receiver,
                           const struct gossip_reply *reply)
{
    struct mailbox *mailbox = receiver->mailbox;

    receiver->registrations--;
    if (mailbox == NULL)
        return;
    if (reply->result == RESULT_OK) {
        mailbox->is_listed = true;
        mailbox->registered_ms = api->http.now_ms;
        return;
    }
    wake_readers(api, mailbox, reply->result);
    if (!mailbox->is_listed)
        mailbox_close(api, receiver);
}

void mailbox_on_time(struct api *api, struct receiver *receiver)
{
    struct mailbox *mailbox = receiver->mailbox;
    struct mailbox_reader *reader, *next;
    uint64_t now_ms = api->http.now_ms;

    if (mailbox->response != NULL && now_ms >= mailbox->response->until_ms)
        mailbox->response = NULL;
    if (mailbox->is_listed && mailbox_next(api, receiver_name(receiver), NULL) != NULL)
        wake_readers(api, mailbox, RESULT_OK);
    for (reader = TAILQ_FIRST(&mailbox->readers); reader != NULL; reader = next) {
        next = TAILQ_NEXT(reader, next);
        mailbox->asked_ms = now_ms; /* an open request shows that the peer is still there */
        if (now_ms < reader->until_ms || mailbox->response != NULL)
            continue;
        mailbox_leave(reader);
        reader->wake(api, reader, RESULT_OK);
    }
    if (mailbox->connection == NULL && now_ms >= mailbox->asked_ms + MAILBOX_TTL_S * 1000)
        mailbox_close(api, receiver);
}

/* --- Connections that confirm their messages --- */

void mailbox_attach(struct api *api, struct span peer_id, struct http_stream *connection)
{
    struct mailbox *mailbox = mailbox_of(api, receiver_get(&api->messages->store, peer_id));

    mailbox->connection = connection;
    mailbox->is_listed = true;
}

struct http_stream *mailbox_connection(const struct api *api, struct span peer_id)
{
    const struct receiver *receiver =
        api->messages->has_begun ? receiver_find(&api->messages->store, peer_id) : NULL;

    return receiver != NULL && receiver->mailbox != NULL ? receiver->mailbox->connection : NULL;
}

void mailbox_detach(struct api *api, struct span peer_id)
{
    struct receiver *receiver = receiver_find(&api->messages->store, peer_id);

    mailbox_empty(receiver);
    mailbox_unlisted(api, receiver);
    receiver_continue(api, receiver);
}

/* --- Messages that arrive --- */

/* Returns true if the message must reach the disk before it enters its mailbox. A mailbox with a
 * connection does not wait: its client gets the message at once, so the message is only lost if
 * both this node and the client crash before it is saved. */
static bool waits_for_disk(const struct message *message)
{
    return !message->is_saved && message->to->mailbox->connection == NULL;
}

bool mailbox_take_all(struct api *api, struct receiver *receiver)
{
    struct mailbox *mailbox = receiver->mailbox;
    struct message *message;
    bool has_any = false;

    if (mailbox == NULL || !mailbox->is_listed)
        return false;
    /* If a message is currently being sent to the peer's previous node, wait for the result,
     * because the peer may have received the message there. */
    if (receiver->is_sending && receiver->sent != NULL && !receiver->sent->is_here)
        return true;
    TAILQ_FOREACH(message, &receiver->messages, next)
    {
        if (message->state == MESSAGE_DELIVERED || message->offered != NULL)
            continue;
        message_save(&api->messages->store, message);
        if (waits_for_disk(message))
            continue;
        message->state = MESSAGE_DELIVERED;
        message_tell_sender(api, message);
        has_any = true;
    }
    if (has_any)
        wake_readers(api, mailbox, RESULT_OK);
    return true;
}

/* Returns the message that was created for this letter (a message in transit between nodes), or
 * NULL. The gossip core offers a letter repeatedly until it is accepted, but only the first offer
 * creates a message. */
static struct message *message_of_offer(const struct api *api, const struct receiver *receiver,
                                        struct span id, const struct letter *letter)
{
    struct message *message;

    if (id.len > 0)
        return message_find(&api->messages->store, id);
    TAILQ_FOREACH(message, &receiver->messages, next)
    if (message->offered == letter)
        break;
    return message;
}

static struct message *message_arrive(struct api *api, const struct message_head *head,
                                      struct letter *letter, struct span data)
{
    struct letter *copy = letter_with_text(letter_from(letter), letter_to(letter), data);
    uint64_t written_ms = head->written_ms != 0 ? head->written_ms : api->http.wall_us / 1000;

    struct message *message =
        message_add(&api->messages->store, head->id, copy, written_ms, head->origin);
    message->offered = letter_retain(letter);
    message_save(&api->messages->store, message);
    message_note_sender(api, letter);
    return message;
}

/* Stores a letter (a message in transit) from another node in the receiver's mailbox. Accepts the
 * letter only once it has been written to disk. Until then, the gossip core keeps offering it, and
 * the sender is not told that it was delivered. Never accepts a stranger's letter, because any
 * mailbox may be an agent's. */
void messages_on_letter(struct api *api, const struct gossip_event *event)
{
    struct letter *letter = event->letter.letter;
    struct messages *messages = api->messages;
    struct message_head head;
    struct span data;

    if (!messages->has_begun || !message_head_read(letter_text(letter), &head, &data) ||
        head.id.len >= TOKEN_TEXT_BYTES || head.is_from_stranger)
        return;
    struct receiver *receiver = receiver_find(&messages->store, letter_to(letter));
    if (receiver == NULL || receiver->mailbox == NULL)
        return;
    struct message *message = message_of_offer(api, receiver, head.id, letter);
    if (message != NULL && message->to == NULL && !message_is_over(message)) {
        message_drop(&messages->store, message);
        message = NULL;
    }
    if (message != NULL && message->to != NULL && message->to != receiver)
        return; /* a faulty node has used the id of a message to another peer */
    if (message == NULL) {
        if (!checked_text_is_json(&api->checked, data) ||
            !message_has_room(&messages->store, receiver, 0, letter_size(letter)))
            return;
        message = message_arrive(api, &head, letter, data);
    }
    if (message->to != NULL && waits_for_disk(message)) {
        message_save(&messages->store, message);
        return;
    }
    bridge_take_letter(event);
    /* `offered` is NULL if the message was written on this node. The node has then sent it to
     * itself, because the peer has started to poll this node for messages in the meantime. */
    message->is_here = message->offered == NULL && message->to != NULL;
    letter_release(message->offered);
    message->offered = NULL;
    if (message->to != NULL)
        (void)mailbox_take_all(api, receiver);
}

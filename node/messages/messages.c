// SPDX-License-Identifier: Apache-2.0
/* messages.c - delivers messages as soon as their receivers are available */
#include "node/messages/messages.h"

#include <assert.h>
#include <string.h>

#include "crypto/base64.h"
#include "crypto/hash.h"
#include "gossip/base/mem.h"
#include "node/api/api_command.h"
#include "node/base/unlisted.h"
#include "node/disk/store.h"
#include "node/messages/delivery.h"
#include "node/messages/message_head.h"

static uint64_t wall_ms(const struct api *api)
{
    return api->http.wall_us / 1000;
}

/* --- Results for senders --- */

void message_sender_leave(struct message_sender *sender)
{
    if (sender->is_waiting)
        LIST_REMOVE(sender, next);
    sender->is_waiting = false;
}

static void senders_tell(struct api *api, struct message *message,
                         const struct message_result *result)
{
    struct message_sender *sender;

    while ((sender = LIST_FIRST(&message->senders)) != NULL) {
        message_sender_leave(sender);
        sender->done(api, sender, result);
    }
}

void message_tell_sender(struct api *api, struct message *message)
{
    senders_tell(api, message,
                 &(struct message_result){.status = message->state == MESSAGE_WAITING ? 202 : 200,
                                          .message = message});
}

/* Answers the sender with an error, and removes the message, because it can be neither delivered
 * nor stored. */
static void message_refuse(struct api *api, struct message *message,
                           const struct gossip_reply *reply)
{
    struct message_result result = {.refusal = reply};

    result.error = api_refusal_of(reply->result, &result.status);
    senders_tell(api, message, &result);
    message_drop(&api->messages->store, message);
}

/* --- Letters --- */

/* Creates the letter (a message in transit between nodes) that carries `data` to the peer. Leaves
 * out the header if the peer's node is too old to read it. */
static struct letter *letter_with_head(const struct api *api, const struct message_head *head,
                                       struct span data, const struct view_peer *peer)
{
    uint64_t home = peer != NULL ? view_home_of(&api->view, peer)->tag : api->options.tag;
    uint8_t room[MESSAGE_HEAD_MAX_BYTES];
    size_t len = 0;

    if (view_member_reads(view_member_find(&api->view, home), MESSAGE_HEAD_VERSION))
        len = message_head_write(head, room);
    return letter_of_parts(span_of(room, len), data);
}

void message_send_now(struct api *api, struct http_exchange *exchange, const struct caller *caller,
                      struct span from, struct span to, struct span data)
{
    struct letter *text = NULL;

    if (!caller_may_send_to(api, exchange, caller, to))
        return;
    if (caller->is_stranger)
        text = letter_with_head(api, &(struct message_head){.is_from_stranger = true}, data,
                                view_peer_find(&api->view, to));
    struct gossip_command command = {
        .kind = GOSSIP_SEND,
        .letter = {.from = from, .to = to, .text = text != NULL ? letter_text(text) : data}};

    api_command(api, exchange, ROUTE_V1_SEND, &command);
    letter_release(text);
}

static void send_first(struct api *api, struct receiver *receiver, const struct view_peer *peer)
{
    struct message *message = TAILQ_FIRST(&receiver->messages);
    const struct message_head head = {.id = span_of_text(message->id),
                                      .written_ms = message->written_ms,
                                      .origin = message->origin};
    struct letter *text = letter_with_head(api, &head, letter_text(message->letter), peer);
    struct span from = letter_from(message->letter);

    receiver->is_sending =
        api_tell_core(api, &(struct gossip_command){.request = REPLY_TO_LETTER | receiver->number,
                                                    .kind = GOSSIP_SEND,
                                                    .letter = {.from = from,
                                                               .to = receiver_name(receiver),
                                                               .text = letter_text(text)}});
    letter_release(text);
    receiver->sent = message;
    receiver->sent_to = peer != NULL ? view_home_of(&api->view, peer)->tag : 0;
    message->is_here = false;
    if (!receiver->is_sending)
        receiver->retry_ms = api->http.now_ms + MESSAGE_RETRY_MS;
}

/* Saves all new messages until the receiver is back. Their senders are answered once the messages
 * are on disk. New messages are at the end of the queue, so this searches backwards. */
static void messages_wait(struct api *api, const struct receiver *receiver)
{
    struct message *message = TAILQ_LAST(&receiver->messages, message_queue), *first = NULL;

    for (; message != NULL && message->state == MESSAGE_NEW;
         message = TAILQ_PREV(message, message_queue, next))
        first = message;
    for (; first != NULL; first = TAILQ_NEXT(first, next))
        message_save(&api->messages->store, first);
}

/* Returns true if the peer has been registered before, or has older messages waiting. Only messages
 * to such peers are stored. */
static bool is_known(const struct receiver *receiver)
{
    const struct message *first = TAILQ_FIRST(&receiver->messages);

    return receiver->gone_ms != 0 || receiver->mailbox != NULL ||
           (first != NULL && first->state != MESSAGE_NEW);
}

void receiver_continue(struct api *api, struct receiver *receiver)
{
    const struct view_peer *peer = view_peer_find(&api->view, receiver_name(receiver));

    if (receiver->count == 0 || receiver->is_sending || mailbox_take_all(api, receiver))
        return;
    if (peer == NULL && is_known(receiver))
        messages_wait(api, receiver);
    else if (api->http.now_ms >= receiver->retry_ms)
        send_first(api, receiver, peer);
}

/* --- What became of a letter --- */

/* Returns true if the message can still be delivered later. */
static bool may_wait(const struct receiver *receiver, enum gossip_result result)
{
    switch (result) {
    case RESULT_UNKNOWN_PEER: return is_known(receiver);
    case RESULT_INVALID:
    case RESULT_TOO_LARGE: return false;
    default: return true;
    }
}

static void message_delivered(struct api *api, struct message *message)
{
    message->state = MESSAGE_DELIVERED;
    message_tell_sender(api, message);
    message_end(&api->messages->store, message, MESSAGE_DELIVERED, wall_ms(api));
}

static void on_delivered(struct api *api, struct receiver *receiver)
{
    struct message *message = receiver->sent;

    receiver->failures = 0;
    receiver->retry_ms = 0;
    if (message == NULL || (message->is_here && !message->is_heard))
        return; /* the message is in a mailbox on this node, or has already been read there */
    message_delivered(api, message);
}

static void on_not_delivered(struct api *api, struct receiver *receiver,
                             const struct gossip_reply *reply)
{
    struct message *message = receiver->sent;
    unsigned doublings = receiver->failures < 6 ? receiver->failures : 6;
    uint64_t pause_ms = (uint64_t)MESSAGE_RETRY_MS << doublings;

    receiver->failures++;
    receiver->retry_ms =
        api->http.now_ms + (pause_ms < MESSAGE_RETRY_MAX_MS ? pause_ms : MESSAGE_RETRY_MAX_MS);
    if (message != NULL && !may_wait(receiver, reply->result)) {
        message_refuse(api, message, reply);
        receiver->retry_ms = 0;
        return;
    }
    if (message != NULL && reply->result == RESULT_LOST)
        message_ask_whether_read(api, receiver->sent_to, message);
    messages_wait(api, receiver);
}

bool messages_on_reply(struct api *api, const struct gossip_reply *reply)
{
    struct messages *messages = api->messages;
    bool is_registration = (reply->request & REPLY_TO_REGISTRATION) != 0;

    if ((reply->request & (REPLY_TO_LETTER | REPLY_TO_REGISTRATION)) == 0)
        return false;
    struct receiver *receiver =
        receiver_of_number(&messages->store, reply->request & (REPLY_TO_REGISTRATION - 1));
    if (receiver == NULL)
        return true;
    if (is_registration) {
        mailbox_on_registered(api, receiver, reply);
    } else {
        receiver->is_sending = false;
        if (reply->result == RESULT_OK || (receiver->sent != NULL && receiver->sent->is_heard))
            on_delivered(api, receiver);
        else
            on_not_delivered(api, receiver, reply);
    }
    receiver_continue(api, receiver);
    return true;
}

/* --- Saved messages --- */

/* Answers the senders of messages that have reached the disk, or that could not be written. */
void messages_turn(struct api *api)
{
    struct message_store *store = &api->messages->store;
    struct message *message, *next;

    if (!api->messages->has_begun || TAILQ_EMPTY(&store->unsaved))
        return;
    while ((message = message_next_saved(store)) != NULL) {
        if (mailbox_take_all(api, message->to))
            continue;
        if (message->state == MESSAGE_NEW)
            message->state = MESSAGE_WAITING;
        message_tell_sender(api, message);
        receiver_continue(api, message->to);
    }
    for (message = TAILQ_FIRST(&store->unsaved); message != NULL && message_store_is_failing(store);
         message = next) {
        next = TAILQ_NEXT(message, beside);
        if (LIST_EMPTY(&message->senders))
            continue;
        senders_tell(api, message,
                     &(struct message_result){
                         .status = 503,
                         .error = "this node's disk takes no more messages; try another node"});
        message_drop(store, message);
    }
}

/* --- New messages --- */

/* Derives a message's id from its idempotency key, so that all nodes choose the same one. */
static struct span id_of_key(const struct message_request *request, char id[TOKEN_TEXT_BYTES])
{
    const uint8_t lengths[] = {(uint8_t)request->from.len, (uint8_t)request->to.len};
    struct hash_state state;
    struct hash hash;

    if (request->key.len == 0)
        return span_of("", 0);
    hash_begin(&state, "message-id");
    hash_update(&state, lengths, sizeof lengths);
    hash_update(&state, request->from.data, request->from.len);
    hash_update(&state, request->to.data, request->to.len);
    hash_update(&state, request->key.data, request->key.len);
    hash_end(&state, &hash);
    char room[BASE64_SIZE(16)];
    return span_of(memcpy(id, room, base64_encode(BASE64_URL, hash.bytes, 16, room, sizeof room)),
                   TOKEN_TEXT_BYTES - 1);
}

static void sender_wait(struct message_sender *sender, struct message *message)
{
    if (sender == NULL)
        return;
    LIST_INSERT_HEAD(&message->senders, sender, next);
    sender->is_waiting = true;
}

static bool sender_refuse(struct api *api, struct message_sender *sender, unsigned status,
                          const char *error)
{
    if (sender != NULL)
        sender->done(api, sender, &(struct message_result){.status = status, .error = error});
    return false;
}

bool message_submit(struct api *api, struct message_sender *sender, const struct caller *caller,
                    const struct message_request *request)
{
    struct message_store *store = &api->messages->store;
    struct span from = request->from, to = request->to, data = request->data;
    char room[TOKEN_TEXT_BYTES];

    if (request->key.len > MESSAGE_KEY_MAX_BYTES)
        return sender_refuse(api, sender, 400, MESSAGE_KEY_REFUSAL);
    if (to.len > PEER_ID_MAX_BYTES)
        return sender_refuse(api, sender, 400, "to: must be a peer's id, up to 128 bytes");
    /* JSON encoding can make the text longer, and other nodes reject messages above this limit. */
    if (data.len > HTTP_MESSAGE_MAX_BYTES)
        return sender_refuse(api, sender, 413, HTTP_MESSAGE_TOO_LARGE);
    struct span id = id_of_key(request, room);
    struct message *message = id.len > 0 ? message_find(store, id) : NULL;
    if (message != NULL && message->state == MESSAGE_EXPIRED) {
        message_drop(store, message);
    } else if (message != NULL) {
        sender_wait(sender, message);
        if (message->state != MESSAGE_NEW)
            message_tell_sender(api, message);
        return true;
    }
    struct receiver *receiver = receiver_get(store, to);
    const struct message *last = TAILQ_LAST(&receiver->messages, message_queue);
    uint64_t now_ms = wall_ms(api);

    if (!message_has_room(store, receiver, caller->holder, from.len + to.len + data.len))
        return sender_refuse(api, sender, 429,
                             "too many messages wait for this peer, or too many of yours");
    struct letter *letter = letter_with_text(from, to, data);
    /* Even if the clock was set back, this message must not be sorted before earlier ones. */
    message = message_add(store, id, letter,
                          last != NULL && last->written_ms > now_ms ? last->written_ms : now_ms,
                          api->options.tag);
    message_charge(store, message, caller->holder);
    sender_wait(sender, message);
    if (sender != NULL)
        message_note_sender(api, letter);
    const struct message *first = TAILQ_FIRST(&receiver->messages);
    if (first->state != MESSAGE_NEW || first->is_unsaved)
        /* other messages are waiting, so queue this one behind them */
        messages_wait(api, receiver);
    receiver_continue(api, receiver);
    return true;
}

void message_note_sender(struct api *api, const struct letter *letter)
{
    struct span from = letter_from(letter);

    if (!span_equal(from, span_of_text(NOBODY)) && view_peer_find(&api->view, from) == NULL)
        receiver_gone(&api->messages->store, from, wall_ms(api));
}

bool message_is_repeated(struct api *api, const struct message_head *head,
                         const struct letter *letter)
{
    if (head->id.len == 0 || head->id.len >= TOKEN_TEXT_BYTES || !api->messages->has_begun)
        return false;
    struct message *known = message_find(&api->messages->store, head->id);
    if (known != NULL) {
        bool is_repeated = known->is_heard || message_is_over(known);
        known->is_heard = true;
        if (known->to != NULL && !(known->to->is_sending && known->to->sent == known))
            message_delivered(api, known);
        return is_repeated;
    }
    message_remember(&api->messages->store, head->id, letter, head->written_ms, wall_ms(api));
    message_note_sender(api, letter);
    return false;
}

/* --- Events --- */

void messages_on_update(struct api *api, const struct gossip_event *event,
                        const struct record *record)
{
    struct span peer_id = record->peer.peer_id;
    struct messages *messages = api->messages;
    bool is_down = event->kind == GOSSIP_EVENT_PEER_DOWN;

    if (!messages->has_begun)
        return;
    /* Remember a peer's name when it appears, not only when it leaves, because it may leave while
     * this node is down, and messages to unknown names are refused. Skip this in a large registry,
     * where the names would only evict each other. */
    bool is_new =
        event->kind == GOSSIP_EVENT_PEER_UP && view_peer_count(&api->view) <= LIVE_NAMES_MAX;
    if ((is_down || is_new) && !is_unlisted(record->peer.archetypes, record->peer.archetype_count))
        receiver_gone(&messages->store, peer_id, wall_ms(api));
    struct receiver *receiver = receiver_find(&messages->store, peer_id);
    if (receiver == NULL)
        return;
    mailbox_on_update(api, receiver, is_down ? NULL : record);
    if (is_down)
        return;
    receiver->retry_ms = 0;
    receiver->failures = 0;
    receiver_continue(api, receiver);
}

/* Refreshes the last-seen time of remembered peers that are still registered, so that their names
 * do not expire. */
static void renew_names(struct api *api)
{
    struct receiver *receiver;

    TAILQ_FOREACH(receiver, &api->messages->store.receivers, next)
    if (receiver->gone_ms != 0 && receiver->gone_ms + LIVE_NAMES_RENEW_MS < wall_ms(api) &&
        view_peer_find(&api->view, receiver_name(receiver)) != NULL) {
        receiver->gone_ms = wall_ms(api);
        receiver->is_changed = true;
    }
}

void messages_on_time(struct api *api)
{
    struct messages *messages = api->messages;
    struct receiver *receiver, *next;

    if (!messages->has_begun)
        return;
    for (receiver = TAILQ_FIRST(&messages->store.receivers); receiver != NULL; receiver = next) {
        next = TAILQ_NEXT(receiver, next);
        if (receiver->mailbox != NULL)
            mailbox_on_time(api, receiver);
        if (receiver->count > 0)
            receiver_continue(api, receiver);
    }
    if (api->http.now_ms < messages->saved_ms + RECEIVERS_SAVE_MS)
        return;
    messages->saved_ms = api->http.now_ms;
    renew_names(api);
    if (api->http.now_ms > RECENT_KEPT_MS)
        recent_expire(&messages->recent, api->http.now_ms - RECENT_KEPT_MS);
    message_store_sweep(&messages->store, wall_ms(api), api->http.now_ms);
}

/* --- Start and end --- */

void messages_init(struct api *api)
{
    api->messages = mem_alloc(sizeof *api->messages);
    TAILQ_INIT(&api->messages->recent.messages);
}

void messages_begin(struct api *api, struct loop *loop)
{
    struct messages *messages = api->messages;
    const struct store *store = api->options.store;

    message_store_open(&messages->store, &api->view, store == NULL ? -1 : store_directory(store),
                       loop);
    messages->has_begun = true;
}

void messages_stop(struct api *api)
{
    struct receiver *receiver;

    if (!api->messages->has_begun)
        return;
    TAILQ_FOREACH(receiver, &api->messages->store.receivers, next)
    if (receiver->mailbox != NULL)
        mailbox_answer_all(api, receiver);
}

void messages_free(struct api *api)
{
    struct messages *messages = api->messages;
    struct receiver *receiver;

    if (messages->has_begun) {
        TAILQ_FOREACH(receiver, &messages->store.receivers, next)
        mailbox_close(api, receiver);
        message_store_sweep(&messages->store, wall_ms(api), api->http.now_ms);
        message_store_close(&messages->store);
    }
    recent_expire(&messages->recent, UINT64_MAX);
    mem_free(messages);
}

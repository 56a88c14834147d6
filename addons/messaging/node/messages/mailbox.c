// SPDX-License-Identifier: Apache-2.0
/* mailbox.c - keeps a peer's messages until it has read them: by polling this node, or over a
 * connection */
#include "addons/messaging/node/messages/mailbox.h"
#include "addons/messaging/node/messages/recipient.h"

#include <string.h>

#include "base/mem.h"
#include "node/http/http_conn.h"
#include "node/http/http_query.h"
#include "node/registry/api/api_command.h"
#include "node/registry/peers/peer_record.h"

#define SEVERAL_NODES UINT64_MAX /* for reading_node, if fetches have overlapped */

/* A response whose messages count as read once it has reached the client. */
struct response {
    struct http_receipt receipt; /* must be first, because on_receipt casts it to this struct */
    struct api *api;
    uint64_t until_ms; /* when other readers stop waiting for it */
    struct span peer_id, ids;
    uint8_t room[];
};

/* --- Readers --- */

bool mailbox_is_listed(const struct receiver *receiver)
{
    return receiver->mailbox != NULL && receiver->mailbox->is_listed;
}

/* Returns true while the mailbox shows nothing, because it will soon know better what to show. */
static bool mailbox_is_held(const struct receiver *receiver)
{
    const struct mailbox *mailbox = receiver->mailbox;

    return receiver->inquiry != NULL || mailbox->response != NULL || mailbox->fetch_until_ms != 0 ||
           mailbox->borrower != 0 || (mailbox->is_renewing && !mailbox->is_listed);
}

/* Returns this message or the next one that the mailbox shows to a reader with this permit, or
 * NULL.
 */
static struct message *next_shown(const struct receiver *receiver, struct permit permit,
                                  struct message *message)
{
    const struct mailbox *mailbox = receiver->mailbox;
    bool is_borrowed = mailbox != NULL && mailbox->lender != 0 && mailbox->response == NULL;

    if (!is_borrowed && (!mailbox_is_listed(receiver) || mailbox_is_held(receiver)))
        return NULL;
    for (; message != NULL; message = TAILQ_NEXT(message, next)) {
        bool is_available = is_borrowed
                                ? message->state == MESSAGE_LENT
                                : message_state_after(message->state, ON_TAKEN) != message->state;

        if (is_available &&
            recipient_is_covered(permit, receiver_name(receiver), message->archetypes))
            break;
    }
    return message;
}

struct message *mailbox_next(const struct api *api, struct span peer_id, struct permit permit,
                             const struct message *last)
{
    const struct receiver *receiver = receiver_find(&messages_of(api)->store, peer_id);

    if (receiver == NULL)
        return NULL;
    return next_shown(receiver, permit,
                      last != NULL ? TAILQ_NEXT(last, next) : TAILQ_FIRST(&receiver->messages));
}

struct permit mailbox_reader_permit(const struct api *api, const struct mailbox_reader *reader)
{
    const struct caller caller = {.claims = &reader->credentials.claims};

    return reader->is_node ? ANY_READER : caller_permit(api, &caller, WRITE_AS_OWNER);
}

static bool has_any(const struct receiver *receiver, struct permit permit)
{
    return next_shown(receiver, permit, TAILQ_FIRST(&receiver->messages)) != NULL;
}

/* Returns the first waiting reader for which there is a message, or NULL. */
static struct mailbox_reader *reader_find_ready(const struct api *api,
                                                const struct receiver *receiver)
{
    struct mailbox_reader *reader;

    TAILQ_FOREACH(reader, &receiver->mailbox->readers, next)
        if (has_any(receiver, mailbox_reader_permit(api, reader)))
            break;
    return reader;
}

void mailbox_leave(struct mailbox_reader *reader)
{
    if (reader->mailbox != NULL)
        TAILQ_REMOVE(&reader->mailbox->readers, reader, next);
    reader->mailbox = NULL;
}

static bool reader_is_allowed(const struct api *api, const struct mailbox_reader *reader,
                              const struct receiver *receiver)
{
    return reader->is_node ||
           caller_still_reads_as(api, &reader->credentials, receiver_name(receiver));
}

/* Authorises the reader again, because the peer may have got another owner while it was waiting. */
static void reader_wake(struct api *api, const struct receiver *receiver,
                        struct mailbox_reader *reader, enum gossip_result result)
{
    mailbox_leave(reader);
    reader->wake(api, reader,
                 reader_is_allowed(api, reader, receiver) ? result : RESULT_WRONG_TOKEN);
}

static void wake_all(struct api *api, const struct receiver *receiver, enum gossip_result result)
{
    struct mailbox_reader *reader;

    while ((reader = TAILQ_FIRST(&receiver->mailbox->readers)) != NULL)
        reader_wake(api, receiver, reader, result);
}

void mailbox_answer_all(struct api *api, struct receiver *receiver)
{
    wake_all(api, receiver, RESULT_OK);
}

void mailbox_continue(struct api *api, struct receiver *receiver)
{
    struct mailbox *mailbox = receiver->mailbox;
    struct mailbox_reader *reader;

    /* A connection attaches itself when it sees a letter, but an open mailbox needs no letter. */
    if (mailbox->connection == NULL && mailbox->is_listed && has_any(receiver, ANY_READER))
        messages_of(api)->attach_listener(api, receiver_name(receiver));
    if (mailbox->connection != NULL && has_any(receiver, ANY_READER))
        http_stream_wake(mailbox->connection);
    while ((reader = reader_find_ready(api, receiver)) != NULL)
        reader_wake(api, receiver, reader, RESULT_OK);
    fetch_release(api, receiver);
}

void mailbox_wake_due(struct api *api, struct receiver *receiver)
{
    struct mailbox_reader *reader, *next;

    for (reader = TAILQ_FIRST(&receiver->mailbox->readers); reader != NULL; reader = next) {
        next = TAILQ_NEXT(reader, next);
        if ((api->http.now_ms >= reader->until_ms && !mailbox_is_held(receiver)) ||
            !reader_is_allowed(api, reader, receiver))
            reader_wake(api, receiver, reader, RESULT_OK);
    }
}

/* Waits for messages to the peer. The first request waits for at least MAILBOX_FIRST_MS, because
 * messages that were stored on other nodes take a moment to arrive. */
void mailbox_wait(struct api *api, struct span peer_id, struct mailbox_reader *reader,
                  uint64_t until_ms)
{
    const struct receiver *receiver = receiver_get(&messages_of(api)->store, peer_id);
    struct mailbox *mailbox = receiver->mailbox;
    uint64_t first_ms = mailbox->opened_ms + MAILBOX_FIRST_MS;

    if (mailbox->is_remote)
        fetch_refresh(api, receiver);
    reader->mailbox = NULL;
    reader->until_ms = until_ms > first_ms ? until_ms : first_ms;
    if (has_any(receiver, mailbox_reader_permit(api, reader)) ||
        (mailbox->is_listed && !mailbox_is_held(receiver) &&
         api->http.now_ms >= reader->until_ms)) {
        reader_wake(api, receiver, reader, RESULT_OK);
        return;
    }
    reader->mailbox = mailbox;
    TAILQ_INSERT_TAIL(&mailbox->readers, reader, next);
}

/* --- Acknowledgements --- */

static void on_receipt(struct http_receipt *receipt, bool is_received)
{
    struct response *response = (struct response *)(void *)receipt;
    struct api *api = response->api;
    const struct receiver *receiver = receiver_find(&messages_of(api)->store, response->peer_id);

    if (receiver != NULL && receiver->mailbox != NULL && receiver->mailbox->response == response) {
        receiver->mailbox->response = NULL;
        if (!TAILQ_EMPTY(&receiver->mailbox->readers) || receiver->mailbox->connection != NULL)
            messages_due(api, 0);
    }
    if (is_received)
        mailbox_note_had(api, response->peer_id, ANY_READER, response->ids);
    if (receiver != NULL && receiver->mailbox != NULL)
        fetch_release(api, receiver);
    mem_free(response);
}

void mailbox_read_with(struct api *api, struct http_exchange *exchange, struct span peer_id,
                       struct span ids)
{
    const struct receiver *receiver = receiver_find(&messages_of(api)->store, peer_id);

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

void mailbox_put_back(struct api *api, struct span id)
{
    struct message *message = message_find(&messages_of(api)->store, id);

    if (message == NULL)
        return;
    message_apply(&messages_of(api)->store, message, ON_PUT_BACK);
    messages_due(api, 0);
}

void mailbox_note_had(struct api *api, struct span peer_id, struct permit permit, struct span ids)
{
    while (ids.len > 0) {
        struct span id = take_until(&ids, ',');
        struct message *message = message_find(&messages_of(api)->store, id);

        if (message == NULL && id.len > 0 && id.len < TOKEN_TEXT_BYTES) {
            early_acks_add(&messages_of(api)->early_acks, &api->view, peer_id, id);
            report_add_unknown(api, peer_id, id, (struct message_retry){0});
        }
        if (message == NULL || !span_equal(letter_to(message->letter), peer_id) ||
            !recipient_is_covered(permit, peer_id, message->archetypes))
            continue;
        if (message->to != NULL)
            recent_add(api, message);
        message_conclude(api, message, MESSAGE_OUTCOME_READ, 0);
    }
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

/* Call this when the peer is registered on this node. Collects its messages from other nodes. */
static void mailbox_list(struct api *api, struct receiver *receiver)
{
    const struct view_peer *peer = view_peer_find(&api->view, receiver_name(receiver));
    struct mailbox *mailbox = receiver->mailbox;

    mailbox->listed_at_ms = peer != NULL ? view_peer_registered_ms(peer) : 0;
    mailbox->is_remote = false;
    mailbox->fetch_until_ms = 0;
    if (mailbox->is_listed)
        return;
    mailbox->is_listed = receiver->is_unsettled = true;
    inquiry_begin(api, receiver, true);
}

/* Call this for each reader, with its node, or 0 for this one. If the last reader was on another
 * node, its acknowledgements may still be under way, so this one would get the messages again. */
static void reader_follow(struct api *api, struct receiver *receiver, uint64_t node)
{
    struct mailbox *mailbox = receiver->mailbox;

    if (mailbox->is_listed && mailbox->reading_node != 0 && mailbox->reading_node != node)
        inquiry_begin(api, receiver, true);
    mailbox->reading_node = node;
}

void mailbox_lend(struct api *api, struct mailbox *mailbox, uint64_t node)
{
    mailbox->borrower = node;
    mailbox->loan_until_ms = api->http.now_ms + FETCH_LOAN_MS;
    if (mailbox->reading_node != node)
        mailbox->reading_node = mailbox->reading_node == 0 ? node : SEVERAL_NODES;
}

void mailbox_open_at_home(struct api *api, struct span peer_id, uint64_t node, bool is_new_reader)
{
    struct receiver *receiver = receiver_get(&messages_of(api)->store, peer_id);

    mailbox_of(api, receiver)->asked_ms = api->http.now_ms;
    if (is_new_reader)
        reader_follow(api, receiver, node);
    mailbox_list(api, receiver);
    receiver_continue(api, receiver);
}

/* Returns true if the peer's home node is another one that can be asked for its messages. */
static bool can_fetch(const struct api *api, const struct view_peer *peer)
{
    uint64_t home = view_home_of(&api->view, peer)->tag;

    return home != api->options.tag && view_member_find(&api->view, home) != NULL;
}

static bool is_node_managed(const struct view_peer *peer)
{
    struct record record;

    statement_record_of(peer->record, &record);
    return health_is_node_managed(&record);
}

/* Returns true if reading leaves the peer's record as it is, and at most sends a heartbeat. */
static bool is_read_in_place(const struct api *api, const struct view_peer *peer)
{
    return !mailbox_is_listing(peer) &&
           (is_node_managed(peer) || view_peer_is_orphaned(&api->view, peer) ||
            can_fetch(api, peer) || view_is_home_of(&api->view, view_peer_id(peer)));
}

static bool command_send(struct api *api, struct receiver *receiver, struct gossip_command command)
{
    command.request = REPLY_TO_REGISTRATION | receiver->number;
    if (!api_tell_core(api, &command))
        return false;
    receiver->registrations++;
    return true;
}

static void remote_begin(struct api *, struct receiver *);

/* Like any heartbeat, this adopts the peer if its home node does not respond. A peer with a check
 * gets no heartbeat, because a reader does not show that its service is running. */
static void mailbox_renew(struct api *api, struct receiver *receiver)
{
    const struct view_peer *peer = view_peer_find(&api->view, receiver_name(receiver));
    struct gossip_command command = {
        .kind = GOSSIP_TELL_HOME,
        .to_home = {.kind = COMMAND_HEARTBEAT, .peer_id = receiver_name(receiver)}};

    if (receiver->registrations > 0)
        return;
    if (peer == NULL || !is_node_managed(peer)) {
        receiver->mailbox->is_renewing = command_send(api, receiver, command);
    } else if (view_is_home_of(&api->view, view_peer_id(peer))) {
        mailbox_list(api, receiver);
        messages_due(api, 0);
    } else if (can_fetch(api, peer) && !view_peer_is_orphaned(&api->view, peer)) {
        remote_begin(api, receiver);
    }
}

/* Sends a heartbeat if one is due, or if the mailbox has lost track of the peer. */
static void mailbox_renew_if_due(struct api *api, struct receiver *receiver,
                                 const struct view_peer *peer)
{
    const struct mailbox *mailbox = receiver->mailbox;

    if (api->http.now_ms >= mailbox->registered_ms + MAILBOX_HEARTBEAT_MS ||
        view_peer_is_orphaned(&api->view, peer) || !(mailbox->is_listed || mailbox->is_remote))
        mailbox_renew(api, receiver);
}

void mailbox_open(struct api *api, struct gossip_registration *listing, struct span shown)
{
    const struct view_peer *peer = view_peer_find(&api->view, listing->peer.peer_id);
    struct receiver *receiver = receiver_get(&messages_of(api)->store, listing->peer.peer_id);
    struct mailbox *mailbox = mailbox_of(api, receiver);
    struct record_change change = {.kind = RECORD_DESCRIBE, .registration = listing};
    bool is_due = api->http.now_ms >= mailbox->registered_ms + MAILBOX_RENEW_MS;

    mailbox->asked_ms = api->http.now_ms;
    reader_follow(api, receiver, 0);
    if (peer != NULL && !mailbox_is_listing(peer)) {
        if (is_read_in_place(api, peer)) {
            mailbox_renew_if_due(api, receiver, peer);
            return;
        }
        change.kind = RECORD_MOVE; /* only that makes an older home node give up the messages */
    }
    if (shown.len > 0) {
        listing->has_shown = true;
        token_hash(shown, listing->shown_hash);
    }
    (void)peer_record_change(api, &change);
    listing->is_fallback &= receiver->registrations == 0; /* or the core has this node's listing */
    if (mailbox->room != NULL && peer_description_is_same(&mailbox->peer, &listing->peer) &&
        (receiver->registrations > 0 || !is_due))
        return;
    mailbox_describe(mailbox, &listing->peer);
    (void)command_send(api, receiver,
                       (struct gossip_command){.kind = GOSSIP_REGISTER, .registration = listing});
}

/* Takes back the messages that the peer has not acknowledged. They are then sent to the node where
 * it registers next. */
static void mailbox_empty(struct api *api, struct receiver *receiver)
{
    if (receiver->mailbox->connection != NULL && !api->http.is_stopping)
        rejection_on_disconnect(api, receiver);
    if (receiver->mailbox->is_listed)
        receiver_apply(&messages_of(api)->store, receiver, ON_SHARED);
    receiver_apply(&messages_of(api)->store, receiver, ON_PUT_BACK);
    withdrawals_clear(&receiver->withdrawals);
    receiver->mailbox->connection = NULL;
    receiver->mailbox->is_listed = receiver->mailbox->is_remote = false;
    receiver->mailbox->fetch_until_ms = receiver->mailbox->borrower = 0;
    receiver->must_ask = true;
    receiver->retry_ms = 0;
    inquiry_schedule(api, receiver);
}

void mailbox_close(struct api *api, struct receiver *receiver)
{
    struct mailbox *mailbox = receiver->mailbox;

    if (mailbox == NULL)
        return;
    wake_all(api, receiver, RESULT_UNKNOWN_PEER);
    mailbox_empty(api, receiver);
    receiver->mailbox = NULL;
    mem_free(mailbox->room);
    mem_free(mailbox);
}

/* Call this when the peer is no longer registered on this node. If it still has open read requests,
 * these continue until they time out. If they ended now, their client would immediately repeat
 * them, and two sessions on different nodes would keep taking a listing from each other. For any
 * other peer, mailbox_on_time finds its new home node. */
static void mailbox_unlisted(struct api *api, struct receiver *receiver)
{
    struct mailbox *mailbox = receiver->mailbox;

    if (TAILQ_EMPTY(&mailbox->readers)) {
        mailbox_close(api, receiver);
        return;
    }
    mailbox_empty(api, receiver);
    mem_free(mailbox->room);
    mailbox->room = NULL; /* makes the next read request register the peer again */
}

void mailbox_on_update(struct api *api, struct receiver *receiver, const struct record *record)
{
    struct mailbox *mailbox = receiver->mailbox;
    bool is_here = record != NULL && record->home == api->options.tag;

    if (mailbox == NULL || receiver->registrations > 0)
        return;
    if (mailbox->is_remote && is_here && !TAILQ_EMPTY(&mailbox->readers))
        mailbox_list(api, receiver);
    else if (mailbox->is_remote && record != NULL && !is_here)
        return;
    else if (!is_here || mailbox->is_remote ||
             (record->registered_at_ms != mailbox->listed_at_ms && mailbox->connection == NULL))
        mailbox_unlisted(api, receiver);
}

/* Call this when the peer is still on another node after a heartbeat. */
static void remote_begin(struct api *api, struct receiver *receiver)
{
    struct mailbox *mailbox = receiver->mailbox;

    if (mailbox->is_listed)
        mailbox_empty(api, receiver);
    mem_free(mailbox->room);
    mailbox->room = NULL;
    if (!mailbox->is_remote)
        fetch_refresh(api, receiver);
    mailbox->is_remote = true;
    mailbox_wake_due(api, receiver);
}

void mailbox_on_registered(struct api *api, struct receiver *receiver,
                           const struct gossip_reply *reply)
{
    const struct view_peer *peer = view_peer_find(&api->view, receiver_name(receiver));
    struct mailbox *mailbox = receiver->mailbox;

    receiver->registrations--;
    if (mailbox == NULL)
        return;
    mailbox->is_renewing = false;
    if (reply->result == RESULT_OK) {
        if (peer != NULL && !view_is_home_of(&api->view, view_peer_id(peer)))
            remote_begin(api, receiver);
        else
            mailbox_list(api, receiver);
        mailbox->registered_ms = api->http.now_ms;
        return;
    }
    /* If the peer has just gone, the next request registers it. */
    wake_all(api, receiver, reply->result == RESULT_UNKNOWN_PEER ? RESULT_OK : reply->result);
    if (!mailbox->is_listed || reply->result == RESULT_UNKNOWN_PEER)
        mailbox_close(api, receiver);
}

void mailbox_on_time(struct api *api, struct receiver *receiver)
{
    struct mailbox *mailbox = receiver->mailbox;
    uint64_t now_ms = api->http.now_ms;

    if (mailbox->response != NULL && now_ms >= mailbox->response->until_ms) {
        mailbox->response = NULL;
        mailbox_continue(api, receiver);
    }
    if (mailbox->borrower != 0 && now_ms >= mailbox->loan_until_ms) {
        mailbox->borrower = 0;
        mailbox_continue(api, receiver);
    }
    if (mailbox->fetch_until_ms != 0 && now_ms >= mailbox->fetch_until_ms) {
        mailbox->fetch_until_ms = 0;
        mailbox_renew(api, receiver);
    }
    if (!TAILQ_EMPTY(&mailbox->readers))
        mailbox->asked_ms = now_ms;  /* an open request shows that the peer is still there */
    mailbox_wake_due(api, receiver); /* before the heartbeat, which would hold these readers back */
    const struct view_peer *peer = view_peer_find(&api->view, receiver_name(receiver));
    if (peer != NULL && !TAILQ_EMPTY(&mailbox->readers) &&
        (mailbox->is_remote || is_read_in_place(api, peer)))
        mailbox_renew_if_due(api, receiver, peer);
    fetch_follow(api, receiver);
    if (mailbox->connection == NULL && now_ms >= mailbox->asked_ms + MAILBOX_TTL_S * 1000)
        mailbox_close(api, receiver);
}

/* --- Connections --- */

void mailbox_attach(struct api *api, struct span peer_id, struct http_stream *connection)
{
    struct receiver *receiver = receiver_get(&messages_of(api)->store, peer_id);

    mailbox_of(api, receiver)->connection = connection;
    receiver->withdrawals.connection = connection;
    reader_follow(api, receiver, 0);
    mailbox_list(api, receiver);
    receiver_continue(api, receiver);
}

bool mailbox_is_wanted(const struct api *api, struct span peer_id)
{
    const struct receiver *receiver =
        messages_of(api)->has_begun ? receiver_find(&messages_of(api)->store, peer_id) : NULL;

    return receiver != NULL && receiver->count > 0;
}

void mailbox_hand_out(struct api *api, struct message *message, bool confirms)
{
    message->taken_number = ++messages_of(api)->store.numbers;
    if (confirms)
        message_apply(&messages_of(api)->store, message, ON_TAKEN);
    else
        message_conclude(api, message, MESSAGE_OUTCOME_HEARD, 0);
}

bool mailbox_next_withdrawn(struct api *api, struct span peer_id, char id[TOKEN_TEXT_BYTES])
{
    return withdrawals_take(&receiver_find(&messages_of(api)->store, peer_id)->withdrawals, id);
}

struct http_stream *mailbox_connection(const struct api *api, struct span peer_id)
{
    const struct receiver *receiver =
        messages_of(api)->has_begun ? receiver_find(&messages_of(api)->store, peer_id) : NULL;

    return receiver != NULL && receiver->mailbox != NULL ? receiver->mailbox->connection : NULL;
}

void mailbox_detach(struct api *api, struct span peer_id)
{
    struct receiver *receiver = receiver_find(&messages_of(api)->store, peer_id);

    mailbox_unlisted(api, receiver);
    receiver_continue(api, receiver);
}

// SPDX-License-Identifier: Apache-2.0
/* fetch.c - lends a peer's mailbox to another node, where a client reads it
 *
 * This lets any node serve a read without moving the peer. The request waits at the home node like
 * any other reader. When its turn comes, the home node sends copies of the oldest messages, and
 * shows nothing to other readers until the reading node has reported what its client has received.
 * If that node fails, the loan expires and the messages are still there. */
#include "addons/messaging/node/messages/mailbox.h"
#include "addons/messaging/node/messages/recipient.h"
#include "base/mem.h"

static void fetch_note_send(struct api *api, uint64_t node, struct message_note note,
                            struct span rest)
{
    struct buffer text;

    buffer_init(&text, SIZE_MAX);
    message_note_begin(&text, &note);
    buffer_add_span(&text, rest);
    reports_send(api); /* or the other node would show what has just been read here */
    inquiry_send(api, node, buffer_span(&text));
    buffer_free(&text);
}

/* --- The reading node --- */

static void fetch_request_send(struct api *api, uint64_t home, struct span peer_id, uint8_t flags)
{
    fetch_note_send(api, home,
                    (struct message_note){.kind = NOTE_FETCH, .flags = flags, .receiver = peer_id},
                    span_of("", 0));
}

static void fetch_send(struct api *api, const struct receiver *receiver, uint8_t flags)
{
    const struct view_peer *peer = view_peer_find(&api->view, receiver_name(receiver));

    if (peer != NULL)
        fetch_request_send(api, view_home_of(&api->view, peer)->tag, receiver_name(receiver),
                           flags);
}

void fetch_refresh(struct api *api, const struct receiver *receiver)
{
    if (receiver->mailbox->fetch_until_ms != 0)
        return;
    receiver->mailbox->fetch_until_ms = api->http.now_ms + FETCH_TIMEOUT_MS;
    receiver->mailbox->fetch_again_ms = 0;
    fetch_send(api, receiver, 0);
}

void fetch_follow(struct api *api, const struct receiver *receiver)
{
    struct mailbox *mailbox = receiver->mailbox;

    if (!mailbox->is_remote || TAILQ_EMPTY(&mailbox->readers) || mailbox->fetch_until_ms != 0 ||
        api->http.now_ms < mailbox->fetch_again_ms)
        return;
    mailbox->fetch_again_ms = api->http.now_ms + FETCH_PAUSE_MS;
    fetch_send(api, receiver, FETCH_WAITS);
}

void fetch_release(struct api *api, const struct receiver *receiver)
{
    struct mailbox *mailbox = receiver->mailbox;
    const struct message *message;

    if (mailbox->lender == 0 || mailbox->response != NULL)
        return;
    TAILQ_FOREACH(message, &receiver->messages, next)
        if (message->state == MESSAGE_TAKEN)
            return;
    fetch_request_send(api, mailbox->lender, receiver_name(receiver), FETCH_RELEASES);
    mailbox->lender = 0;
}

/* Returns true if the home node has lent a message that the next waiting reader may not get. */
static bool has_hidden_copy(const struct api *api, const struct receiver *receiver)
{
    const struct mailbox_reader *reader = TAILQ_FIRST(&receiver->mailbox->readers);
    const struct message *message;

    TAILQ_FOREACH(message, &receiver->messages, next)
        if (reader != NULL && message->state == MESSAGE_LENT &&
            !recipient_is_covered(mailbox_reader_permit(api, reader), receiver_name(receiver),
                                  message->archetypes))
            return true;
    return false;
}

/* Shows the copies only to the readers that are waiting now. Later ones need another loan, because
 * this one could expire before they have been answered. */
static void copies_show(struct api *api, struct receiver *receiver, size_t rest_count)
{
    receiver->mailbox->rest_count = rest_count;
    mailbox_continue(api, receiver);
    receiver->mailbox->rest_count = 0;
    receiver_apply(&messages_of(api)->store, receiver, ON_LOAN_ENDED);
    inquiry_schedule(api, receiver); /* removes the copies that another node's reader consumes */
}

void fetch_on_copies(struct api *api, uint64_t node, const struct message_note *note)
{
    struct receiver *receiver = receiver_find(&messages_of(api)->store, note->receiver);
    struct mailbox *mailbox = receiver != NULL ? receiver->mailbox : NULL;
    struct message_batch batch;
    bool is_loan = message_batch_read(note->entries.rest, &batch);

    if (mailbox == NULL || !mailbox->is_remote) {
        if (is_loan)
            fetch_request_send(api, node, note->receiver, FETCH_RELEASES);
        return;
    }
    if (!(note->flags & FETCH_WAITS)) /* a waiting fetch may be older than the held readers */
        mailbox->fetch_until_ms = 0;
    if (is_loan) {
        transfer_follow(api, receiver);
        size_t count = intake_add_copies(api, receiver, &batch);
        mailbox->lender = node;
        /* A hidden message would come again and again, so its reader waits for fetch_follow. */
        bool has_hidden = has_hidden_copy(api, receiver);
        copies_show(api, receiver, note->number > count ? note->number - count : 0);
        if (count > 0 && !has_hidden && !TAILQ_EMPTY(&mailbox->readers))
            fetch_refresh(api, receiver);
    }
    mailbox_wake_due(api, receiver);
    fetch_follow(api, receiver);
}

size_t mailbox_rest_count(const struct api *api, struct span peer_id)
{
    const struct receiver *receiver = receiver_find(&messages_of(api)->store, peer_id);

    return receiver != NULL && receiver->mailbox != NULL ? receiver->mailbox->rest_count : 0;
}

size_t mailbox_copy_count(const struct api *api, struct span peer_id)
{
    const struct receiver *receiver = receiver_find(&messages_of(api)->store, peer_id);

    return receiver != NULL && receiver->mailbox != NULL && receiver->mailbox->is_remote
               ? receiver->count
               : 0;
}

/* --- The home node --- */

/* Another node's request, which waits here like any other reader. */
struct fetch {
    struct mailbox_reader reader; /* must be first, because on_ready casts it to this struct */
    uint64_t node;
    uint64_t stale_ms; /* after this, it gets no loan, because its node may have failed */
    uint8_t flags;
    size_t peer_id_len;
    char peer_id[PEER_ID_MAX_BYTES];
};

/* Writes a batch of the oldest messages. Returns the number of all that are unread. */
static size_t copies_put(struct api *api, struct buffer *out, struct message *first, uint64_t node)
{
    struct span peer_id = letter_to(first->letter);
    size_t count = 0, bytes = 0;

    message_batch_begin(out, &(struct message_batch){.source = api->options.tag, .target = node});
    for (struct message *one = first; one != NULL;
         one = mailbox_next(api, peer_id, ANY_READER, one)) {
        bytes += transfer_size_of(one) + MESSAGE_MORE_BYTES;
        if (count++ > 0 && bytes > MESSAGE_BATCH_BYTES)
            continue;
        const struct message_head head = transfer_head_of(api, one);
        message_batch_add(out, &head, letter_text(one->letter));
        message_apply(&messages_of(api)->store, one, ON_SHARED);
    }
    return count;
}

static void on_ready(struct api *api, struct mailbox_reader *reader, enum gossip_result result)
{
    struct fetch *fetch = (struct fetch *)(void *)reader;
    struct message_note note = {.kind = NOTE_COPIES,
                                .flags = fetch->flags & FETCH_WAITS,
                                .receiver = span_of(fetch->peer_id, fetch->peer_id_len)};
    struct message *first = mailbox_next(api, note.receiver, ANY_READER, NULL);
    struct buffer batch;

    buffer_init(&batch, SIZE_MAX);
    if (result == RESULT_OK && first != NULL && mailbox_is_listed(first->to) &&
        api->http.now_ms < fetch->stale_ms) {
        note.number = copies_put(api, &batch, first, fetch->node);
        mailbox_lend(api, first->to->mailbox, fetch->node);
    }
    fetch_note_send(api, fetch->node, note, buffer_span(&batch));
    buffer_free(&batch);
    mem_free(fetch);
}

static void on_release(struct api *api, uint64_t node, struct span peer_id)
{
    struct receiver *receiver = receiver_find(&messages_of(api)->store, peer_id);

    if (receiver == NULL || receiver->mailbox == NULL || receiver->mailbox->borrower != node)
        return;
    receiver->mailbox->borrower = 0;
    receiver_continue(api, receiver);
    mailbox_wake_due(api, receiver);
}

void fetch_on_request(struct api *api, uint64_t node, const struct message_note *note)
{
    bool may_wait = (note->flags & FETCH_WAITS) != 0;

    if (note->flags & FETCH_RELEASES) {
        on_release(api, node, note->receiver);
        return;
    }
    struct fetch *fetch = mem_alloc(sizeof *fetch);
    fetch->reader.wake = on_ready;
    fetch->reader.is_node = true;
    fetch->node = node;
    fetch->stale_ms = api->http.now_ms + FETCH_TIMEOUT_MS;
    fetch->flags = note->flags;
    fetch->peer_id_len = note->receiver.len;
    memcpy(fetch->peer_id, note->receiver.data, note->receiver.len);
    if (!view_is_home_of(&api->view, note->receiver)) {
        on_ready(api, &fetch->reader, RESULT_UNKNOWN_PEER);
        return;
    }
    mailbox_open_at_home(api, note->receiver, node, !may_wait);
    mailbox_wait(api, note->receiver, &fetch->reader,
                 api->http.now_ms + (may_wait ? 2 * FETCH_PAUSE_MS : 0));
}

// SPDX-License-Identifier: Apache-2.0
/* fetch.c - copies a peer's messages from its home node to a node where a client reads them
 *
 * This lets any node serve a read without moving the peer. The reading node then holds ordinary
 * copies, so acknowledgements reach the other nodes as usual. */
#include "base/mem.h"
#include "node/messaging/messages/delivery.h"

/* Another node's request, which waits at the home node like any other reader. */
struct fetch {
    struct mailbox_reader reader; /* must be first, because on_ready casts it to this struct */
    uint64_t node;
    struct message_note note; /* points into `text` */
    uint8_t text[];
};

void fetch_send(struct api *api, const struct receiver *receiver, bool may_wait)
{
    const struct view_peer *peer = view_peer_find(&api->view, receiver_name(receiver));
    const struct message *message;
    struct buffer text;

    if (peer == NULL)
        return;
    buffer_init(&text, SIZE_MAX);
    message_note_begin(&text, &(struct message_note){.kind = NOTE_FETCH,
                                                     .flags = may_wait ? FETCH_WAITS : 0,
                                                     .receiver = receiver_name(receiver)});
    TAILQ_FOREACH(message, &receiver->messages, next)
    message_note_add(&text, MESSAGE_OUTCOME_NONE, span_of_text(message->id));
    reports_send(api); /* or the home node would return what has just been read here */
    inquiry_send(api, view_home_of(&api->view, peer)->tag, buffer_span(&text));
    buffer_free(&text);
}

/* Sets or clears the mark of the listed messages. Clearing also reports the finished ones. */
static void listed_mark(struct api *api, const struct fetch *fetch, bool is_marked)
{
    struct message_note note = fetch->note;
    enum message_outcome outcome;
    struct span id;

    while (message_note_next(&note, &outcome, &id)) {
        struct message *message = message_find(&api->messages->store, id);

        if (message == NULL || !span_equal(letter_to(message->letter), note.receiver))
            continue;
        message->is_marked = is_marked;
        if (!is_marked && message_is_over(message))
            report_add(api, fetch->node, message);
    }
}

static struct message *next_missing(const struct api *api, struct span peer_id,
                                    const struct message *last)
{
    struct message *message = mailbox_next(api, peer_id, last);

    while (message != NULL && message->is_marked)
        message = mailbox_next(api, peer_id, message);
    return message;
}

static void on_ready(struct api *api, struct mailbox_reader *reader, enum gossip_result result)
{
    struct fetch *fetch = (struct fetch *)(void *)reader;
    struct span peer_id = fetch->note.receiver;
    struct buffer messages, text;

    (void)result;
    buffer_init(&messages, SIZE_MAX);
    listed_mark(api, fetch, true);
    struct message *message = next_missing(api, peer_id, NULL);
    for (; message != NULL && (messages.len == 0 ||
                               messages.len + letter_size(message->letter) <= MESSAGE_BATCH_BYTES);
         message = next_missing(api, peer_id, message)) {
        const struct message_head head = transfer_head_of(message);

        message_batch_add(&messages, &head, letter_text(message->letter));
        message->was_passed = true;
    }
    listed_mark(api, fetch, false);
    mailbox_on_copied(api, peer_id, fetch->node);
    buffer_init(&text, SIZE_MAX);
    message_note_begin(&text, &(struct message_note){.kind = NOTE_COPIES,
                                                     .flags = fetch->note.flags & FETCH_WAITS,
                                                     .receiver = peer_id});
    message_batch_begin(&text, &(struct message_batch){.source = api->options.tag,
                                                       .target = fetch->node,
                                                       .has_more = message != NULL});
    buffer_add_span(&text, buffer_span(&messages));
    reports_send(api);
    inquiry_send(api, fetch->node, buffer_span(&text));
    buffer_free(&text);
    buffer_free(&messages);
    mem_free(fetch);
}

void fetch_on_request(struct api *api, uint64_t node, struct span text)
{
    struct fetch *fetch = mem_alloc(sizeof *fetch + text.len);

    memcpy(fetch->text, text.data, text.len);
    (void)message_note_read(span_of(fetch->text, text.len), &fetch->note);
    fetch->node = node;
    fetch->reader.wake = on_ready;
    if (!view_is_home_of(&api->view, fetch->note.receiver)) {
        on_ready(api, &fetch->reader, RESULT_UNKNOWN_PEER);
        return;
    }
    /* If the response is late, the other node shows its own copies, so correct those at once. */
    listed_mark(api, fetch, false);
    bool may_wait = (fetch->note.flags & FETCH_WAITS) != 0;
    mailbox_open_at_home(api, fetch->note.receiver, node, !may_wait);
    mailbox_wait(api, fetch->note.receiver, &fetch->reader,
                 api->http.now_ms + (may_wait ? 2 * FETCH_PAUSE_MS : 0));
}

void fetch_on_copies(struct api *api, const struct message_note *note)
{
    struct receiver *receiver = receiver_find(&api->messages->store, note->receiver);
    struct message_batch batch;

    if (receiver == NULL || !mailbox_is_remote(receiver) ||
        !message_batch_read(note->entries.rest, &batch))
        return;
    transfer_follow(api, receiver);
    bool has_room = intake_add_copies(api, receiver, &batch);
    mailbox_on_fetched(api, receiver, (note->flags & FETCH_WAITS) != 0, has_room && batch.has_more);
}

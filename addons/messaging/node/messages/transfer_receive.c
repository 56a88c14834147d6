// SPDX-License-Identifier: Apache-2.0
/* transfer_receive.c - stores the messages that other nodes send to a mailbox on this node
 *
 * The mailbox shows them at once, but their letter is accepted only when they are on the disk. Only
 * then does the sending node report them as delivered, or drop its copy if it is an older one. */
#include <string.h>

#include "addons/messaging/node/messages/delivery.h"
#include "addons/messaging/node/messages/message_key.h"
#include "addons/messaging/node/messages/recipient.h"
#include "base/mem.h"
#include "base/text.h"

/* A letter whose messages are being written to the disk. */
struct intake {
    STAILQ_ENTRY(intake) next;
    const struct gossip_event *event; /* retained, so that the gossip core waits for the answer */
    uint64_t save_number;             /* the highest of its messages */
    uint64_t until_ms;
    /* The id that this node gave to a message without one, or "". */
    char made_id[TOKEN_TEXT_BYTES];
};

static bool is_valid(const struct api *api, const struct message_head *head, struct span data)
{
    return text_is_clean(head->id, 0, TOKEN_TEXT_BYTES - 1) &&
           text_is_clean(head->from, 1, PEER_ID_MAX_BYTES) &&
           text_is_clean(head->token_id, 0, CLAIMS_ID_SIZE - 1) &&
           recipient_is_valid(head->archetypes) && checked_text_is_json(&api->checked, data);
}

/* Returns NULL, after asking `source` to hold the message back, if there is no room for it. */
static struct message *message_arrive(struct api *api, struct receiver *receiver,
                                      struct message_head head, struct span data, uint64_t source)
{
    struct message_store *store = &messages_of(api)->store;
    enum message_excess excess;

    if (head.written_ms == 0)
        head.written_ms = messages_wall_ms(api);
    struct message *message = message_admit(api, receiver, &head, data, &excess);
    if (message == NULL) {
        hold_back_request(api, source, receiver, head.id,
                          excess != EXCESS_NONE ? excess : EXCESS_CLIENT);
        return NULL;
    }
    /* A message without an id stays hidden until it is saved: if it were read and its letter then
     * offered again, nothing would show that it is a duplicate. */
    if (head.id.len > 0)
        message_apply(store, message, ON_MAILBOX_REACHED);
    message_apply(store, message, ON_SHARED);
    message_note_sender(api, message->letter);
    if (early_acks_have(&messages_of(api)->early_acks, &api->view, receiver_name(receiver),
                        head.id))
        message_conclude(api, message, MESSAGE_OUTCOME_READ, 0);
    return message;
}

/* Stores one message, unless it is here already. Returns false if it cannot be stored.
 * `source` is the node that has sent the batch, or 0 if the message came alone. */
static bool intake_add(struct api *api, struct receiver *receiver, struct intake *intake,
                       const struct message_head *head, struct span data, uint64_t source)
{
    struct message_store *store = &messages_of(api)->store;
    struct message *message = head->id.len > 0 ? message_find(store, head->id) : NULL;

    /* Skip a faulty message in a batch, because it would block all later ones. */
    if (message != NULL ? !span_equal(letter_to(message->letter), receiver_name(receiver))
                        : !is_valid(api, head, data))
        return source != 0;
    if (message != NULL && message->to == NULL && !message_state_is_final(message->state)) {
        if (!is_valid(api, head, data))
            return source != 0;
        message_drop(store, message); /* 1.3.0 passed it on from here, or it has expired here */
        message = NULL;
    }
    if (message == NULL && (message = message_arrive(api, receiver, *head, data, source)) == NULL)
        return false;
    message_key_adopt(api, message, head->id);
    /* Only a batch names the client, and the message may have come alone before. */
    if (message->to != NULL && message->token_id[0] == '\0' &&
        text_is_clean(head->token_id, 1, CLAIMS_ID_SIZE - 1))
        message_tie(api, message, head->token_id);
    rejection_merge(api, message, head->retry, source);
    rejection_merge(api, message, rejection_pending(api, receiver_name(receiver), head->id), 0);
    rejection_forget(api, receiver_name(receiver), head->id);
    if (message->to == NULL) {
        report_add(api, source, message);
        return true;
    }
    if (head->id.len == 0)
        memcpy(intake->made_id, message->id, sizeof intake->made_id);
    message_save(store, message);
    if (message->disk == DISK_WRITING && message->save_number > intake->save_number)
        intake->save_number = message->save_number;
    return true;
}

static bool intake_add_all(struct api *api, struct receiver *receiver, struct intake *intake,
                           const struct letter *letter)
{
    struct message_batch batch;
    struct message_head head;
    struct span data;
    bool has_room = true;

    if (!message_batch_read(letter_text(letter), &batch)) {
        /* Any mailbox may be an agent's, so it never takes a stranger's letter. */
        if (!message_head_read(letter_text(letter), &head, &data) || head.is_from_stranger)
            return false;
        head.from = letter_from(letter);
        return intake_add(api, receiver, intake, &head, data, 0);
    }
    while (has_room && message_batch_next(&batch, &head, &data))
        has_room = intake_add(api, receiver, intake, &head, data, batch.source);
    inquiry_on_batch(api, receiver, batch.source, batch.has_more && has_room);
    return has_room && !batch.messages.is_short;
}

size_t intake_add_copies(struct api *api, struct receiver *receiver, struct message_batch *batch)
{
    struct intake intake = {0};
    struct message_head head;
    struct span data;
    size_t count = 0;

    while (message_batch_next(batch, &head, &data) && head.id.len > 0 &&
           intake_add(api, receiver, &intake, &head, data, batch->source)) {
        struct message *message = message_find(&messages_of(api)->store, head.id);

        if (message == NULL || !span_equal(letter_to(message->letter), receiver_name(receiver)))
            continue;
        count++;
        if (message->to == NULL)
            continue;
        message_apply(&messages_of(api)->store, message,
                      receiver->home == batch->source ? ON_STORED_AT_HOME : ON_SHARED);
        message_advance(api, message, ON_LENT);
    }
    return count;
}

/* Accepts and drops a batch that was meant for the receiver's previous home. It may lack older
 * messages that only that home has, and its source sends them all again. */
static bool intake_discard(const struct api *api, const struct gossip_event *event)
{
    struct message_batch batch;

    if (!message_batch_read(letter_text(event->letter.letter), &batch) ||
        batch.target == api->options.tag)
        return false;
    bridge_take_letter(event);
    return true;
}

/* Hands a direct message back to the node that accepted it, which then queues it. If only this node
 * stored it, later messages would overtake it while this node is down. A message that does not fit
 * stays with the gossip core, which offers it again. Returns false for other letters. */
static bool intake_return(struct api *api, const struct receiver *receiver,
                          const struct gossip_event *event)
{
    const struct letter *letter = event->letter.letter;
    struct message_head head;
    enum message_excess excess;
    struct span data;

    if (!event->letter.may_return || !message_head_read(letter_text(letter), &head, &data) ||
        !head.is_direct)
        return false;
    head.from = letter_from(letter);
    if (is_valid(api, &head, data) && message_fits(api, receiver, &head, data, &excess))
        bridge_return_letter(event);
    return true;
}

static bool is_from_visitor(const struct letter *letter)
{
    struct message_head head;
    struct span data;

    return message_head_read(letter_text(letter), &head, &data) &&
           span_equal(head.token_id, span_of_text(VISITOR_ID));
}

void messages_on_letter(struct api *api, const struct gossip_event *event)
{
    struct messages *messages = messages_of(api);
    struct intake intake = {.event = event, .until_ms = api->http.now_ms + INTAKE_MS};

    if (!messages->has_begun || intake_discard(api, event))
        return;
    struct receiver *receiver = receiver_find(&messages->store, letter_to(event->letter.letter));
    if (receiver == NULL || receiver->mailbox == NULL || is_from_visitor(event->letter.letter) ||
        intake_return(api, receiver, event))
        return;
    bool is_complete = intake_add_all(api, receiver, &intake, event->letter.letter);
    if (is_complete && intake.save_number == 0) {
        bridge_take_letter(event);
    } else if (is_complete) {
        struct intake *held = memcpy(mem_alloc(sizeof *held), &intake, sizeof intake);

        bridge_event_retain(event);
        STAILQ_INSERT_TAIL(&messages->intakes, held, next);
    }
    receiver_continue(api, receiver);
}

void intakes_turn(struct api *api, bool must_end)
{
    struct messages *messages = messages_of(api);
    const struct message *unsaved;
    struct intake *intake;

    while ((intake = STAILQ_FIRST(&messages->intakes)) != NULL) {
        struct message *made = message_find(&messages->store, span_of_text(intake->made_id));

        unsaved = TAILQ_FIRST(&messages->store.unsaved);
        if (unsaved == NULL || unsaved->save_number > intake->save_number ||
            (made != NULL && made->to == NULL))
            bridge_take_letter(intake->event);
        else if (!must_end && api->http.now_ms < intake->until_ms)
            return;
        else if (made != NULL)
            message_drop(&messages->store, made);
        STAILQ_REMOVE_HEAD(&messages->intakes, next);
        bridge_event_done(intake->event);
        mem_free(intake);
    }
}

// SPDX-License-Identifier: Apache-2.0
/* hold_back.c - lets messages overtake those of a sender whose share of the mailbox is full
 *
 * A home refuses a batch at the first message that does not fit, and reports which one that was.
 * The sending node then leaves this message out of its batches for a while. To keep each sender's
 * order, it also leaves out the sender's later messages. If a report is lost, the home repeats it
 * when the letter is offered again. */
#include "addons/messaging/node/messages/delivery.h"

void hold_back_request(struct api *api, uint64_t source, const struct receiver *receiver,
                       struct span id, enum message_excess excess)
{
    const struct message_note report = {.kind = NOTE_REPORT,
                                        .flags = excess == EXCESS_CLIENT ? REPORT_CLIENT_FULL
                                                                         : REPORT_SENDER_FULL,
                                        .receiver = receiver_name(receiver)};
    struct buffer text;

    if (source == 0 || source == api->options.tag)
        return;
    buffer_init(&text, SIZE_MAX);
    message_note_begin(&text, &report);
    message_note_add(&text, MESSAGE_OUTCOME_NONE, id);
    inquiry_send(api, source, buffer_span(&text));
    buffer_free(&text);
}

void hold_back_inherit(struct message *message)
{
    const struct message *earlier = message;

    while (message->to->release_ms != 0 && message->excess == EXCESS_NONE &&
           (earlier = TAILQ_PREV(earlier, message_queue, next)) != NULL) {
        if (earlier->excess == EXCESS_CLIENT && earlier->holder == message->holder)
            message->excess = EXCESS_CLIENT;
        else if (earlier->excess != EXCESS_NONE &&
                 message_is_from(earlier, letter_from(message->letter), message->holder))
            message->excess = EXCESS_SENDER;
    }
}

void hold_back_begin(struct message *message, enum message_excess excess)
{
    if (message->excess != EXCESS_NONE)
        return;
    message->excess = excess;
    message->to->release_ms = 1; /* transfer_pause sets the time when the letter has failed */
    while ((message = TAILQ_NEXT(message, next)) != NULL)
        hold_back_inherit(message);
}

void hold_back_end(struct receiver *receiver)
{
    struct message *message;

    receiver->release_ms = 0;
    TAILQ_FOREACH(message, &receiver->messages, next)
        message->excess = EXCESS_NONE;
}

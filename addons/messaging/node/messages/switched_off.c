// SPDX-License-Identifier: Apache-2.0
/* switched_off.c - refuses messages for the peers of a node that runs with --messages off */
#include "addons/messaging/node/messages/switched_off.h"

#include "addons/messaging/node/messages/delivery.h"

/* Returns false for the encrypted letters of signalling clients. */
static bool letter_has_messages(const struct api *api, const struct letter *letter)
{
    struct message_batch batch;
    struct message_head head;
    struct span data;

    if (message_batch_read(letter_text(letter), &batch))
        return batch.target == api->options.tag;
    return message_head_read(letter_text(letter), &head, &data) &&
           checked_text_is_json(&api->checked, data);
}

void messages_refuse_letter(const struct api *api, const struct gossip_event *event)
{
    if (event->kind == GOSSIP_EVENT_LETTER && api->http.thread == HTTP_FIRST_THREAD &&
        letter_has_messages(api, event->letter.letter))
        bridge_refuse_letter(event);
}

void messages_refuse_note(struct api *api, uint64_t node, struct span text)
{
    struct message_note inquiry;
    struct buffer report;

    if (!message_note_read(text, &inquiry) || inquiry.kind != NOTE_INQUIRY)
        return;
    buffer_init(&report, SIZE_MAX);
    message_note_begin(&report, &(struct message_note){.kind = NOTE_REPORT,
                                                       .number = inquiry.number,
                                                       .receiver = inquiry.receiver});
    inquiry_send(api, node, buffer_span(&report));
    buffer_free(&report);
}

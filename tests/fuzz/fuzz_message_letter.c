// SPDX-License-Identifier: Apache-2.0
/* fuzz_message_letter.c - batches of messages and notes about them, from other nodes: whatever is
 * decoded must be encoded to the same bytes */
#include "addons/messaging/node/messages/message_head.h"
#include "addons/messaging/node/messages/message_note.h"
#include "addons/messaging/node/messages/recipient.h"
#include "tests/fuzz/fuzz.h"
#include "tests/support/guard.h"

/* Skips the format and the flags, of which unknown ones are dropped. */
static void check_batch(struct span text, struct buffer *again)
{
    struct message_batch batch;
    struct message_head head;
    struct span data;

    if (!message_batch_read(text, &batch))
        return;
    message_batch_begin(again, &batch);
    while (message_batch_next(&batch, &head, &data)) {
        (void)recipient_is_valid(head.archetypes);
        message_batch_add(again, &head, data);
    }
    require(batch.messages.is_short ? again->len < text.len : again->len == text.len);
    require(memcmp(again->data + 2, text.data + 2, again->len - 2) == 0);
}

static void check_note(struct span text, struct buffer *again)
{
    struct message_note note;
    enum message_outcome outcome;
    struct span id;

    if (!message_note_read(text, &note))
        return;
    message_note_begin(again, &note);
    require(memcmp(again->data, text.data, again->len) == 0);
    struct buffer archetypes;
    struct message_note copy = note;
    buffer_init(&archetypes, SIZE_MAX);
    message_note_take_archetypes(&copy, &archetypes);
    require(archetypes.len <= note.entries.rest.len);
    buffer_free(&archetypes);
    while (message_note_next(&note, &outcome, &id)) {
        message_retry_put(again, NOTE_RETRY_MARKER, note.retry);
        message_note_add(again, outcome, id);
        require(outcome < MESSAGE_OUTCOMES && again->len <= text.len);
        require(memcmp(id.data, text.data + again->len - id.len, id.len) == 0);
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t size)
{
    uint8_t *copy = guard_copy(bytes, size);
    struct span text = span_of(copy, size), data;
    struct message_head head;
    struct buffer again;

    if (message_head_read(text, &head, &data))
        require(head.id.len + data.len <= size);
    buffer_init(&again, SIZE_MAX);
    check_batch(text, &again);
    check_note(text, &again);
    buffer_free(&again);
    guard_free(copy, size);
    return 0;
}

// SPDX-License-Identifier: Apache-2.0
/* message_note.c - encodes and decodes the notes about the messages to one receiver */
#include "addons/messaging/node/messages/message_note.h"

#include "gossip/base/limits.h"

void message_note_begin(struct buffer *out, const struct message_note *note)
{
    bytes_put_number(out, note->kind, 1);
    bytes_put_number(out, note->flags, 1);
    bytes_put_number(out, note->number, 8);
    bytes_put_number(out, note->seen_ms, 8);
    bytes_put_text(out, note->receiver, 1);
}

void message_note_add(struct buffer *out, enum message_outcome outcome, struct span id)
{
    bytes_put_number(out, outcome, 1);
    bytes_put_text(out, id, 1);
}

/* Each archetype looks like an unknown outcome of an unknown message, which release 1.11.0 skips.
 */
void message_note_add_archetypes(struct buffer *out, struct span archetypes)
{
    while (archetypes.len > 0) {
        bytes_put_number(out, NOTE_ARCHETYPES_MARKER, 1);
        bytes_put_text(out, take_until(&archetypes, '\n'), 1);
    }
}

void message_note_take_archetypes(struct message_note *note, struct buffer *archetypes)
{
    struct bytes_reader *reader = &note->entries;

    while (!reader->is_short && reader->rest.len > 0 &&
           reader->rest.data[0] == NOTE_ARCHETYPES_MARKER) {
        (void)bytes_take_number(reader, 1);
        buffer_add_span(archetypes, bytes_take_text(reader, 1));
        buffer_add_text(archetypes, "\n");
    }
}

bool message_note_read(struct span text, struct message_note *note)
{
    struct bytes_reader *reader = &note->entries;

    *reader = (struct bytes_reader){.rest = text};
    note->kind = (uint8_t)bytes_take_number(reader, 1);
    note->flags = (uint8_t)bytes_take_number(reader, 1);
    note->number = bytes_take_number(reader, 8);
    note->seen_ms = bytes_take_number(reader, 8);
    note->receiver = bytes_take_text(reader, 1);
    return (note->kind == NOTE_INQUIRY || note->kind == NOTE_REPORT || note->kind == NOTE_FETCH ||
            note->kind == NOTE_COPIES) &&
           note->receiver.len > 0 && note->receiver.len <= PEER_ID_MAX_BYTES;
}

bool message_note_next(struct message_note *note, enum message_outcome *outcome, struct span *id)
{
    note->retry = message_retry_take(&note->entries, NOTE_RETRY_MARKER);
    uint64_t number = bytes_take_number(&note->entries, 1);

    *outcome = number < MESSAGE_OUTCOMES ? (enum message_outcome)number : MESSAGE_OUTCOME_NONE;
    *id = bytes_take_text(&note->entries, 1);
    return !note->entries.is_short;
}

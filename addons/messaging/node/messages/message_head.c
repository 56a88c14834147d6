// SPDX-License-Identifier: Apache-2.0
/* message_head.c - encodes and decodes the letters that carry messages to another node */
#include "addons/messaging/node/messages/message_head.h"

#include <assert.h>

/* These first bytes cannot be confused with JSON, which never starts with them. */
#define FORMAT          1
#define FORMAT_STRANGER 2
#define FORMAT_BATCH    3
#define FORMAT_DIRECT   4

#define FLAG_MORE    1
#define RETRY_MARKER 0 /* in place of the length of an id, which is never empty */

/* The recipient's archetypes follow their message, as the data of an entry with this header. Its id
 * is a line feed, so release 1.11.0 skips the entry as an invalid message. */
static const uint8_t archetypes_header[2 + 8 + 8 + 1 + 1] = {1, '\n'};

static void put_archetypes_entry(struct buffer *out, struct span archetypes)
{
    if (archetypes.len == 0)
        return;
    buffer_add(out, archetypes_header, sizeof archetypes_header);
    bytes_put_text(out, archetypes, 4);
}

static struct span take_archetypes_entry(struct bytes_reader *reader)
{
    struct bytes_reader ahead = *reader;
    struct span header = bytes_take(&ahead, sizeof archetypes_header);
    struct span archetypes = bytes_take_text(&ahead, 4);

    if (archetypes.len == 0 ||
        !span_equal(header, span_of(archetypes_header, sizeof archetypes_header)))
        return span_of("", 0);
    *reader = ahead;
    return archetypes;
}

static void put_id_and_origin(struct buffer *out, const struct message_head *head)
{
    assert(head->id.len > 0 && head->id.len <= UINT8_MAX);
    bytes_put_text(out, head->id, 1);
    bytes_put_number(out, head->written_ms, 8);
    bytes_put_number(out, head->origin, 8);
}

static void take_id_and_origin(struct bytes_reader *reader, struct message_head *head)
{
    *head = (struct message_head){.id = bytes_take_text(reader, 1)};
    head->written_ms = bytes_take_number(reader, 8);
    head->origin = bytes_take_number(reader, 8);
    reader->is_short |= head->id.len == 0;
}

size_t message_head_write(const struct message_head *head, uint8_t out[MESSAGE_HEAD_MAX_BYTES])
{
    unsigned format = head->is_from_stranger ? FORMAT_STRANGER
                      : head->id.len > 0     ? FORMAT
                                             : FORMAT_DIRECT;
    struct buffer text;

    buffer_init_in(&text, (char *)out, MESSAGE_HEAD_MAX_BYTES);
    bytes_put_number(&text, format, 1);
    if (format == FORMAT)
        put_id_and_origin(&text, head);
    if (format == FORMAT_DIRECT)
        bytes_put_text(&text, head->token_id, 1);
    return text.len;
}

bool message_head_read(struct span text, struct message_head *head, struct span *data)
{
    struct bytes_reader reader = {.rest = text};
    uint64_t format = bytes_take_number(&reader, 1);
    struct message_batch batch;

    *head =
        (struct message_head){.id = span_of("", 0), .is_from_stranger = format == FORMAT_STRANGER};
    *data = text;
    if (format == FORMAT_BATCH)
        return message_batch_read(text, &batch) && message_batch_next(&batch, head, data);
    if (format != FORMAT && format != FORMAT_STRANGER && format != FORMAT_DIRECT)
        return true;
    if (format == FORMAT)
        take_id_and_origin(&reader, head);
    head->is_direct = format == FORMAT_DIRECT;
    if (head->is_direct)
        head->token_id = bytes_take_text(&reader, 1);
    *data = reader.rest;
    return !reader.is_short;
}

void message_batch_begin(struct buffer *out, const struct message_batch *batch)
{
    bytes_put_number(out, FORMAT_BATCH, 1);
    bytes_put_number(out, batch->has_more ? FLAG_MORE : 0, 1);
    bytes_put_number(out, batch->source, 8);
    bytes_put_number(out, batch->target, 8);
}

void message_batch_add(struct buffer *out, const struct message_head *head, struct span data)
{
    message_retry_put(out, RETRY_MARKER, head->retry);
    put_id_and_origin(out, head);
    bytes_put_text(out, head->from, 1);
    bytes_put_text(out, head->token_id, 1);
    bytes_put_text(out, data, 4);
    put_archetypes_entry(out, head->archetypes);
}

bool message_batch_read(struct span text, struct message_batch *batch)
{
    *batch = (struct message_batch){.messages = {.rest = text}};
    if (bytes_take_number(&batch->messages, 1) != FORMAT_BATCH)
        return false;
    batch->has_more = (bytes_take_number(&batch->messages, 1) & FLAG_MORE) != 0;
    batch->source = bytes_take_number(&batch->messages, 8);
    batch->target = bytes_take_number(&batch->messages, 8);
    return !batch->messages.is_short;
}

bool message_batch_next(struct message_batch *batch, struct message_head *head, struct span *data)
{
    if (batch->messages.rest.len == 0)
        return false;
    struct message_retry retry = message_retry_take(&batch->messages, RETRY_MARKER);
    take_id_and_origin(&batch->messages, head);
    head->retry = retry;
    head->from = bytes_take_text(&batch->messages, 1);
    head->token_id = bytes_take_text(&batch->messages, 1);
    *data = bytes_take_text(&batch->messages, 4);
    head->archetypes = take_archetypes_entry(&batch->messages);
    return !batch->messages.is_short;
}

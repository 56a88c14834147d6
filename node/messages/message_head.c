// SPDX-License-Identifier: Apache-2.0
/* message_head.c - encodes and decodes the header of a message that is sent to another node */
#include "node/messages/message_head.h"

#include <assert.h>
#include <string.h>

/* These first bytes cannot be confused with JSON, which never starts with them. */
#define FORMAT          1
#define FORMAT_STRANGER 2

static uint8_t *put_number_of_8(uint8_t *at, uint64_t number)
{
    for (int shift = 56; shift >= 0; shift -= 8)
        *at++ = (uint8_t)(number >> shift);
    return at;
}

static uint64_t take_number_of_8(const uint8_t *at)
{
    uint64_t number = 0;

    for (int i = 0; i < 8; i++)
        number = number << 8 | at[i];
    return number;
}

size_t message_head_write(const struct message_head *head, uint8_t out[MESSAGE_HEAD_MAX_BYTES])
{
    uint8_t *at = out;

    if (head->is_from_stranger) {
        *at = FORMAT_STRANGER;
        return 1;
    }
    assert(head->id.len > 0 && head->id.len <= UINT8_MAX);
    *at++ = FORMAT;
    *at++ = (uint8_t)head->id.len;
    memcpy(at, head->id.data, head->id.len);
    at = put_number_of_8(at + head->id.len, head->written_ms);
    return (size_t)(put_number_of_8(at, head->origin) - out);
}

bool message_head_read(struct span text, struct message_head *head, struct span *data)
{
    *head = (struct message_head){.id = span_of("", 0)};
    *data = text;
    head->is_from_stranger = text.len > 0 && text.data[0] == FORMAT_STRANGER;
    if (head->is_from_stranger)
        *data = span_of(text.data + 1, text.len - 1);
    if (text.len == 0 || text.data[0] != FORMAT)
        return true;
    if (text.len < 2 || text.data[1] == 0 || text.len - 2 < text.data[1] + 16u)
        return false;
    size_t at = 2u + text.data[1];
    head->id = span_of(text.data + 2, text.data[1]);
    head->written_ms = take_number_of_8(text.data + at);
    head->origin = take_number_of_8(text.data + at + 8);
    *data = span_of(text.data + at + 16, text.len - at - 16);
    return true;
}

// SPDX-License-Identifier: Apache-2.0
/* websocket_frame.c - encodes and decodes WebSocket frames (RFC 6455, section 5.2) */
#include "base/websocket_frame.h"

#include <string.h>

#define LAST     0x80u
#define EXTENDED 0x70u
#define OPCODE   0x0fu
#define MASKED   0x80u
#define LENGTH   0x7fu
/* These length values mean that the real length follows in 2 or 8 bytes. */
#define TWO_BYTES   126
#define EIGHT_BYTES 127

static size_t length_bytes(uint8_t length)
{
    return length == EIGHT_BYTES ? 8 : length == TWO_BYTES ? 2 : 0;
}

static size_t head_size(const struct frame *frame)
{
    if (frame->head_bytes < 2)
        return 2;
    return 2 + length_bytes(frame->head[1] & LENGTH) +
           (frame_is_masked(frame) ? FRAME_MASK_BYTES : 0);
}

static size_t input_take(const uint8_t **input, size_t *input_len, uint8_t *room, size_t size)
{
    size_t len = *input_len < size ? *input_len : size;

    if (len == 0)
        return 0;
    memcpy(room, *input, len);
    *input += len;
    *input_len -= len;
    return len;
}

/* Reads the length of the frame's data. Returns false if it is not encoded in the shortest form, as
 * the RFC requires. */
static bool read_length(struct frame *frame)
{
    uint8_t length = frame->head[1] & LENGTH;
    uint64_t value = 0;

    frame->data_bytes = length;
    if (length < TWO_BYTES)
        return true;
    for (size_t i = 0; i < length_bytes(length); i++)
        value = value << 8 | frame->head[2 + i];
    frame->data_bytes = value;
    return length == TWO_BYTES ? value >= TWO_BYTES : value > UINT16_MAX && value <= INT64_MAX;
}

enum frame_state frame_read_head(struct frame *frame, const uint8_t **input, size_t *input_len)
{
    while (frame->head_bytes < head_size(frame)) {
        size_t len = input_take(input, input_len, frame->head + frame->head_bytes,
                                head_size(frame) - frame->head_bytes);

        if (len == 0)
            return FRAME_IS_SHORT;
        frame->head_bytes += len;
    }
    if (!read_length(frame) ||
        (frame_is_control(frame) && (!frame_is_last(frame) || frame->data_bytes >= TWO_BYTES)))
        return FRAME_IS_MALFORMED;
    return FRAME_HAS_HEAD;
}

/* Masks eight bytes at a time. This works because the mask repeats every four bytes. */
void frame_mask(const uint8_t mask[FRAME_MASK_BYTES], uint64_t at, uint8_t *data, size_t len)
{
    uint8_t bytes[sizeof(uint64_t)];
    uint64_t key, word;
    size_t i = 0;

    for (size_t k = 0; k < sizeof bytes; k++)
        bytes[k] = mask[(at + k) % FRAME_MASK_BYTES];
    memcpy(&key, bytes, sizeof key);
    for (; i + sizeof word <= len; i += sizeof word) {
        memcpy(&word, data + i, sizeof word);
        word ^= key;
        memcpy(data + i, &word, sizeof word);
    }
    for (; i < len; i++)
        data[i] ^= bytes[i % sizeof bytes];
}

size_t frame_read_data(struct frame *frame, const uint8_t **input, size_t *input_len, uint8_t *room,
                       size_t size)
{
    uint64_t left = frame->data_bytes - frame->at;
    size_t len = input_take(input, input_len, room, left < size ? (size_t)left : size);

    if (frame_is_masked(frame))
        frame_mask(frame->head + frame->head_bytes - FRAME_MASK_BYTES, frame->at, room, len);
    frame->at += len;
    return len;
}

enum frame_opcode frame_opcode(const struct frame *frame)
{
    return (enum frame_opcode)(frame->head[0] & OPCODE);
}

bool frame_is_control(const struct frame *frame)
{
    return frame_opcode(frame) >= OPCODE_CLOSE;
}

bool frame_is_last(const struct frame *frame)
{
    return (frame->head[0] & LAST) != 0;
}

bool frame_is_masked(const struct frame *frame)
{
    return (frame->head[1] & MASKED) != 0;
}

bool frame_is_extended(const struct frame *frame)
{
    return (frame->head[0] & EXTENDED) != 0;
}

size_t frame_write_head(uint8_t head[FRAME_HEAD_MAX_BYTES], enum frame_opcode opcode,
                        size_t data_bytes, const uint8_t *mask)
{
    uint8_t length = data_bytes < TWO_BYTES     ? (uint8_t)data_bytes
                     : data_bytes <= UINT16_MAX ? TWO_BYTES
                                                : EIGHT_BYTES;
    size_t bytes = length_bytes(length);

    head[0] = (uint8_t)(LAST | opcode);
    head[1] = length;
    for (size_t i = 0; i < bytes; i++)
        head[2 + i] = (uint8_t)((uint64_t)data_bytes >> 8 * (bytes - 1 - i));
    if (mask == NULL)
        return 2 + bytes;
    head[1] |= MASKED;
    memcpy(head + 2 + bytes, mask, FRAME_MASK_BYTES);
    return 2 + bytes + FRAME_MASK_BYTES;
}

// SPDX-License-Identifier: Apache-2.0
/* websocket_frame.h - encodes and decodes WebSocket frames (RFC 6455, section 5.2)
 *
 * We do not use a library for this, because libraries unmask byte by byte. That would take longer
 * than everything else that a node does with a message. */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define FRAME_HEAD_MAX_BYTES 14
#define FRAME_MASK_BYTES     4

enum frame_opcode {
    OPCODE_CONTINUATION = 0,
    OPCODE_TEXT = 1,
    OPCODE_BINARY = 2,
    OPCODE_CLOSE = 8, /* this and all higher codes are control frames */
    OPCODE_PING = 9,
    OPCODE_PONG = 10
};

/* A frame being received. Zero the struct before each frame. */
struct frame {
    uint8_t head[FRAME_HEAD_MAX_BYTES];
    size_t head_bytes; /* header bytes read so far */
    uint64_t data_bytes;
    uint64_t at; /* data bytes read so far */
};

enum frame_state { FRAME_IS_SHORT = 0, FRAME_HAS_HEAD, FRAME_IS_MALFORMED };

/* Reads as much of the frame's header as the `len` bytes at *input contain. Advances *input and
 * *len past what it has read. */
enum frame_state frame_read_head(struct frame *, const uint8_t **input, size_t *len);
/* Reads and unmasks up to `size` bytes of the frame's data, and advances *input and *len. Returns
 * the number of bytes. */
size_t frame_read_data(struct frame *, const uint8_t **input, size_t *len, uint8_t *room,
                       size_t size);

/* Call the following functions only after the frame's header has been read. */
enum frame_opcode frame_opcode(const struct frame *);
bool frame_is_control(const struct frame *);
bool frame_is_last(const struct frame *); /* true for the last frame of a message */
bool frame_is_masked(const struct frame *);
bool frame_is_extended(const struct frame *); /* true if the frame uses a protocol extension */

/* Writes the header of a frame to be sent. Returns its length. `mask` is four random bytes if a
 * client sends the frame, or NULL if a server does. */
size_t frame_write_head(uint8_t head[FRAME_HEAD_MAX_BYTES], enum frame_opcode, size_t data_bytes,
                        const uint8_t *mask);
/* Masks or unmasks data that begins `at` bytes after the frame's header. */
void frame_mask(const uint8_t mask[FRAME_MASK_BYTES], uint64_t at, uint8_t *data, size_t len);

// SPDX-License-Identifier: Apache-2.0
/* test_websocket_frame.c - encoding and decoding frames of any size, split at any point */
#include "base/websocket_frame.h"

#include <criterion/criterion.h>
#include <string.h>

#include "tests/support/guard.h"

#define LONGEST 65536

static const uint8_t mask[FRAME_MASK_BYTES] = {0x37, 0xfa, 0x21, 0x3d};

/* Writes a frame whose byte number i has the value i, modulo 256. Returns its size. */
static size_t frame_make(uint8_t *out, size_t len, const uint8_t *with)
{
    size_t head_len = frame_write_head(out, OPCODE_BINARY, len, with);

    for (size_t i = 0; i < len; i++)
        out[head_len + i] = (uint8_t)i;
    if (with != NULL)
        frame_mask(with, 0, out + head_len, len);
    return head_len + len;
}

/* Decodes a frame that arrives in pieces of `size` bytes. */
static void frame_hear(const uint8_t *bytes, size_t len, size_t size, uint8_t *heard,
                       struct frame *frame)
{
    enum frame_state state = FRAME_IS_SHORT;

    *frame = (struct frame){0};
    for (size_t at = 0; at < len; at += size) {
        size_t piece_len = len - at < size ? len - at : size, left = piece_len, read = 1;
        uint8_t *piece = guard_copy(bytes + at, piece_len);
        const uint8_t *input = piece;

        if (state == FRAME_IS_SHORT)
            state = frame_read_head(frame, &input, &left);
        while (state == FRAME_HAS_HEAD && read > 0)
            read = frame_read_data(frame, &input, &left, heard + frame->at, 100);
        cr_assert_eq(left, 0);
        guard_free(piece, piece_len);
    }
    cr_assert_eq(state, FRAME_HAS_HEAD);
}

Test(websocket_frame, any_frame_arrives_in_any_pieces)
{
    /* The header gets longer after 125 and after 65,535 bytes. */
    static const size_t lengths[] = {0, 1, 125, 126, 127, 65535, LONGEST};
    static const size_t sizes[] = {1, 2, 3, 7, 4099, 2 * LONGEST};
    static uint8_t bytes[FRAME_HEAD_MAX_BYTES + LONGEST], heard[LONGEST + 100];
    struct frame frame;

    for (size_t i = 0; i < 2 * sizeof lengths / sizeof *lengths; i++) {
        size_t len = lengths[i / 2], frame_len = frame_make(bytes, len, i % 2 == 0 ? mask : NULL);

        for (size_t k = len > 127 ? 3 : 0; k < sizeof sizes / sizeof *sizes; k++) {
            memset(heard, 0xee, sizeof heard);
            frame_hear(bytes, frame_len, sizes[k], heard, &frame);
            cr_assert_eq(frame.data_bytes, len);
            cr_assert_eq(frame_is_masked(&frame), i % 2 == 0);
            for (size_t at = 0; at < len; at++)
                cr_assert_eq(heard[at], (uint8_t)at, "byte %zu of %zu", at, len);
            cr_assert_eq(heard[len], 0xee);
        }
    }
}

Test(websocket_frame, no_length_has_two_forms)
{
    static const uint8_t heads[][FRAME_HEAD_MAX_BYTES] = {
        /* Invalid, because this length fits in one byte, but is written in two. */
        {0x82, 0xfe, 0, 125},
        /* Invalid, because this length fits in two bytes, but is written in eight. */
        {0x82, 0xff, 0, 0, 0, 0, 0, 0, 0xff, 0xff},
        {0x82, 0xff, 0x80, 0, 0, 0, 0, 0, 0, 0}, /* a length of more than 63 bits */
        {0x89, 0xfe, 0, 126},                    /* a ping with too much data */
        {0x09, 0x80},                            /* a ping without the FIN bit */
    };

    for (size_t i = 0; i < sizeof heads / sizeof *heads; i++) {
        struct frame frame = {0};
        const uint8_t *input = heads[i];
        size_t len = sizeof heads[i];

        cr_assert_eq(frame_read_head(&frame, &input, &len), FRAME_IS_MALFORMED, "number %zu", i);
    }
}

// SPDX-License-Identifier: Apache-2.0
/* bytes.h - reads and writes the fields of what nodes send each other about messages
 *
 * Numbers are big endian. A text has its length in front of it. */
#pragma once

#include <stdint.h>

#include "base/big_endian.h"
#include "base/buffer.h"

struct bytes_reader {
    struct span rest;
    bool is_short; /* a field was cut off, so it and all later ones were returned as 0 or empty */
};

static inline void bytes_put_number(struct buffer *out, uint64_t number, unsigned size)
{
    while (size-- > 0)
        buffer_add(out, &(uint8_t){(uint8_t)(number >> 8 * size)}, 1);
}

static inline void bytes_put_text(struct buffer *out, struct span text, unsigned length_size)
{
    bytes_put_number(out, text.len, length_size);
    buffer_add_span(out, text);
}

static inline struct span bytes_take(struct bytes_reader *reader, uint64_t len)
{
    struct span all = reader->rest;

    reader->is_short |= len > all.len;
    if (reader->is_short || len == 0)
        return span_of("", 0);
    reader->rest = span_of(all.data + len, all.len - (size_t)len);
    return span_of(all.data, (size_t)len);
}

static inline uint64_t bytes_take_number(struct bytes_reader *reader, unsigned size)
{
    struct span field = bytes_take(reader, size);

    return big_endian_get(field.data, field.len);
}

static inline struct span bytes_take_text(struct bytes_reader *reader, unsigned length_size)
{
    return bytes_take(reader, bytes_take_number(reader, length_size));
}

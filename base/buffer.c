// SPDX-License-Identifier: Apache-2.0
/* buffer.c - a byte buffer that grows up to a limit */
#include "base/buffer.h"

#include <assert.h>

#include "base/ascii.h"
#include "base/mem.h"

#define BUFFER_FIRST_BYTES 256

void buffer_init(struct buffer *buffer, size_t max)
{
    *buffer = (struct buffer){.max = max};
}

void buffer_init_in(struct buffer *buffer, char *room, size_t size)
{
    *buffer = (struct buffer){.data = room, .capacity = size, .max = size};
}

void buffer_free(struct buffer *buffer)
{
    mem_free(buffer->data);
    buffer_init(buffer, buffer->max);
}

void buffer_clear(struct buffer *buffer)
{
    buffer->len = 0;
    buffer->is_full = false;
}

static void buffer_grow(struct buffer *buffer, size_t needed)
{
    size_t capacity = buffer->capacity == 0 ? BUFFER_FIRST_BYTES : buffer->capacity;

    while (capacity < needed)
        capacity *= 2;
    if (capacity > buffer->max)
        capacity = buffer->max;
    buffer->data = mem_resize(buffer->data, capacity);
    buffer->capacity = capacity;
}

char *buffer_extend(struct buffer *buffer, size_t len)
{
    assert(buffer->len <= buffer->capacity && buffer->capacity <= buffer->max);
    if (buffer->is_full || len > buffer->max - buffer->len) {
        buffer->is_full = true;
        return NULL;
    }
    if (len > buffer->capacity - buffer->len)
        buffer_grow(buffer, buffer->len + len);
    char *room = buffer->data + buffer->len;
    buffer->len += len;
    return room;
}

void buffer_add_lower(struct buffer *buffer, struct span text)
{
    char *room = text.len > 0 ? buffer_extend(buffer, text.len) : NULL;

    for (size_t i = 0; room != NULL && i < text.len; i++)
        room[i] = (char)ascii_lower(text.data[i]);
}

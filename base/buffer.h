// SPDX-License-Identifier: Apache-2.0
/* buffer.h - a byte buffer that grows up to a limit
 *
 * Callers do not need to check each write. If something does not fit, it is dropped completely,
 * together with everything after it, and is_full is set. So checking is_full once at the end is
 * enough. */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <string.h>

#include "base/span.h"

struct buffer {
    char *data; /* NULL before the first write */
    size_t len, capacity, max;
    bool is_full; /* something did not fit, so the content is incomplete */
};

/* Sets the maximum size. Does not allocate any memory yet. */
void buffer_init(struct buffer *, size_t max);
/* Uses the caller's memory instead of allocating. Such a buffer does not grow, and must not be
 * freed. */
void buffer_init_in(struct buffer *, char *room, size_t size);
void buffer_free(struct buffer *);
/* Empties the buffer, but keeps its memory for reuse. */
void buffer_clear(struct buffer *);
/* Makes room for `len` more bytes and returns a pointer to them for the caller to fill. Returns
 * NULL if they do not fit. */
char *buffer_extend(struct buffer *, size_t len);

/* Appends the text with its ASCII letters in lower case. */
void buffer_add_lower(struct buffer *, struct span text);

/* Inline, because most writes are short and have a length known at compile time. */
static inline void buffer_add(struct buffer *buffer, const void *data, size_t len)
{
    if (len == 0)
        return;
    if (!buffer->is_full && len <= buffer->capacity - buffer->len) {
        memcpy(buffer->data + buffer->len, data, len);
        buffer->len += len;
    } else {
        char *room = buffer_extend(buffer, len);
        if (room != NULL)
            memcpy(room, data, len);
    }
}

static inline void buffer_add_text(struct buffer *buffer, const char *text)
{
    buffer_add(buffer, text, strlen(text));
}

static inline void buffer_add_span(struct buffer *buffer, struct span span)
{
    buffer_add(buffer, span.data, span.len);
}

static inline struct span buffer_span(const struct buffer *buffer)
{
    return span_of(buffer->data, buffer->len);
}

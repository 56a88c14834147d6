// SPDX-License-Identifier: Apache-2.0
/* shared_text.c - immutable text with a reference count */
#include "node/system/shared_text.h"

#include <assert.h>
#include <string.h>
#include <unistd.h>

#include "base/mem.h"
#include "node/system/limits.h"

struct shared_text *shared_text_new(struct text_total *total, struct span text)
{
    struct shared_text *shared = mem_resize(NULL, sizeof *shared + text.len);
    char *data = (char *)(shared + 1);

    *shared = (struct shared_text){.total = total, .references = 1, .len = text.len, .data = data};
    if (text.len > 0)
        memcpy(data, text.data, text.len);
    total->bytes += text.len;
    return shared;
}

struct shared_text *shared_text_take(struct text_total *total, struct buffer *buffer)
{
    struct shared_text *shared;

    if (buffer->len <= TEXT_COPIED_MAX_BYTES) {
        shared = shared_text_new(total, buffer_span(buffer));
        buffer_clear(buffer);
        return shared;
    }
    shared = shared_text_new(total, span_of("", 0));
    /* Releases the unused end of the buffer. */
    shared->taken = mem_resize(buffer->data, buffer->len);
    shared->data = shared->taken;
    shared->len = buffer->len;
    total->bytes += buffer->len;
    buffer_init(buffer, buffer->max);
    return shared;
}

struct shared_text *shared_text_retain(struct shared_text *text)
{
    assert(text->references > 0);
    text->references++;
    return text;
}

void shared_text_release(struct shared_text *text)
{
    if (text == NULL || --text->references > 0)
        return;
    if (text->file != NULL) {
        close(text->file->number);
        mem_free(text->file);
        text->total->bytes -= text->len;
        text->total->files--;
    }
    assert(text->total->bytes >= text->len);
    text->total->bytes -= text->len;
    if (text->reading != NULL)
        text->reading->free(text->reading);
    mem_free(text->taken);
    mem_free(text);
}

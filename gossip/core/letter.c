// SPDX-License-Identifier: Apache-2.0
/* letter.c - a message from one peer to another */
#include "gossip/core/letter.h"

#include <assert.h>

#include "base/mem.h"

/* Does not initialise the text: zeroing a megabyte takes as long as copying it. */
static struct letter *letter_begin(struct span from, struct span to, size_t text_len)
{
    struct letter *letter = mem_resize(NULL, sizeof *letter + from.len + to.len + text_len);
    atomic_init(&letter->references, 1);
    letter->from_len = (uint32_t)from.len;
    letter->to_len = (uint32_t)to.len;
    letter->text_len = (uint32_t)text_len;
    letter->streams = 0;
    if (from.len > 0)
        memcpy(letter->bytes, from.data, from.len);
    if (to.len > 0)
        memcpy(letter->bytes + from.len, to.data, to.len);
    return letter;
}

struct letter *letter_new(struct span from, struct span to, size_t text_len)
{
    struct letter *letter = letter_begin(from, to, text_len);

    memset(letter->bytes + from.len + to.len, 0, text_len);
    return letter;
}

struct letter *letter_with_text(struct span from, struct span to, struct span text)
{
    struct letter *letter = letter_begin(from, to, text.len);

    letter_write(letter, 0, text);
    return letter;
}

struct letter *letter_of_parts(struct span head, struct span rest)
{
    struct letter *letter = letter_begin(span_of("", 0), span_of("", 0), head.len + rest.len);

    letter_write(letter, 0, head);
    letter_write(letter, head.len, rest);
    return letter;
}

struct letter *letter_of_text(struct span text)
{
    return letter_with_text(span_of("", 0), span_of("", 0), text);
}

struct letter *letter_retain(struct letter *letter)
{
    atomic_fetch_add_explicit(&letter->references, 1, memory_order_relaxed);
    return letter;
}

void letter_release(struct letter *letter)
{
    if (letter != NULL &&
        atomic_fetch_sub_explicit(&letter->references, 1, memory_order_acq_rel) == 1)
        mem_free(letter);
}

void letter_write(struct letter *letter, size_t at, struct span part)
{
    assert(at <= letter->text_len && part.len <= letter->text_len - at);
    if (part.len > 0)
        memcpy(letter->bytes + letter->from_len + letter->to_len + at, part.data, part.len);
}

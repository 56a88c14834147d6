// SPDX-License-Identifier: Apache-2.0
/* shared_text.h - immutable text with a reference count
 *
 * The count is not atomic, so a text must not be shared between threads. */
#pragma once

#include <stddef.h>

#include "base/buffer.h"
#include "base/span.h"

/* Memory used by all texts of a thread. This must be limited, because clients that read slowly can
 * hold on to large responses that were replaced long ago. */
struct text_total {
    size_t bytes, files;
};

/* A memfd that contains HTTP headers and the text, so that sendfile() can send both
 * (node/http/answer_file.h). */
struct text_file {
    int number;
    size_t head_len;
    char head[];
};

/* Something that was read from a text, such as its decrypted form. This is the first member of a
 * struct with the result. */
struct text_reading {
    void (*free)(struct text_reading *);
};

struct shared_text {
    struct text_total *total; /* NULL for shared_text_lasting */
    unsigned references;
    /* Number of times that the text was sent. Texts that are sent often are copied to a memfd,
     * because sendfile() is faster than send(). */
    unsigned uses;
    struct text_file *file; /* owned, or NULL */
    size_t len;
    const char *data;
    /* Owned: memory that `data` points to, or NULL if the text directly follows this struct. */
    char *taken;
    struct text_reading *reading; /* owned, or NULL */
};

/* Returns a text for bytes that never go away, such as a built-in file. Its first reference is
 * never released, so the text is never freed. */
static inline struct shared_text shared_text_lasting(struct span text)
{
    return (struct shared_text){.references = 1, .len = text.len, .data = (const char *)text.data};
}
/* Creates a copy of the text with one reference, which the caller owns. */
struct shared_text *shared_text_new(struct text_total *, struct span text);
/* Like shared_text_new, but takes the text from a buffer, which is empty afterwards. Large texts
 * are not copied. */
struct shared_text *shared_text_take(struct text_total *, struct buffer *);
struct shared_text *shared_text_retain(struct shared_text *);
/* Releases a reference and frees the text if it was the last one. NULL is allowed. */
void shared_text_release(struct shared_text *);

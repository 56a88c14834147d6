// SPDX-License-Identifier: Apache-2.0
/* letter.h - a message from one peer to another. The core does not interpret its bytes, and shares
 * the letter with the host program by reference counting. */
#pragma once

#include <stdatomic.h>
#include <stddef.h>
#include <stdint.h>

#include "base/span.h"

/* The reference count is atomic because the daemon's HTTP threads also hold references. */
struct letter {
    atomic_uint references;
    uint32_t from_len, to_len, text_len;
    uint32_t streams; /* number of streams that are sending the letter; used only by the core */
    uint8_t bytes[];  /* peer_id of the sender, peer_id of the receiver, text */
};

/* Creates a letter with a zeroed text of this length, to be filled with letter_write. The caller
 * owns the reference. */
struct letter *letter_new(struct span from, struct span to, size_t text_len);
struct letter *letter_with_text(struct span from, struct span to, struct span text);
/* The letter_of_* functions create a letter with text but no sender or receiver. */
struct letter *letter_of_text(struct span);
struct letter *letter_of_parts(struct span head, struct span rest);
struct letter *letter_retain(struct letter *);
/* Drops a reference, and frees the letter if it was the last one. Does nothing for NULL. */
void letter_release(struct letter *);

static inline struct span letter_from(const struct letter *letter)
{
    return span_of(letter->bytes, letter->from_len);
}

static inline struct span letter_to(const struct letter *letter)
{
    return span_of(letter->bytes + letter->from_len, letter->to_len);
}

static inline struct span letter_text(const struct letter *letter)
{
    return span_of(letter->bytes + letter->from_len + letter->to_len, letter->text_len);
}

/* Returns the total length of both peer_ids and the text. */
static inline size_t letter_size(const struct letter *letter)
{
    return (size_t)letter->from_len + letter->to_len + letter->text_len;
}

/* Copies bytes into the text at position `at`, where they must fit. Call this only before sharing
 * the letter. */
void letter_write(struct letter *, size_t at, struct span part);

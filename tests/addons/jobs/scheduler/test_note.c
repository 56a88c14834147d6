// SPDX-License-Identifier: Apache-2.0
/* test_note.c - a malformed job message from another node is rejected */
#include "addons/jobs/scheduler/note.h"

#include <criterion/criterion.h>

#include "gossip/core/letter.h"
#include "tests/support/guard.h"

Test(note, truncated_query_is_rejected)
{
    struct letter *whole =
        note_write(&(struct note){.kind = NOTE_OFFER, .query = span_of_text("archetype=echo")});
    const struct span text = letter_text(whole);
    struct note note;

    for (size_t len = 0; len <= text.len; len++) {
        uint8_t *copy = guard_copy(text.data, len);

        cr_assert_eq(note_read(span_of(copy, len), &note), len == text.len, "%zu bytes", len);
        guard_free(copy, len);
    }
    letter_release(whole);
}

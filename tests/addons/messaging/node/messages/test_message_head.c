// SPDX-License-Identifier: Apache-2.0
/* test_message_head.c - the header of messages between nodes, compared with the example in
 * protocol.md */
#include "addons/messaging/node/messages/message_head.h"

#include <criterion/criterion.h>
#include <string.h>

#include "addons/messaging/node/messages/message_note.h"
#include "tests/support/guard.h"

Test(message_head, its_bytes_are_those_of_the_protocol)
{
    static const uint8_t expected[] = "\x01\x02"
                                      "ab"
                                      "\0\0\x01\0\0\0\0\x05"
                                      "\xff\0\0\0\0\0\0\x07";
    const struct message_head head = {.id = span_of_text("ab"),
                                      .written_ms = (UINT64_C(1) << 40) + 5,
                                      .origin = UINT64_C(0xff00000000000007)};
    uint8_t room[MESSAGE_HEAD_MAX_BYTES];
    struct message_head back;
    struct span data;

    size_t len = message_head_write(&head, room);
    cr_assert(len == sizeof expected - 1 && memcmp(room, expected, len) == 0);
    memcpy(room + len, "{}", 2);
    cr_assert(message_head_read(span_of(room, len + 2), &back, &data));
    cr_assert(span_equal(back.id, head.id) && back.written_ms == head.written_ms &&
              back.origin == head.origin && span_equal(data, span_of_text("{}")));
}

Test(message_head, plain_letters_have_none)
{
    struct message_head head;
    struct span data;

    cr_assert(message_head_read(span_of_text("{\"x\":1}"), &head, &data));
    cr_assert(head.id.len == 0 && data.len == 7);
    cr_assert(message_head_read(span_of_text(""), &head, &data) && data.len == 0);
}

Test(message_head, that_of_a_stranger_is_one_byte)
{
    uint8_t room[MESSAGE_HEAD_MAX_BYTES];
    struct message_head head = {.is_from_stranger = true};
    struct span data;

    cr_assert(message_head_write(&head, room) == 1 && room[0] == 2);
    cr_assert(message_head_read(span_of_text("\x02{}"), &head, &data));
    cr_assert(head.is_from_stranger && head.id.len == 0 && span_equal(data, span_of_text("{}")));
    cr_assert(message_head_read(span_of_text("{}"), &head, &data) && !head.is_from_stranger);
}

Test(message_head, a_head_that_is_cut_is_refused)
{
    static const char whole[] = "\x01\x02"
                                "ab"
                                "\0\0\0\0\0\0\0\0"
                                "\0\0\0\0\0\0\0\0";
    struct message_head head;
    struct span data;

    for (size_t len = 1; len < sizeof whole; len++) {
        uint8_t *bytes = guard_copy(whole, len);
        cr_assert_eq(message_head_read(span_of(bytes, len), &head, &data), len == sizeof whole - 1);
        guard_free(bytes, len);
    }
}

Test(message_head, a_batch_has_the_bytes_of_the_protocol_and_is_refused_if_cut)
{
    static const char whole[] = "\x03\x01\0\0\0\0\0\0\0\x07\0\0\0\0\0\0\0\x08"
                                "\x02m1\0\0\0\0\0\0\0\x05\0\0\0\0\0\0\0\x06"
                                "\x03mia\x01t\0\0\0\x02{}";
    struct message_head head = {.id = span_of_text("m1"),
                                .written_ms = 5,
                                .origin = 6,
                                .from = span_of_text("mia"),
                                .token_id = span_of_text("t")};
    struct span data = span_of_text("{}");
    struct buffer text;

    buffer_init(&text, SIZE_MAX);
    message_batch_begin(&text, &(struct message_batch){.source = 7, .target = 8, .has_more = true});
    message_batch_add(&text, &head, data);
    cr_assert(span_equal(buffer_span(&text), span_of(whole, sizeof whole - 1)));
    buffer_free(&text);
    for (size_t len = 1; len < sizeof whole; len++) {
        uint8_t *bytes = guard_copy(whole, len);
        cr_assert_eq(message_head_read(span_of(bytes, len), &head, &data), len == sizeof whole - 1);
        guard_free(bytes, len);
    }
}

Test(message_head, archetypes_follow_their_message_as_an_entry_of_their_own)
{
    static const char whole[] = "\x03\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0"
                                "\x02m1\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\x02{}"
                                "\x01\n\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\x04web\n"
                                "\x02m2\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\x02{}";
    struct message_head head = {.id = span_of_text("m1"), .archetypes = span_of_text("web\n")};
    struct span data = span_of_text("{}");
    struct message_batch batch = {0};
    struct buffer text;

    buffer_init(&text, SIZE_MAX);
    message_batch_begin(&text, &batch);
    message_batch_add(&text, &head, data);
    message_batch_add(&text, &(struct message_head){.id = span_of_text("m2")}, data);
    cr_assert(span_equal(buffer_span(&text), span_of(whole, sizeof whole - 1)));
    cr_assert(message_batch_read(buffer_span(&text), &batch));
    cr_assert(message_batch_next(&batch, &head, &data));
    cr_assert(span_equal(head.archetypes, span_of_text("web\n")));
    cr_assert(message_batch_next(&batch, &head, &data) && head.archetypes.len == 0);
    cr_assert(!message_batch_next(&batch, &head, &data) && !batch.messages.is_short);
    buffer_free(&text);
}

Test(message_head, a_report_has_the_bytes_of_the_protocol_and_may_have_later_outcomes)
{
    static const char whole[] = "\xf9\x02\0\0\0\0\0\0\0\x07\0\0\0\0\0\0\0\x08"
                                "\x03kai\x03\x02m1\x09\x02m2";
    enum message_outcome outcome;
    struct message_note note;
    struct span id;

    cr_assert(message_note_read(span_of(whole, sizeof whole - 1), &note));
    cr_assert(note.kind == NOTE_REPORT && note.flags == REPORT_LACKS && note.number == 7);
    cr_assert(note.seen_ms == 8 && span_equal(note.receiver, span_of_text("kai")));
    cr_assert(message_note_next(&note, &outcome, &id) && outcome == MESSAGE_OUTCOME_DELETED);
    cr_assert(message_note_next(&note, &outcome, &id) && outcome == MESSAGE_OUTCOME_NONE);
    cr_assert(span_equal(id, span_of_text("m2")) && !message_note_next(&note, &outcome, &id));
}

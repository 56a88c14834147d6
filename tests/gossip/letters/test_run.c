// SPDX-License-Identifier: Apache-2.0
/* test_run.c - letters from one peer to another share a stream to the receiver's home node
 *
 * Actor 0 is the home node of p1. tests/scenario/test_letters.c tests both ends together. */
#include "gossip/letters/run.h"

#include <criterion/criterion.h>

#include "base/big_endian.h"
#include "gossip/core/letter.h"
#include "tests/gossip/stage.h"
#include "tests/support/guard.h"

TestSuite(run, .fini = cast_end);

static struct cast *stage_with_peer(void)
{
    struct cast *stage = stage_new(true);
    stage_fill(stage, 0, 0, 1);
    cast_drain(stage);
    cast_forget(stage);
    return stage;
}

static void send_letter(struct cast *stage, uint64_t request, const char *text)
{
    gossip_send(stage->core, stage->now, request, span_of_text("me"), span_of_text("p1"),
                span_of_text(text), false);
    cast_drain(stage);
}

/* Reads the n-th letter that was sent to the home node. The caller releases it. */
static struct letter *letter_at(struct cast *stage, size_t n, struct run_step *step)
{
    struct letter *letter = run_read(cast_message(stage, 0, WIRE_STREAM, n).stream.bytes, step);
    cr_assert(letter != NULL);
    return letter;
}

static void ack_parts(struct cast *stage, size_t n)
{
    struct stream_part part = cast_message(stage, 0, WIRE_STREAM, n).stream;
    struct wire_message ack = {
        .type = WIRE_STREAM_ACK,
        .stream_ack = {part.lane, part.session, part.number, 0, STREAM_PARTS_AHEAD}};
    cast_say(stage, 0, &ack);
    cast_run(stage, 1);
}

static void say_fate(struct cast *stage, uint64_t part, uint64_t number, enum letter_fate fate,
                     uint64_t returned)
{
    uint8_t bytes[18] = {BODY_LETTER_FATE, (uint8_t)fate};
    size_t len = returned != 0 ? 18 : 10;
    big_endian_put(bytes + 2, number, 8);
    big_endian_put(bytes + 10, returned, 8);
    struct wire_message message = {.type = WIRE_STREAM,
                                   .stream = {.epoch = stage->core->epoch,
                                              .lane = 1,
                                              .session = 1,
                                              .number = part,
                                              .size = len,
                                              .bytes = span_of(bytes, len)}};
    cast_say(stage, 0, &message);
    cast_run(stage, 1);
}

static size_t replies(struct cast *stage, enum gossip_result result)
{
    size_t count = 0;
    for (size_t i = 0; i < stage->event_count; i++)
        count +=
            stage->events[i].kind == GOSSIP_EVENT_REPLY && stage->events[i].reply.result == result;
    return count;
}

Test(run, letters_follow_once_the_home_has_answered)
{
    struct cast *stage = stage_with_peer();
    struct run_step first, second, third;
    send_letter(stage, 1, "one");
    send_letter(stage, 2, "two");
    send_letter(stage, 3, "three");
    cr_assert_eq(cast_heard_count(stage, 0, WIRE_STREAM), 1U);
    ack_parts(stage, 0);
    cr_assert_eq(cast_heard_count(stage, 0, WIRE_STREAM), 3U);
    letter_release(letter_at(stage, 0, &first));
    letter_release(letter_at(stage, 1, &second));
    letter_release(letter_at(stage, 2, &third));
    cr_assert_eq(first.after, 0U);
    cr_assert_eq(second.after, first.number);
    cr_assert_eq(third.after, second.number);
    say_fate(stage, 1, second.number, LETTER_TAKEN, 0);
    cr_assert_eq(replies(stage, RESULT_OK), 2U, "and so the first was taken, too");
    say_fate(stage, 2, third.number, LETTER_TAKEN, 0);
    cr_assert_eq(replies(stage, RESULT_OK), 3U);
}

Test(run, a_returned_letter_is_never_reported_as_delivered)
{
    struct cast *stage = stage_with_peer();
    struct run_step steps[4];
    for (size_t i = 0; i < 4; i++)
        send_letter(stage, 1 + i, "text");
    ack_parts(stage, 0);
    for (size_t i = 0; i < 4; i++)
        letter_release(letter_at(stage, i, &steps[i]));
    say_fate(stage, 1, steps[0].number, LETTER_TAKEN, steps[0].number);
    const struct letter *returned = cast_event(stage, GOSSIP_EVENT_REPLY)->reply.returned;
    cr_assert(returned != NULL && span_equal(letter_text(returned), span_of_text("text")));
    cast_forget(stage);
    /* The outcomes of the second letter, which was returned, and of the third are lost. */
    say_fate(stage, 2, steps[3].number, LETTER_TAKEN, steps[1].number);
    cr_assert_eq(replies(stage, RESULT_LOST), 1U);
    cr_assert_eq(replies(stage, RESULT_OK), 2U);
    cr_assert(cast_event(stage, GOSSIP_EVENT_REPLY)->reply.returned == NULL);
}

Test(run, a_malformed_letter_is_no_letter)
{
    struct run_step step;
    uint8_t bytes[40] = {BODY_LETTER, 1, 1, [10] = 7, [31] = 'a', 'b', 'x'};
    for (size_t len = 1; len <= 34; len++) {
        uint8_t *copy = guard_copy(bytes, len);
        struct letter *letter = run_read(span_of(copy, len), &step);
        cr_assert_eq(letter != NULL, len >= 33, "%zu", len);
        letter_release(letter);
        guard_free(copy, len);
    }
    bytes[10] = 0;
    cr_assert(run_read(span_of(bytes, 34), &step) == NULL, "without a number");
}

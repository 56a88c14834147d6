// SPDX-License-Identifier: Apache-2.0
/* test_host_note.c - notes from one host program to another, and their acknowledgements */
#include "gossip/host_note.h"

#include <criterion/criterion.h>

#include "gossip/core/letter.h"
#include "gossip/membership/members.h"
#include "gossip/stream/stream.h"
#include "tests/gossip/stage.h"

TestSuite(host_note, .fini = cast_end);

/* Sends a note from actor 0's host program to the core's, in parts of at most `part_bytes`. */
static void hear_note(struct cast *stage, uint64_t first_part, uint16_t part_bytes)
{
    static const uint8_t body[] = {BODY_NOTE, 'h', 'i'};
    for (uint16_t at = 0; at < sizeof body; at += part_bytes) {
        uint16_t rest = (uint16_t)(sizeof body - at);
        struct wire_message message = {
            .type = WIRE_STREAM,
            .stream = {.epoch = stage->core->epoch,
                       .lane = 1,
                       .session = 1,
                       .number = first_part + at / part_bytes,
                       .size = at == 0 ? sizeof body : 0,
                       .bytes = span_of(body + at, rest < part_bytes ? rest : part_bytes)}};
        cast_say(stage, 0, &message);
    }
    cast_drain(stage);
}

static struct cast *stage_with_note(uint16_t part_bytes)
{
    struct cast *stage = stage_new(true);
    cast_forget(stage);
    hear_note(stage, 1, part_bytes);
    return stage;
}

/* Sends a note from the core's host program to actor 0's. */
static void tell_host(struct cast *stage, struct span text)
{
    struct gossip_command note = {.kind = GOSSIP_TELL_HOST,
                                  .note = {.node = stage->actors[0].tag, .order = 1, .text = text}};
    gossip_command(stage->core, stage->now, &(struct gossip_command *){&note}, 1);
    cast_drain(stage);
}

static void expect_one_packet_back(uint16_t part_bytes)
{
    struct cast *stage = stage_with_note(part_bytes);
    const struct gossip_event *event = &stage->events[0];
    cr_assert_eq(stage->event_count, 1U);
    cr_assert_eq(event->kind, GOSSIP_EVENT_NOTE);
    cr_assert(span_equal(letter_text(event->note.letter), span_of_text("hi")));
    cr_assert_eq(stage->packet_count, 0U);
    tell_host(stage, span_of_text("hello"));
    cr_assert_eq(stage->packet_count, 1U);
    cr_assert_eq(cast_heard_count(stage, 0, WIRE_STREAM_ACK), 1U);
    cr_assert_eq(cast_heard_count(stage, 0, WIRE_STREAM), 1U);
}

Test(host_note, its_acknowledgement_goes_with_the_answer)
{
    expect_one_packet_back(3);
}

Test(host_note, the_acknowledgement_of_all_its_parts_goes_with_the_answer)
{
    expect_one_packet_back(1);
}

Test(host_note, without_an_answer_it_goes_alone)
{
    struct cast *stage = stage_with_note(3);
    cast_run(stage, STREAM_ACK_MS + 1);
    cr_assert_eq(cast_heard_count(stage, 0, WIRE_STREAM_ACK), 1U);
}

/* An acknowledgement is delayed, so that it can share a packet with an answer. Each one has its own
 * delay, which neither an earlier note's timer nor an unacknowledged answer may shorten. */
Test(host_note, each_acknowledgement_has_its_own_time_to_wait_for_an_answer)
{
    struct cast *stage = stage_with_note(3);
    cast_run(stage, STREAM_ACK_MS - 1);
    tell_host(stage, span_of_text("hello"));
    cast_forget(stage);
    hear_note(stage, 2, 3);
    cast_run(stage, STREAM_ACK_MS - 1);
    cr_assert_eq(cast_heard_count(stage, 0, WIRE_STREAM_ACK), 0U);
    cast_run(stage, 1);
    cr_assert_eq(cast_heard_count(stage, 0, WIRE_STREAM_ACK), 1U);
}

Test(host_note, a_kilobyte_takes_one_packet_where_large_ones_have_arrived)
{
    static const uint8_t text[1050];
    struct cast *stage = stage_new(true);
    cast_answer_all(stage, true);
    tell_host(stage, span_of(text, sizeof text));
    cast_run(stage, 20);
    cast_forget(stage);
    tell_host(stage, span_of(text, sizeof text));
    cr_assert_eq(stage->packet_count, 1U);
}

/* The note is as long as a stream allows, but the node adds a header, which makes it too long. The
 * sending host must be notified that the note is lost. */
Test(host_note, one_that_no_stream_carries_is_said_to_be_lost)
{
    static uint8_t text[STREAM_BODY_MAX_BYTES];
    struct cast *stage = stage_new(true);
    cast_forget(stage);
    tell_host(stage, span_of(text, sizeof text));
    cr_assert_eq(stage->event_count, 1U);
    cr_assert_eq(stage->events[0].kind, GOSSIP_EVENT_NOTE);
    cr_assert_null(stage->events[0].note.letter);
}

static void tell_host_with_reply(struct cast *stage, size_t bytes)
{
    static uint8_t text[STREAM_BODY_MAX_BYTES];
    struct gossip_command note = {
        .kind = GOSSIP_TELL_HOST,
        .request = 7,
        .note = {.node = stage->actors[0].tag, .text = span_of(text, bytes)}};
    cast_forget(stage);
    gossip_command(stage->core, stage->now, &(struct gossip_command *){&note}, 1);
    cast_drain(stage);
}

Test(host_note, reply_follows_the_acknowledgement_or_the_loss)
{
    struct cast *stage = stage_new(true);
    tell_host_with_reply(stage, 10);
    cr_assert_eq(cast_event_count(stage, GOSSIP_EVENT_REPLY), 0U);
    struct wire_message ack = {.type = WIRE_STREAM_ACK,
                               .stream_ack = {.lane = 1, .session = 1, .upto = 1, .room = 8}};
    cast_say(stage, 0, &ack);
    cast_drain(stage);
    cr_assert_eq(cast_event_count(stage, GOSSIP_EVENT_REPLY), 1U);
    tell_host_with_reply(stage, STREAM_BODY_MAX_BYTES);
    cr_assert_eq(cast_event_count(stage, GOSSIP_EVENT_REPLY), 1U);
}

Test(host_note, lane_that_is_full_of_group_messages_still_accepts_notes)
{
    static uint8_t text[STREAM_LANE_MAX_BYTES / 8];
    struct cast *stage = stage_new(true);
    struct member *member = members_find(stage->core, stage->actors[0].tag);
    struct body body = {.letter = letter_of_text(span_of(text, sizeof text)), .lane = 1};
    while (stream_send(stage->core, member, &body))
        letter_retain(body.letter);
    letter_release(body.letter);
    tell_host_with_reply(stage, STREAM_TEXT_MAX_BYTES);
    cr_assert_eq(cast_event_count(stage, GOSSIP_EVENT_NOTE), 0U, "no loss is reported");
}

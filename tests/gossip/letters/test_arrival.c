// SPDX-License-Identifier: Apache-2.0
/* test_arrival.c - a letter (a message between peers) is delivered once, whole, and only at its
 * receiver's home node
 *
 * The core is bob's home node. Actors 0 and 1 forward letters from alice and others to him. */
#include "gossip/letters/arrival.h"

#include <criterion/criterion.h>
#include <stdio.h>

#include "gossip/records/registry.h"
#include "tests/gossip/lone.h"
#include "tests/gossip/stage.h"

TestSuite(arrival, .fini = cast_end);

static uint8_t text[LETTER_PARTED_MAX_BYTES];

static uint64_t seq_of(const struct cast *stage, const char *peer_id)
{
    return entry_order(peer_winner(stage->core, registry_peer(stage->core, span_of_text(peer_id))))
        .seq;
}

static struct cast *bobs_home(void)
{
    struct cast *stage = stage_new(true);
    for (size_t i = 0; i < sizeof text; i++)
        text[i] = (uint8_t)(i * 7 + i / 256);
    cr_assert_eq(lone_register_id(stage, "bob", 300).result, RESULT_OK);
    cast_run(stage, 100);
    cast_forget(stage);
    return stage;
}

/* Returns one part of a letter from alice to bob. */
static struct wire_message part_of(const struct cast *stage, uint64_t number, size_t size,
                                   size_t index)
{
    size_t at = index * LETTER_PART_BYTES, rest = size - at;
    return (struct wire_message){
        .type = WIRE_LETTER,
        .letter = {.number = number,
                   .epoch = stage->core->epoch,
                   .seq = seq_of(stage, "bob"),
                   .left_ms = LETTER_WAIT_MS,
                   .size = size,
                   .index = index,
                   .from = span_of_text("alice"),
                   .to = span_of_text("bob"),
                   .part = span_of(text + at, rest < LETTER_PART_BYTES ? rest : LETTER_PART_BYTES)},
    };
}

static void say(struct cast *stage, size_t actor, struct wire_message message)
{
    cast_say(stage, actor, &message);
    cast_drain(stage);
}

static void host_answers(struct cast *stage, bool is_taken)
{
    gossip_letter_answer(stage->core, stage->now,
                         cast_event(stage, GOSSIP_EVENT_LETTER)->letter.number, is_taken);
    cast_drain(stage);
}

/* Returns the delivery result in the last LETTER_ACK that this actor received. */
static uint64_t fate_at(const struct cast *stage, size_t actor)
{
    size_t count = cast_heard_count(stage, actor, WIRE_LETTER_ACK);
    cr_assert_gt(count, 0U);
    return cast_message(stage, actor, WIRE_LETTER_ACK, count - 1).letter_ack.fate;
}

Test(arrival, a_letter_is_offered_once_when_its_last_part_is_here)
{
    struct cast *stage = bobs_home();
    size_t size = 2 * LETTER_PART_BYTES + 10;
    say(stage, 0, part_of(stage, 5, size, 2));
    say(stage, 0, part_of(stage, 5, size, 0));
    say(stage, 0, part_of(stage, 5, size, 0));
    cr_assert_eq(cast_event_count(stage, GOSSIP_EVENT_LETTER), 0U);
    cr_assert_eq(cast_message(stage, 0, WIRE_LETTER_ACK, 2).letter_ack.parts[0], 5U);
    say(stage, 0, part_of(stage, 5, size, 1));
    say(stage, 0, part_of(stage, 5, size, 1));
    cr_assert_eq(cast_event_count(stage, GOSSIP_EVENT_LETTER), 1U);
    const struct letter *letter = cast_event(stage, GOSSIP_EVENT_LETTER)->letter.letter;
    cr_assert(span_equal(letter_text(letter), span_of(text, size)));
    cr_assert(span_equal(letter_from(letter), span_of_text("alice")));
    cr_assert(span_equal(letter_to(letter), span_of_text("bob")));
    cr_assert_eq(fate_at(stage, 0), LETTER_PENDING);
    host_answers(stage, true);
    cr_assert_eq(fate_at(stage, 0), LETTER_TAKEN);
}

Test(arrival, a_letter_that_comes_again_is_answered_and_not_delivered)
{
    struct cast *stage = bobs_home();
    say(stage, 0, part_of(stage, 5, 10, 0));
    host_answers(stage, true);
    cast_forget(stage);
    cast_run(stage, LETTER_WAIT_MS + LETTER_GRACE_MS);
    say(stage, 0, part_of(stage, 5, 10, 0));
    cr_assert_eq(fate_at(stage, 0), LETTER_TAKEN);
    say(stage, 0, part_of(stage, 4, 10, 0));
    cr_assert_eq(cast_heard_count(stage, 0, WIRE_LETTER_ACK), 1U, "an older one is nothing");
    cr_assert_eq(cast_event_count(stage, GOSSIP_EVENT_LETTER), 0U);
}

/* Alice's node sends a newer letter only after it has given up on the older one, which must not be
 * delivered after that. */
Test(arrival, a_newer_letter_ends_the_one_that_waits)
{
    struct cast *stage = bobs_home();
    say(stage, 0, part_of(stage, 5, 10, 0));
    host_answers(stage, false);
    say(stage, 0, part_of(stage, 6, 11, 0));
    cr_assert_eq(cast_event(stage, GOSSIP_EVENT_LETTER)->letter.letter->text_len, 11U);
    host_answers(stage, true);
    cast_forget(stage);
    cast_run(stage, LETTER_WAIT_MS);
    cr_assert_eq(cast_event_count(stage, GOSSIP_EVENT_LETTER), 0U);
}

/* The node has not yet accepted or rejected the first message, so the second one must wait. */
Test(arrival, a_newer_letter_waits_while_the_host_has_the_one_before)
{
    struct cast *stage = bobs_home();
    say(stage, 0, part_of(stage, 5, 10, 0));
    say(stage, 0, part_of(stage, 6, 11, 0));
    cr_assert_eq(cast_event_count(stage, GOSSIP_EVENT_LETTER), 1U);
    host_answers(stage, true);
    say(stage, 0, part_of(stage, 6, 11, 0));
    cr_assert_eq(cast_event(stage, GOSSIP_EVENT_LETTER)->letter.letter->text_len, 11U);
    host_answers(stage, true);
}

Test(arrival, a_letter_is_offered_again_until_its_time_is_over)
{
    struct cast *stage = bobs_home();
    say(stage, 0, part_of(stage, 5, 10, 0));
    size_t offers = 1;
    for (; fate_at(stage, 0) == LETTER_PENDING; cast_run(stage, 1)) {
        if (cast_event_count(stage, GOSSIP_EVENT_LETTER) < offers)
            continue;
        cr_assert_lt(stage->now.mono_ms, (uint64_t)CAST_MONO_MS + 1000 + LETTER_WAIT_MS);
        host_answers(stage, false);
        offers++;
    }
    cr_assert_eq(fate_at(stage, 0), LETTER_REFUSED);
    cr_assert_gt(offers, 10U);
    cr_assert_lt(offers, 30U);
}

Test(arrival, only_the_record_that_named_this_home_brings_letters_here)
{
    struct cast *stage = bobs_home();
    struct wire_message message = part_of(stage, 5, 10, 0);
    message.letter.seq--;
    say(stage, 0, message);
    cr_assert_eq(fate_at(stage, 0), LETTER_REFUSED);
    message = part_of(stage, 6, 10, 0);
    message.letter.to = span_of_text("nobody");
    say(stage, 0, message);
    cr_assert_eq(fate_at(stage, 0), LETTER_REFUSED);
    cr_assert_eq(cast_event_count(stage, GOSSIP_EVENT_LETTER), 0U);
}

Test(arrival, a_letter_is_refused_when_its_receiver_goes_elsewhere)
{
    struct cast *stage = bobs_home();
    say(stage, 0, part_of(stage, 5, 10, 0));
    host_answers(stage, false);
    cr_assert_eq(lone_deregister(stage, "bob", NULL).result, RESULT_OK);
    cast_run(stage, LETTER_LOOK_MS);
    cr_assert_eq(fate_at(stage, 0), LETTER_REFUSED);
}

Test(arrival, what_was_for_an_earlier_life_may_have_been_delivered)
{
    struct cast *stage = bobs_home();
    struct wire_message message = part_of(stage, 5, 10, 0);
    message.letter.epoch--;
    say(stage, 0, message);
    cr_assert_eq(fate_at(stage, 0), LETTER_LOST);
    cr_assert_eq(cast_event_count(stage, GOSSIP_EVENT_LETTER), 0U);
}

Test(arrival, malformed_parts_have_no_effect)
{
    struct cast *stage = bobs_home();
    struct wire_message good = part_of(stage, 5, LETTER_PART_BYTES + 10, 1), bad[7];
    for (size_t i = 0; i < 7; i++)
        bad[i] = good;
    bad[0].letter.number = 0;
    bad[1].letter.size = LETTER_PARTED_MAX_BYTES + 1;
    bad[2].letter.index = 2;
    bad[3].letter.part.len = 9;
    bad[4].letter.part.len = 11;
    bad[5].letter.from = span_of_text("");
    bad[6].letter.to = span_of_text("b\nb");
    for (size_t i = 0; i < 7; i++)
        say(stage, 0, bad[i]);
    cr_assert_eq(stage->core->stats.drops[DROP_MALFORMED], 7U);
    cr_assert_eq(stage->core->letters->arrival_count, 0U);
    say(stage, 0, good);
    cr_assert_eq(stage->core->letters->arrival_count, 1U);
}

/* The second part names a different total size than the first, so it belongs to a different
 * letter. */
Test(arrival, parts_of_two_letters_are_never_put_together)
{
    struct cast *stage = bobs_home();
    say(stage, 0, part_of(stage, 5, LETTER_PART_BYTES + 10, 0));
    say(stage, 0, part_of(stage, 5, LETTER_PART_BYTES + 11, 1));
    cr_assert_eq(cast_event_count(stage, GOSSIP_EVENT_LETTER), 0U);
    say(stage, 1, part_of(stage, 5, LETTER_PART_BYTES + 10, 1));
    cr_assert_eq(cast_event_count(stage, GOSSIP_EVENT_LETTER), 0U, "of another node's alice");
}

/* If a peer reads nothing, further letters to it are not answered, so that they are resent later.
 * Letters to other peers must still arrive. */
Test(arrival, a_reader_that_takes_nothing_holds_up_its_own_letters_alone)
{
    struct cast *stage = bobs_home();
    char from[16];
    cr_assert_eq(lone_register_id(stage, "carol", 300).result, RESULT_OK);
    for (size_t i = 0; i <= LETTERS_PER_PEER_MAX; i++) {
        struct wire_message message = part_of(stage, 5 + i, 10, 0);
        snprintf(from, sizeof from, "a%zu", i);
        message.letter.from = span_of_text(from);
        say(stage, 0, message);
    }
    cr_assert_eq(cast_event_count(stage, GOSSIP_EVENT_LETTER), (size_t)LETTERS_PER_PEER_MAX);
    cr_assert_eq(cast_heard_count(stage, 0, WIRE_LETTER_ACK), (size_t)LETTERS_PER_PEER_MAX);
    struct wire_message message = part_of(stage, 1000, 10, 0);
    message.letter.to = span_of_text("carol");
    message.letter.seq = seq_of(stage, "carol");
    say(stage, 0, message);
    cr_assert_eq(cast_event_count(stage, GOSSIP_EVENT_LETTER), (size_t)LETTERS_PER_PEER_MAX + 1);
}

Test(arrival, pairs_are_forgotten_in_time)
{
    struct cast *stage = bobs_home();
    say(stage, 0, part_of(stage, 5, 10, 0));
    host_answers(stage, true);
    cast_run(stage, LETTER_REMEMBER_MS - 1);
    cr_assert_eq(stage->core->letters->arrival_count, 1U);
    cast_run(stage, 2);
    cr_assert_eq(stage->core->letters->arrival_count, 0U);
}

Test(arrival, a_letter_to_a_peer_of_the_same_node_needs_no_packet)
{
    struct cast *stage = bobs_home();
    gossip_send(stage->core, stage->now, 99, span_of_text("alice"), span_of_text("bob"),
                span_of(text, LETTER_PARTED_MAX_BYTES), false);
    cast_drain(stage);
    const struct letter *letter = cast_event(stage, GOSSIP_EVENT_LETTER)->letter.letter;
    cr_assert(span_equal(letter_text(letter), span_of(text, LETTER_PARTED_MAX_BYTES)));
    host_answers(stage, true);
    cr_assert_eq(cast_event(stage, GOSSIP_EVENT_REPLY)->reply.request, 99U);
    cr_assert_eq(cast_event(stage, GOSSIP_EVENT_REPLY)->reply.result, RESULT_OK);
    cr_assert_eq(cast_count(stage, WIRE_LETTER), 0U);
}

// SPDX-License-Identifier: Apache-2.0
/* test_arrival.c - a letter (a message between peers) is delivered once, whole, and only at its
 * receiver's home node
 *
 * The core is bob's home node. Actor 0 forwards letters from alice and others to him. */
#include "gossip/letters/arrival.h"

#include <criterion/criterion.h>
#include <stdio.h>
#include <string.h>

#include "base/big_endian.h"
#include "gossip/core/letter.h"
#include "gossip/letters/run.h"
#include "gossip/records/registry.h"
#include "tests/gossip/lone.h"
#include "tests/gossip/stage.h"

TestSuite(arrival, .fini = cast_end);

static uint8_t text[64u << 10];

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

/* Sends the first letter of a run. Its text has `len` bytes. */
static void say_to(struct cast *stage, const char *from, const char *to, uint64_t seq,
                   uint64_t number, size_t len)
{
    static uint64_t part;
    enum { HEAD_BYTES = 31 };
    uint8_t body[128] = {BODY_LETTER, (uint8_t)strlen(from), (uint8_t)strlen(to)};
    size_t at = (size_t)HEAD_BYTES + body[1] + body[2];
    big_endian_put(body + 3, number, 8);
    big_endian_put(body + 19, seq, 8);
    big_endian_put(body + 27, LETTER_WAIT_MS, 4);
    memcpy(body + HEAD_BYTES, from, body[1]);
    memcpy(body + HEAD_BYTES + body[1], to, body[2]);
    memcpy(body + at, text, len);
    struct wire_message message = {.type = WIRE_STREAM,
                                   .stream = {.epoch = stage->core->epoch,
                                              .lane = 1,
                                              .session = 1,
                                              .number = ++part,
                                              .size = at + len,
                                              .bytes = span_of(body, at + len)}};
    cast_say(stage, 0, &message);
    cast_drain(stage);
}

static void say(struct cast *stage, uint64_t number, size_t len)
{
    say_to(stage, "alice", "bob", seq_of(stage, "bob"), number, len);
}

static void host_answers(struct cast *stage, bool is_taken)
{
    gossip_letter_answer(stage->core, stage->now,
                         cast_event(stage, GOSSIP_EVENT_LETTER)->letter.number, is_taken);
    cast_drain(stage);
}

/* Returns the outcome that the core has reported for this letter. */
static enum letter_fate fate_of(const struct cast *stage, uint64_t number)
{
    struct wire_message message;
    struct run_outcome outcome;
    for (size_t i = 0; cast_heard(stage, 0, WIRE_STREAM, i, &message); i++)
        if (run_read_fate(message.stream.bytes, &outcome) && outcome.number == number)
            return outcome.fate;
    return LETTER_PENDING;
}

Test(arrival, a_letter_is_offered_once_and_its_outcome_is_reported)
{
    struct cast *stage = bobs_home();
    say(stage, 5, 10);
    cr_assert_eq(cast_event_count(stage, GOSSIP_EVENT_LETTER), 1U);
    const struct letter *letter = cast_event(stage, GOSSIP_EVENT_LETTER)->letter.letter;
    cr_assert(span_equal(letter_text(letter), span_of(text, 10)));
    cr_assert(span_equal(letter_from(letter), span_of_text("alice")));
    cr_assert(span_equal(letter_to(letter), span_of_text("bob")));
    cr_assert_eq(fate_of(stage, 5), LETTER_PENDING);
    host_answers(stage, true);
    cr_assert_eq(fate_of(stage, 5), LETTER_TAKEN);
    cast_run(stage, LETTER_WAIT_MS);
    cr_assert_eq(cast_event_count(stage, GOSSIP_EVENT_LETTER), 1U);
}

/* Alice's node sends a newer letter only after it has given up on the older one, which must not be
 * delivered after that. */
Test(arrival, a_newer_letter_ends_the_one_that_waits)
{
    struct cast *stage = bobs_home();
    say(stage, 5, 10);
    host_answers(stage, false);
    say(stage, 6, 11);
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
    say(stage, 5, 10);
    say(stage, 6, 11);
    cr_assert_eq(cast_event_count(stage, GOSSIP_EVENT_LETTER), 1U);
    host_answers(stage, true);
    cr_assert_eq(cast_event(stage, GOSSIP_EVENT_LETTER)->letter.letter->text_len, 11U);
    host_answers(stage, true);
}

Test(arrival, a_letter_is_offered_again_until_its_time_is_over)
{
    struct cast *stage = bobs_home();
    say(stage, 5, 10);
    size_t offers = 1;
    for (; fate_of(stage, 5) == LETTER_PENDING; cast_run(stage, 1)) {
        if (cast_event_count(stage, GOSSIP_EVENT_LETTER) < offers)
            continue;
        cr_assert_lt(stage->now.mono_ms, (uint64_t)CAST_MONO_MS + 1000 + LETTER_WAIT_MS);
        host_answers(stage, false);
        offers++;
    }
    cr_assert_eq(fate_of(stage, 5), LETTER_REFUSED);
    cr_assert_gt(offers, 10U);
    cr_assert_lt(offers, 30U);
}

Test(arrival, only_the_record_that_named_this_home_brings_letters_here)
{
    struct cast *stage = bobs_home();
    say_to(stage, "alice", "bob", seq_of(stage, "bob") - 1, 5, 10);
    cr_assert_eq(fate_of(stage, 5), LETTER_REFUSED);
    say_to(stage, "alice", "nobody", seq_of(stage, "bob"), 6, 10);
    cr_assert_eq(fate_of(stage, 6), LETTER_REFUSED);
    cr_assert_eq(cast_event_count(stage, GOSSIP_EVENT_LETTER), 0U);
}

Test(arrival, a_letter_is_refused_when_its_receiver_goes_elsewhere)
{
    struct cast *stage = bobs_home();
    say(stage, 5, 10);
    host_answers(stage, false);
    cr_assert_eq(lone_deregister(stage, "bob", NULL).result, RESULT_OK);
    cast_run(stage, LETTER_LOOK_MS);
    cr_assert_eq(fate_of(stage, 5), LETTER_REFUSED);
}

/* If a peer reads nothing, further letters to it are sent again later. Letters to other peers must
 * still arrive. */
Test(arrival, a_reader_that_takes_nothing_holds_up_its_own_letters_alone)
{
    struct cast *stage = bobs_home();
    char from[16];
    cr_assert_eq(lone_register_id(stage, "carol", 300).result, RESULT_OK);
    for (size_t i = 0; i <= LETTERS_PER_PEER_MAX; i++) {
        snprintf(from, sizeof from, "a%zu", i);
        say_to(stage, from, "bob", seq_of(stage, "bob"), 5 + i, 10);
    }
    cr_assert_eq(cast_event_count(stage, GOSSIP_EVENT_LETTER), (size_t)LETTERS_PER_PEER_MAX);
    cr_assert_eq(fate_of(stage, 5 + LETTERS_PER_PEER_MAX), LETTER_NO_ROOM);
    say_to(stage, "alice", "carol", seq_of(stage, "carol"), 1000, 10);
    cr_assert_eq(cast_event_count(stage, GOSSIP_EVENT_LETTER), (size_t)LETTERS_PER_PEER_MAX + 1);
}

Test(arrival, pairs_are_forgotten_in_time)
{
    struct cast *stage = bobs_home();
    say(stage, 5, 10);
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
                span_of(text, sizeof text), false);
    cast_drain(stage);
    const struct letter *letter = cast_event(stage, GOSSIP_EVENT_LETTER)->letter.letter;
    cr_assert(span_equal(letter_text(letter), span_of(text, sizeof text)));
    host_answers(stage, true);
    cr_assert_eq(cast_event(stage, GOSSIP_EVENT_REPLY)->reply.request, 99U);
    cr_assert_eq(cast_event(stage, GOSSIP_EVENT_REPLY)->reply.result, RESULT_OK);
    cr_assert_eq(cast_count(stage, WIRE_STREAM), 0U);
}

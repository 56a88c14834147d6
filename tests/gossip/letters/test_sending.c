// SPDX-License-Identifier: Apache-2.0
/* test_sending.c - a letter (a message between peers) goes to one home node at a time and gets
 * exactly one receipt
 *
 * Actor 0 is the home node of p1, p2 and p3. test_run.c has the tests of several letters in flight.
 */
#include "gossip/letters/sending.h"

#include <criterion/criterion.h>

#include "base/big_endian.h"
#include "gossip/core/letter.h"
#include "gossip/letters/run.h"
#include "gossip/records/logs.h"
#include "tests/gossip/stage.h"

TestSuite(sending, .fini = cast_end);

static uint8_t text[LETTER_MAX_BYTES + 1];

static struct cast *stage_with_peers(void)
{
    struct cast *stage = stage_new(true);
    stage_fill(stage, 0, 0, 3);
    cast_drain(stage);
    cast_forget(stage);
    return stage;
}

static void send(struct cast *stage, uint64_t request, const char *to, size_t len)
{
    gossip_send(stage->core, stage->now, request, span_of_text("me"), span_of_text(to),
                span_of(text, len), false);
    cast_drain(stage);
}

/* Counts the replies to a request. Sets *result to the result in the last one. */
static size_t receipts(const struct cast *stage, uint64_t request, enum gossip_result *result)
{
    size_t count = 0;
    for (size_t i = 0; i < stage->event_count; i++) {
        const struct gossip_event *event = &stage->events[i];
        if (event->kind != GOSSIP_EVENT_REPLY || event->reply.request != request)
            continue;
        *result = event->reply.result;
        count++;
    }
    return count;
}

static bool has_ended(const struct cast *stage, uint64_t request, enum gossip_result as)
{
    enum gossip_result result = RESULTS;
    return receipts(stage, request, &result) == 1 && result == as;
}

static bool is_open(const struct cast *stage, uint64_t request)
{
    enum gossip_result result;
    return receipts(stage, request, &result) == 0;
}

/* Returns the first letter to this peer that the actor has received. Its number is 0 if there is
 * none. */
static struct run_step letter_to_peer(const struct cast *stage, size_t actor, const char *to)
{
    struct wire_message message;
    struct run_step step;
    for (size_t i = 0; cast_heard(stage, actor, WIRE_STREAM, i, &message); i++) {
        struct letter *letter = run_read(message.stream.bytes, &step);
        bool is_found = letter != NULL && span_equal(letter_to(letter), span_of_text(to));
        letter_release(letter);
        if (is_found)
            return step;
    }
    return (struct run_step){0};
}

static void say_fate(struct cast *stage, size_t actor, uint64_t number, unsigned fate)
{
    static uint64_t parts[STAGE_ACTORS];
    uint8_t bytes[10] = {BODY_LETTER_FATE, (uint8_t)fate};
    big_endian_put(bytes + 2, number, 8);
    struct wire_message message = {.type = WIRE_STREAM,
                                   .stream = {.epoch = stage->core->epoch,
                                              .lane = 1,
                                              .session = 1,
                                              .number = ++parts[actor],
                                              .size = sizeof bytes,
                                              .bytes = span_of(bytes, sizeof bytes)}};
    cast_say(stage, actor, &message);
    cast_drain(stage);
}

/* Registers p1 with actor 1, whose record is newer than that of actor 0. */
static void moves(struct cast *stage)
{
    stage_fill(stage, 1, 0, 1);
    cast_drain(stage);
}

Test(sending, a_letter_goes_to_its_receivers_home_and_nowhere_else)
{
    struct cast *stage = stage_with_peers();
    memcpy(text, "offer", 5);
    send(stage, 7, "p1", 5);
    struct run_step step;
    struct stream_part part = cast_message(stage, 0, WIRE_STREAM, 0).stream;
    struct letter *letter = run_read(part.bytes, &step);
    cr_assert(span_equal(letter_from(letter), span_of_text("me")));
    cr_assert(span_equal(letter_to(letter), span_of_text("p1")));
    cr_assert(span_equal(letter_text(letter), span_of_text("offer")));
    letter_release(letter);
    cr_assert_eq(part.epoch, (uint64_t)STAGE_EPOCH);
    cr_assert_eq(step.left_ms, (uint64_t)LETTER_WAIT_MS);
    cr_assert_eq(cast_count(stage, WIRE_STREAM), 1U);
    cr_assert(is_open(stage, 7));
    say_fate(stage, 0, step.number, LETTER_TAKEN);
    cr_assert(has_ended(stage, 7, RESULT_OK));
}

Test(sending, a_refused_letter_follows_its_receiver)
{
    struct cast *stage = stage_with_peers();
    send(stage, 7, "p1", 5);
    uint64_t number = letter_to_peer(stage, 0, "p1").number;
    say_fate(stage, 0, number, LETTER_REFUSED);
    cast_run(stage, 1000);
    struct wire_message message;
    for (size_t i = 0; cast_heard(stage, 0, WIRE_STREAM, i, &message); i++)
        cr_assert_eq(message.stream.number, 1U, "that home has refused it");
    moves(stage);
    cast_run(stage, LETTER_LOOK_MS);
    cr_assert_gt(letter_to_peer(stage, 1, "p1").number, number);
    say_fate(stage, 1, letter_to_peer(stage, 1, "p1").number, LETTER_TAKEN);
    cr_assert(has_ended(stage, 7, RESULT_OK));
}

/* The old home node may have delivered the letter already. If it were also sent to the new home, it
 * could be delivered twice. */
Test(sending, a_letter_does_not_follow_without_a_word_of_the_home_that_has_it)
{
    struct cast *stage = stage_with_peers();
    send(stage, 7, "p1", 5);
    moves(stage);
    cast_run(stage, LETTER_SILENCE_MS - 50);
    cr_assert(is_open(stage, 7));
    cast_run(stage, 50 + LETTER_LOOK_MS);
    cr_assert(has_ended(stage, 7, RESULT_LOST));
    cr_assert_eq(cast_heard_count(stage, 1, WIRE_STREAM), 0U);
}

Test(sending, a_peer_is_unknown_when_no_news_of_it_has_come)
{
    struct cast *stage = stage_with_peers();
    send(stage, 7, "nobody", 5);
    send(stage, 8, "p4", 5);
    cast_run(stage, LETTER_NEWS_MS - LETTER_LOOK_MS - 1);
    cr_assert(is_open(stage, 7) && is_open(stage, 8));
    stage_fill(stage, 0, 3, 4);
    cast_run(stage, LETTER_LOOK_MS);
    cr_assert_neq(letter_to_peer(stage, 0, "p4").number, 0U);
    cast_run(stage, 1 + LETTER_LOOK_MS);
    cr_assert(has_ended(stage, 7, RESULT_UNKNOWN_PEER));
}

Test(sending, a_listed_peer_whose_home_is_dead_is_away)
{
    struct cast *stage = stage_with_peers();
    cast_set_state(stage, 0, MEMBER_DEAD);
    send(stage, 7, "p1", 5);
    cast_run(stage, LETTER_WAIT_MS + LETTER_LOOK_MS);
    cr_assert(has_ended(stage, 7, RESULT_AWAY));
}

Test(sending, a_patient_letter_waits_for_a_peer_that_nobody_knows_yet)
{
    struct cast *stage = stage_with_peers();
    gossip_send(stage->core, stage->now, 7, span_of_text("me"), span_of_text("p4"),
                span_of(text, 5), true);
    gossip_send(stage->core, stage->now, 8, span_of_text("me"), span_of_text("nobody"),
                span_of(text, 5), true);
    cast_run(stage, LETTER_WAIT_MS - LETTER_LOOK_MS - 1);
    cr_assert(is_open(stage, 7) && is_open(stage, 8));
    stage_fill(stage, 0, 3, 4);
    cast_run(stage, LETTER_LOOK_MS);
    cr_assert_neq(letter_to_peer(stage, 0, "p4").number, 0U);
    cast_run(stage, 1 + LETTER_LOOK_MS);
    cr_assert(has_ended(stage, 8, RESULT_UNKNOWN_PEER));
}

Test(sending, a_letter_waits_five_seconds_for_a_peer_that_left)
{
    struct cast *stage = stage_with_peers();
    gossip_register(stage->core, stage->now, 1,
                    &(struct gossip_registration){.peer = {.peer_id = span_of_text("here"),
                                                           .address = span_of_text("10.1.2.3"),
                                                           .metadata = span_of_text("{}"),
                                                           .ttl_s = 60}});
    gossip_deregister(stage->core, stage->now, 2, span_of_text("here"), NULL);
    send(stage, 7, "here", 5);
    cast_run(stage, LETTER_WAIT_MS - 1);
    cr_assert(is_open(stage, 7));
    cast_run(stage, 1 + LETTER_LOOK_MS);
    cr_assert(has_ended(stage, 7, RESULT_UNKNOWN_PEER));
}

Test(sending, a_receiver_that_its_home_waited_for_in_vain_has_not_got_the_letter)
{
    struct cast *stage = stage_with_peers();
    send(stage, 7, "p1", 5);
    uint64_t number = letter_to_peer(stage, 0, "p1").number;
    cast_run(stage, LETTER_WAIT_MS);
    say_fate(stage, 0, number, LETTER_REFUSED);
    cast_run(stage, LETTER_LOOK_MS);
    cr_assert(has_ended(stage, 7, RESULT_AWAY));
}

Test(sending, a_home_that_is_silent_is_given_up)
{
    struct cast *stage = stage_with_peers();
    send(stage, 7, "p1", 5);
    cast_run(stage, LETTER_WAIT_MS);
    cr_assert(is_open(stage, 7));
    cast_run(stage, LETTER_GRACE_MS + LETTER_LOOK_MS);
    cr_assert(has_ended(stage, 7, RESULT_LOST));
}

Test(sending, a_letter_for_an_earlier_life_of_the_home_is_given_up)
{
    struct cast *stage = stage_with_peers();
    send(stage, 7, "p1", 5);
    say_fate(stage, 0, letter_to_peer(stage, 0, "p1").number, LETTER_LOST);
    cr_assert(has_ended(stage, 7, RESULT_LOST));
}

Test(sending, what_no_letter_may_be_is_refused)
{
    struct cast *stage = stage_with_peers();
    send(stage, 1, "p1", LETTER_MAX_BYTES + 1);
    cr_assert(has_ended(stage, 1, RESULT_TOO_LARGE));
    send(stage, 2, "", 1);
    cr_assert(has_ended(stage, 2, RESULT_INVALID));
    cr_assert_str_eq(cast_event(stage, GOSSIP_EVENT_REPLY)->reply.field, "to");
    send(stage, 3, "p\n1", 1);
    cr_assert(has_ended(stage, 3, RESULT_INVALID));
    for (uint64_t i = 0; i < LETTERS_PER_PEER_MAX; i++)
        send(stage, 100 + i, "p1", 1);
    send(stage, 4, "p2", 1);
    cr_assert(has_ended(stage, 4, RESULT_BUSY));
}

Test(sending, each_letter_is_counted_when_it_comes_and_when_it_ends)
{
    struct cast *stage = stage_with_peers();
    const struct gossip_stats *stats = &stage->core->stats;
    send(stage, 1, "p1", 5);
    send(stage, 2, "p2", 6);
    send(stage, 3, "nobody", 7);
    struct gossip_status status;
    gossip_status_now(stage->core, &status);
    cr_assert_eq(status.letters, 3U);
    say_fate(stage, 0, letter_to_peer(stage, 0, "p1").number, LETTER_TAKEN);
    say_fate(stage, 0, letter_to_peer(stage, 0, "p2").number, LETTER_LOST);
    cr_assert_eq(stats->letters_sent, 3U);
    cr_assert_eq(stats->letters_bytes, 18U);
    cr_assert_eq(stats->letters_delivered, 1U);
    cr_assert_eq(stats->letters_lost, 1U);
    cast_run(stage, LETTER_NEWS_MS + LETTER_LOOK_MS);
    cr_assert_eq(stats->letters_unknown, 1U);
    gossip_status_now(stage->core, &status);
    cr_assert_eq(status.letters, 0U);
}

Test(sending, only_its_home_says_what_became_of_a_letter)
{
    struct cast *stage = stage_with_peers();
    send(stage, 7, "p1", 5);
    uint64_t number = letter_to_peer(stage, 0, "p1").number;
    say_fate(stage, 1, number, LETTER_TAKEN);
    say_fate(stage, 0, number + 1, LETTER_TAKEN);
    say_fate(stage, 0, number, LETTER_FATES);
    cr_assert_eq(stage->core->stats.drops[DROP_MALFORMED], 1U);
    cr_assert(is_open(stage, 7));
}

Test(sending, a_node_that_leaves_gives_every_letter_its_receipt)
{
    struct cast *stage = stage_with_peers();
    send(stage, 7, "p1", 5);
    send(stage, 8, "p1", 5);
    gossip_leave(stage->core, stage->now);
    cast_run(stage, 1000);
    cr_assert_eq(cast_event_count(stage, GOSSIP_EVENT_LEFT), 1U);
    cr_assert(has_ended(stage, 7, RESULT_LOST));
    cr_assert(has_ended(stage, 8, RESULT_LOST));
}

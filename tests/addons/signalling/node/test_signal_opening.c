// SPDX-License-Identifier: Apache-2.0
/* test_signal_opening.c - large messages between signalling clients are decrypted on another
 * thread */
#include <criterion/criterion.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "addons/signalling/node/signal_client.h"
#include "gossip/core/letter.h"
#include "node/system/background.h"
#include "tests/node/asking.h"

#define LARGE_BYTES (HTTP_BODY_MAX_BYTES * 3)

static struct background *background;
static struct http_conn *alice, *bob;

static struct http_conn *peerjs(const char *id)
{
    char target[100];

    snprintf(target, sizeof target, "/peerjs?key=peerjs&id=%s&token=t", id);
    struct http_conn *conn = conn_upgraded(target, "");
    cr_assert_str_eq(frames_told(conn), "text {\"type\":\"OPEN\"}\n");
    return conn;
}

static void begin(void)
{
    stage_begin();
    alice = peerjs("alice");
    bob = peerjs("bob");
    background = stage->api.http.background = background_new(stage->loop);
}

static void end(void)
{
    background_free(background);
    stage->api.http.background = NULL;
    stage_end();
}

TestSuite(signal_opening, .init = begin, .fini = end, .timeout = 60);

static void stop(void *context)
{
    loop_stop(context);
}

/* Runs the event loop once, to receive results from the background thread. */
static void turn(void)
{
    struct loop_timer timer = {0};

    loop_timer_init(&timer, stage->loop, stop, stage->loop);
    loop_timer_start(&timer, 0);
    loop_run(stage->loop);
    loop_timer_stop(&timer);
}

/* Lets Alice send a large offer to Bob. Returns the encrypted message that her node sends. */
static struct letter *offer(const char *id)
{
    static char text[LARGE_BYTES + 100];

    snprintf(text, sizeof text, "{\"type\":\"OFFER\",\"dst\":\"bob\",\"payload\":\"%s%0*d\"}", id,
             (int)LARGE_BYTES, 0);
    frame_say_text(alice, text);
    cr_assert(alice->stream->is_reading);
    while (alice->stream->is_reading)
        turn();
    struct gossip_command *command = stage_command(stage);
    cr_assert_eq(command->kind, GOSSIP_SEND);
    const struct gossip_letter *said = &command->letter;
    struct letter *letter = letter_new(said->from, said->to, said->text.len);
    letter_write(letter, 0, said->text);
    bridge_command_free(command);
    return letter;
}

/* Offers the message to this node, as the gossip core would. Returns true if Bob's connection
 * accepts it. */
static bool is_taken(struct letter *letter)
{
    struct gossip_event pushed = {.kind = GOSSIP_EVENT_LETTER};
    uint64_t number;
    bool is_taken;

    pushed.letter.letter = letter_retain(letter);
    bridge_push_event(stage->bridge, &pushed);
    const struct gossip_event *event = bridge_next_event(stage->api.options.bridge);
    signal_clients_on_event(&stage->api, event);
    bridge_event_done(event);
    cr_assert(bridge_next_answer(stage->bridge, &number, &is_taken));
    return is_taken;
}

Test(signal_opening, a_large_offer_arrives)
{
    struct letter *letter = offer("a");

    cr_assert_not(is_taken(letter), "another thread decrypts it first");
    while (!is_taken(letter))
        turn();
    cr_assert(says(frames_now(bob), "\"src\":\"alice\",\"dst\":\"bob\",\"payload\":\"a000"));
    letter_release(letter);
}

Test(signal_opening, the_core_may_give_up_a_letter)
{
    struct letter *first = offer("a"), *second = offer("b");

    cr_assert_not(is_taken(first));
    while (!is_taken(second))
        turn();
    const char *heard = frames_now(bob);
    cr_assert(says(heard, "\"payload\":\"b000"));
    cr_assert_null(strstr(heard, "\"payload\":\"a000"));
    letter_release(first);
    letter_release(second);
}

Test(signal_opening, the_receiver_may_leave_meanwhile)
{
    struct letter *letter = offer("a");

    cr_assert_not(is_taken(letter));
    stage_disconnect(bob);
    letter_release(letter);
}

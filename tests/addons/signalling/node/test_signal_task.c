// SPDX-License-Identifier: Apache-2.0
/* test_signal_task.c - large messages of signalling clients are encrypted on another thread */
#include <criterion/criterion.h>
#include <stdio.h>

#include "addons/signalling/node/signal_task.h"
#include "tests/node/asking.h"

#define LARGE_BYTES (HTTP_BODY_MAX_BYTES * 3)

static struct background *background;
static struct http_conn *conn;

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

/* Sends a large message from a client to its room. The node begins to encrypt it on another
 * thread. */
static void begin(void)
{
    static char text[LARGE_BYTES + 100];

    stage_begin();
    conn = conn_upgraded("/y-webrtc", "");
    frames_told(conn);
    frame_say_text(conn, "{\"type\":\"subscribe\",\"topics\":[\"r\"]}");
    frames_told(conn);
    background = stage->api.http.background = background_new(stage->loop);
    snprintf(text, sizeof text, "{\"type\":\"publish\",\"topic\":\"r\",\"data\":\"%0*d\"}",
             (int)LARGE_BYTES, 0);
    frame_say_text(conn, text);
    while (conn->stream->is_reading)
        turn();
    cr_assert_str_eq(frames_told(conn), "", "the members are counted first");
    cr_assert_str_eq(frames_told(conn), "");
}

static void end(void)
{
    background_free(background);
    stage->api.http.background = NULL;
    stage_end();
}

TestSuite(signal_task, .init = begin, .fini = end, .timeout = 60);

Test(signal_task, the_client_is_heard_again_when_its_message_is_encrypted)
{
    cr_assert(conn->stream->is_busy);
    while (conn->stream->is_busy) {
        turn();
        frames_told(conn);
    }
    frame_say_text(conn, "{\"type\":\"ping\"}");
    cr_assert(says(frames_told(conn), "pong"));
}

Test(signal_task, a_client_may_leave_while_its_message_is_encrypted)
{
    cr_assert(conn->stream->is_busy);
    stage_disconnect(conn);
}

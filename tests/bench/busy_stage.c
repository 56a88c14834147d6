// SPDX-License-Identifier: Apache-2.0
/* busy_stage.c - a node without sockets that measures how long its HTTP thread is busy at a time */
#include "tests/bench/busy_stage.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "addons/jobs/node/work.h"
#include "addons/mcp/node/mcp.h"
#include "addons/messaging/node/addons.h"
#include "addons/messaging/node/messages/messages.h"
#include "gossip/core/letter.h"
#include "node/registry/api/api_command.h"
#include "node/system/background.h"
#include "node/system/clock.h"
#include "tests/node/frames.h"

/* How many iterations of the event loop (1 ms or more each) to wait for the background thread to
 * read the message. */
#define TURNS_MAX 5000

struct http_stage *stage;
struct http_conn *asker, *worker, *plain;
double longest_us;
size_t heard_bytes;

void fail(const char *what)
{
    fprintf(stderr, "large_texts: %s\n", what);
    exit(1);
}

static double cpu_us(void)
{
    struct timespec now;

    clock_gettime(CLOCK_THREAD_CPUTIME_ID, &now);
    return (double)now.tv_sec * 1e6 + (double)now.tv_nsec / 1e3;
}

static void turn(uint64_t *job);

static void note_time_since(double begin_us)
{
    double us = cpu_us() - begin_us;

    if (us > longest_us)
        longest_us = us;
}

/* --- Clients --- */

void busy_feed(struct http_conn *conn, const char *data, size_t len)
{
    uint64_t job;

    for (int turns = 0; len > 0;) {
        size_t piece = len < HTTP_READ_BYTES ? len : HTTP_READ_BYTES;
        double begin_us = cpu_us();

        stage->api.http.until_us = clock_mono_us() + HTTP_SHORT_STEP_US;
        size_t taken = http_conn_feed(conn, data, piece);
        stage->api.http.until_us = UINT64_MAX;
        note_time_since(begin_us);
        if (taken == 0 && ++turns == TURNS_MAX)
            fail("a client cannot send its message");
        if (taken == 0)
            turn(&job); /* the node is still busy with the previous message */
        data += taken;
        len -= taken;
    }
}

void busy_say(struct http_conn *conn, const char *head, struct span text, const char *tail)
{
    struct buffer message, frame;

    buffer_init(&message, SIZE_MAX);
    buffer_init(&frame, SIZE_MAX);
    buffer_add_text(&message, head);
    buffer_add_span(&message, text);
    buffer_add_text(&message, tail);
    frame_put(&frame, FRAME_END | FRAME_TEXT, message.data, message.len);
    busy_feed(conn, frame.data, frame.len);
    buffer_free(&frame);
    buffer_free(&message);
}

/* Reads what the node has sent to the client. If that is a job, stores its number in `*job`. */
static void hear(struct http_conn *conn, uint64_t *job)
{
    static const char words[] = "{\"type\":\"job\",\"job\":";
    struct iovec pieces[2];

    for (;;) {
        double begin_us = cpu_us();
        stage->api.http.until_us = clock_mono_us() + HTTP_STREAM_STEP_US;
        int count = http_conn_output(conn, pieces, 2);
        stage->api.http.until_us = UINT64_MAX;
        note_time_since(begin_us);
        if (count == 0)
            break;
        for (int i = 0; i < count; i++) {
            const char *at =
                memmem(pieces[i].iov_base, pieces[i].iov_len < 100 ? pieces[i].iov_len : 100, words,
                       sizeof words - 1);
            if (at != NULL)
                *job = strtoull(at + sizeof words - 1, NULL, 10);
            heard_bytes += pieces[i].iov_len;
        }
        begin_us = cpu_us();
        http_conn_sent(conn, pieces[0].iov_len + (count > 1 ? pieces[1].iov_len : 0));
        note_time_since(begin_us);
    }
    http_conn_settle(conn);
}

static struct http_conn *connect_client(const char *name)
{
    static const char request[] = "GET /v1/connect" FRAMES_REQUEST "\r\n";
    struct http_conn *conn = stage_connect(stage);
    char text[200];

    http_conn_feed(conn, request, strlen(request));
    snprintf(text, sizeof text,
             "{\"type\":\"register\",\"peer_id\":\"%s\",\"address\":\"192.0.2.7\",\"port\":1,"
             "\"archetypes\":[\"%s\"]}",
             name, name);
    free(frames_heard(conn));
    frame_say_text(conn, text);
    stage_obey(stage);
    free(frames_heard(conn));
    return conn;
}

static struct http_conn *connect_signalling(const char *target)
{
    struct http_conn *conn = stage_connect(stage);
    char request[300];
    int len = snprintf(request, sizeof request, "GET %s" FRAMES_REQUEST "\r\n", target);

    http_conn_feed(conn, request, (size_t)len);
    for (int i = 0; i < 4; i++) {
        stage_obey(stage);
        free(frames_heard(conn));
    }
    return conn;
}

void busy_connect_others(const char *asker_target, const char *worker_target)
{
    stage_disconnect(asker);
    stage_disconnect(worker);
    asker = connect_signalling(asker_target);
    worker = connect_signalling(worker_target);
}

/* --- Events --- */

static void take_events(void *context)
{
    (void)context;
    for (bool is_more = true; is_more;) {
        double begin_us = cpu_us();

        is_more = api_take_events(&stage->api, 1);
        note_time_since(begin_us);
    }
}

/* The last message between peers, or NULL once a client has accepted it. */
static struct letter *offered;
static uint64_t offered_for; /* request number of the command that sent this message */

static void reply(uint64_t request, struct gossip_event event)
{
    event.kind = GOSSIP_EVENT_REPLY;
    event.reply.request = request;
    bridge_push_event(stage->bridge, &event);
}

static void offer_letter(void)
{
    struct gossip_event event = {.kind = GOSSIP_EVENT_LETTER};

    event.letter.letter = letter_retain(offered);
    bridge_push_event(stage->bridge, &event);
}

/* Stands in for the gossip core, which offers a message again if no client has accepted it. */
static void hear_of_letter(void)
{
    uint64_t number;
    bool is_taken;

    if (!bridge_next_answer(stage->bridge, &number, &is_taken))
        return;
    if (!is_taken) {
        offer_letter();
        return;
    }
    letter_release(offered);
    offered = NULL;
    reply(offered_for, (struct gossip_event){0});
}

static struct letter *letter_with(struct span from, struct span to, struct span text)
{
    struct letter *letter = letter_new(from, to, text.len);

    letter_write(letter, 0, text);
    return letter;
}

/* Stands in for the gossip core, which carries out clients' commands. */
static void obey(const struct gossip_command *command)
{
    const struct gossip_publication *said = &command->publication;
    const struct group_at_node here = {.tag = STAGE_OWN, .members = 2};
    struct gossip_event published = {.kind = GOSSIP_EVENT_PUBLISHED}, answer = {0};

    if (command->kind == GOSSIP_SEND) {
        offered = letter_with(command->letter.from, command->letter.to, command->letter.text);
        offered_for = command->request;
        offer_letter();
        return;
    }
    if (command->kind == GOSSIP_PUBLISH) {
        published.published.letter =
            letter_with(said->from, span_of(said->group.bytes, GROUP_NAME_BYTES), said->text);
        bridge_push_event(stage->bridge, &published);
    } else if (command->kind == GOSSIP_COUNT) {
        answer.reply.nodes = letter_of_text(span_of(&here, sizeof here));
    } else if (command->kind == GOSSIP_TELL_HOST) {
        /* There is no other node, so count the note as received. */
        heard_bytes += command->note.text.len;
    }
    reply(command->request, answer);
}

/* --- Turns of the event loop --- */

static void stop(void *context)
{
    (void)context;
    loop_stop(stage->loop);
}

/* Runs the event loop for a millisecond. Then measures how long it takes to handle the messages
 * that the background thread has read. */
static void run_loop(void)
{
    struct loop_timer timer = {0};
    double begin_us = cpu_us();

    loop_timer_init(&timer, stage->loop, stop, NULL);
    loop_timer_start(&timer, 1);
    loop_run(stage->loop);
    loop_timer_stop(&timer);
    note_time_since(begin_us);
}

/* Runs the parts of a loop iteration that handle jobs, messages and long answers. */
static void run_modules(void)
{
    double begin_us = cpu_us();

    (void)work_turn(&stage->api);
    note_time_since(begin_us);
    begin_us = cpu_us();
    (void)groups_addon.turn(&stage->api);
    note_time_since(begin_us);
    begin_us = cpu_us();
    messages_turn(&stage->api);
    note_time_since(begin_us);
    begin_us = cpu_us();
    mcp_turn(&stage->api);
    note_time_since(begin_us);
    begin_us = cpu_us();
    stage->api.http.until_us = clock_mono_us() + HTTP_LONG_STEP_US;
    (void)stage_step(stage);
    stage->api.http.until_us = UINT64_MAX;
    note_time_since(begin_us);
}

static void turn(uint64_t *job)
{
    struct gossip_command *command;

    run_modules();
    (void)api_send_commands(&stage->api);
    while ((command = stage_command(stage)) != NULL) {
        obey(command);
        bridge_command_free(command);
    }
    take_events(NULL);
    hear_of_letter();
    run_loop();
    hear(asker, job);
    hear(worker, job);
    hear(plain, job);
}

void busy_run(size_t bytes)
{
    uint64_t job = 0;

    for (int i = 0; i < TURNS_MAX && heard_bytes < bytes; i++)
        turn(&job);
    if (heard_bytes < bytes)
        fail("the message does not arrive");
}

uint64_t busy_wait_for_job(void)
{
    uint64_t job = 0;

    for (int i = 0; i < TURNS_MAX && job == 0; i++)
        turn(&job);
    if (job == 0)
        fail("the worker gets no job");
    return job;
}

/* --- Start and end --- */

void busy_open(void)
{
    stage = stage_new();
    stage->api.http.background = background_new(stage->loop);
    bridge_attach_http(stage->api.options.bridge, stage->loop, take_events, NULL);
    asker = connect_client("asker");
    worker = connect_client("worker");
    plain = stage_connect(stage);
    frame_say_text(worker, "{\"type\":\"work\",\"jobs\":1}");
    free(frames_heard(worker));
    frame_say_text(worker, "{\"type\":\"join\",\"group\":\"g\"}");
    stage_obey(stage);
    free(frames_heard(worker));
    longest_us = 0;
    heard_bytes = 0;
}

void busy_close(void)
{
    struct background *background = stage->api.http.background;
    double begin_us = cpu_us();

    stage_disconnect(asker);
    note_time_since(begin_us);
    stage_disconnect(worker);
    stage_disconnect(plain);
    background_free(background);
    stage->api.http.background = NULL;
    bridge_detach_http(stage->api.options.bridge);
    letter_release(offered);
    offered = NULL;
    stage_free(stage);
}

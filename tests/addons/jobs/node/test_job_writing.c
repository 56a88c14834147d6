// SPDX-License-Identifier: Apache-2.0
/* test_job_writing.c - large jobs and answers are converted to JSON on another thread */
#include <criterion/criterion.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "addons/jobs/node/work.h"
#include "addons/jobs/scheduler/note.h"
#include "node/system/background.h"
#include "tests/node/asking.h"

#define LARGE_BYTES (HTTP_BODY_MAX_BYTES * 3)

static struct background *background;
static struct http_conn *worker, *requester;
static char large[LARGE_BYTES + 1];

static void stop_if_written(void *context)
{
    if (!work_of(&stage->api)->writing.is_running &&
        (worker == NULL || !worker->stream->is_reading))
        loop_stop(context);
}

/* Handles all pending work, and waits while the background thread converts jobs to JSON. */
static void turn(void)
{
    struct loop_idle idle = {0};

    loop_idle_init(&idle, stage->loop, stop_if_written, stage->loop);
    for (int i = 0; i < 8; i++) {
        stage_obey(stage);
        (void)work_turn(&stage->api);
        loop_run(stage->loop);
    }
    loop_idle_stop(&idle);
}

static const char *hears_now(struct http_conn *conn)
{
    turn();
    return frames_now(conn);
}

static void begin(void)
{
    stage_begin();
    background = stage->api.http.background = background_new(stage->loop);
    worker = conn_client();
    requester = conn_client();
    frame_say_text(worker, "{\"type\":\"register\",\"peer_id\":\"w\",\"address\":\"192.0.2.7\","
                           "\"port\":1,\"archetypes\":[\"echo\"]}");
    (void)frames_told(worker);
    frame_say_text(worker, "{\"type\":\"work\",\"jobs\":9}");
    (void)frames_told(worker);
    memset(large, 'x', LARGE_BYTES);
}

static void end(void)
{
    stage_disconnect(requester);
    if (worker != NULL)
        stage_disconnect(worker);
    background_free(background);
    stage_end();
}

TestSuite(job_writing, .init = begin, .fini = end, .timeout = 60);

/* Submits a job over HTTP. Its content is text that must be escaped in JSON. */
static struct http_conn *ask_for(const char *archetype, const char *body)
{
    char *request = malloc(LARGE_BYTES + 300);

    snprintf(request, LARGE_BYTES + 300,
             "POST /v1/ask?archetype=%s HTTP/1.1\r\nHost: n1\r\nContent-Type: text/plain\r\n"
             "Content-Length: %zu\r\n\r\n\n%s",
             archetype, strlen(body) + 1, body);
    struct http_conn *conn = conn_told(request);
    free(request);
    return conn;
}

static struct http_conn *ask(const char *body)
{
    return ask_for("echo", body);
}

Test(job_writing, jobs_keep_their_order)
{
    char *expected = malloc(LARGE_BYTES + 200);

    (void)ask(large);
    (void)ask("small");
    snprintf(
        expected, LARGE_BYTES + 200,
        "text {\"type\":\"job\",\"job\":1,\"content_type\":\"text/plain\",\"data\":\"\\n%s\"}\n"
        "text {\"type\":\"job\",\"job\":2,\"content_type\":\"text/plain\",\"data\":\"\\nsmall\"}\n",
        large);
    cr_assert_str_eq(hears_now(worker), expected);
    free(expected);
}

Test(job_writing, a_large_answer_arrives_as_it_was_sent)
{
    char *answer = malloc(LARGE_BYTES + 200), *expected = malloc(LARGE_BYTES + 200);

    frame_say_text(requester, "{\"type\":\"ask\",\"id\":\"a\",\"query\":\"archetype=echo\"}");
    cr_assert(says(hears_now(worker), "\"job\":1"));
    snprintf(answer, LARGE_BYTES + 200, "{\"type\":\"result\",\"job\":1,\"data\":[1.10,\"%s\"]}",
             large);
    frame_say_text(worker, answer);
    snprintf(expected, LARGE_BYTES + 200,
             "text {\"type\":\"answer\",\"id\":\"a\",\"from\":\"w\",\"data\":[1.10,\"%s\"]}\n",
             large);
    cr_assert_str_eq(hears_now(requester), expected);
    free(answer);
    free(expected);
}

Test(job_writing, worker_and_requester_may_leave_meanwhile)
{
    struct http_conn *gone = ask(large);

    while (!work_of(&stage->api)->writing.is_running)
        (void)work_turn(&stage->api);
    stage_disconnect(worker);
    worker = NULL;
    stage_disconnect(gone);
    turn();
    cr_assert_eq(jobs_count_now(work_of(&stage->api)->jobs).running, 0);
}

/* Receives a large job from the other node. */
static void receive_job(uint64_t number)
{
    struct letter *offer = note_write(&(struct note){.kind = NOTE_OFFER,
                                                     .flag = OFFER_MAY_START,
                                                     .job = number,
                                                     .query = span_of_text("archetype=echo"),
                                                     .text = span_of_text(large)});

    stage_event(stage, (struct gossip_event){.kind = GOSSIP_EVENT_NOTE,
                                             .note = {.node = STAGE_OTHER, .letter = offer}});
}

Test(job_writing, jobs_go_on_while_more_arrive)
{
    receive_job(1);
    (void)work_turn(&stage->api);
    cr_assert(work_of(&stage->api)->writing.is_running);
    for (uint64_t number = 2; number <= 5; number++) {
        receive_job(number);
        turn();
    }
    cr_assert_eq(count_of(frames_now(worker), "\"type\":\"job\""), 5);
}

/* When the node stops, its background thread ends. Jobs that this thread was converting must then
 * be converted on the HTTP thread. */
Test(job_writing, without_the_thread_everything_is_written_at_once)
{
    (void)ask(large);
    while (!work_of(&stage->api)->writing.is_running)
        (void)work_turn(&stage->api);
    background_free(background);
    background = stage->api.http.background = NULL;
    (void)work_turn(&stage->api);
    cr_assert(says(frames_now(worker), "\"job\":1"));
}

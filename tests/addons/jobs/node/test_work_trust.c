// SPDX-License-Identifier: Apache-2.0
/* test_work_trust.c - faulty or malicious workers and clients cannot harm others */
#include <criterion/criterion.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "addons/jobs/node/work.h"
#include "addons/jobs/scheduler/limits.h"
#include "base/mem.h"
#include "node/connect/connect.h"
#include "tests/node/asking.h"

TestSuite(work_trust, .init = stage_begin, .fini = stage_end);

static void turn(void)
{
    stage_obey(stage);
    (void)work_turn(&stage->api);
}

static const char *hears_now(struct http_conn *conn)
{
    turn();
    return frames_now(conn);
}

static struct http_conn *ask(const char *target, const char *body)
{
    struct buffer text;
    char head[300];

    buffer_init(&text, SIZE_MAX);
    snprintf(head, sizeof head, "POST %s HTTP/1.1\r\nHost: n1\r\nContent-Length: %zu\r\n\r\n",
             target, strlen(body));
    buffer_add_text(&text, head);
    buffer_add_text(&text, body);
    buffer_add(&text, "", 1);
    struct http_conn *conn = conn_told(text.data);
    buffer_free(&text);
    turn();
    return conn;
}

Test(work_trust, nobody_answers_for_the_worker_that_has_the_job)
{
    struct http_conn *bob = conn_worker("bob", 1), *eve = conn_worker("eve", 1);
    struct http_conn *requester = ask("/v1/peers/bob/ask", "1");

    cr_assert(says(hears_now(bob), "\"type\":\"job\",\"job\":1"));
    frame_say_text(eve, "{\"type\":\"result\",\"job\":1,\"data\":\"eve's\"}");
    frame_say_text(eve, "{\"type\":\"result\",\"job\":1,\"returned\":true}");
    (void)hears_now(eve);
    cr_assert_str_eq(answer_heard(requester), "");
    frame_say_text(bob, "{\"type\":\"result\",\"job\":1,\"data\":\"bob's\"}");
    (void)hears_now(bob);
    cr_assert_str_eq(answer_body_text(answer_heard(requester)), "bob's");
}

/* If a worker does not read its jobs, it must get no more, because unread jobs would fill the
 * node's memory. */
Test(work_trust, a_worker_that_does_not_read_gets_no_more_jobs)
{
    struct http_conn *slow = conn_worker("slow", 100);
    char *body = mem_alloc(HTTP_PAYLOAD_MAX_BYTES / 2);

    memset(body, 'x', HTTP_PAYLOAD_MAX_BYTES / 2 - 1);
    for (int i = 0; i < 10; i++)
        (void)ask("/v1/ask?archetype=echo", body);
    size_t jobs = count_of(frames_now(slow), "\"type\":\"job\"");
    cr_assert(jobs > 0 && jobs < 10, "%zu", jobs);
    cr_assert(says(hears_now(slow), "\"type\":\"job\""), "it has read them, and gets others");
    mem_free(body);
}

Test(work_trust, a_result_that_the_node_refuses_ends_its_job)
{
    struct http_conn *bob = conn_worker("bob", 1), *requester = ask("/v1/ask?archetype=echo", "1");
    char text[2 * JSON_DEPTH_MAX + 200] = "{\"type\":\"result\",\"job\":1,\"data\":";

    cr_assert(says(hears_now(bob), "\"job\":1"));
    memset(text + strlen(text), '[', JSON_DEPTH_MAX);
    memset(text + strlen(text), ']', JSON_DEPTH_MAX);
    text[strlen(text)] = '}';
    frame_say_text(bob, text);
    cr_assert(says(hears_now(bob), "\"status\":400"));
    cr_assert_eq(answer_status(answer_heard(requester)), 500);
    (void)ask("/v1/ask?archetype=echo", "2");
    cr_assert(says(hears_now(bob), "\"job\":2"), "and its worker is free");
}

/* Each answer must be on a single line, because clients read the stream line by line. */
Test(work_trust, an_answer_of_several_lines_is_one_line_among_others)
{
    struct http_conn *bob = conn_worker("bob", 1);
    struct http_conn *requester = ask("/v1/ask?archetype=echo&to=all", "1");

    cr_assert(says(hears_now(bob), "\"job\":1"));
    frame_say_text(bob,
                   "{\"type\":\"result\",\"job\":1,\"data\":{\n  \"a\": \"\\n\",\r\n \"b\": 1\n}}");
    (void)hears_now(bob);
    cr_assert(says(answer_heard(requester),
                   "{\"from\":\"bob\",\"data\":{   \"a\": \"\\n\",   \"b\": 1 }}\n\r\n"));
}

/* If three workers disconnect during the same job, no other worker gets it, because it probably
 * makes them crash. */
Test(work_trust, a_job_with_which_three_workers_were_lost_takes_no_more_of_them)
{
    struct http_conn *workers[JOB_WORKERS_LOST_MAX + 2];
    unsigned lost = 0;
    char id[8];

    for (unsigned i = 0; i < JOB_WORKERS_LOST_MAX + 2; i++) {
        snprintf(id, sizeof id, "w%u", i);
        workers[i] = conn_worker(id, 1);
    }
    struct http_conn *requester = ask("/v1/ask?archetype=echo&repeat=true", "1");
    for (int round = 0; round < 10; round++)
        for (unsigned i = 0; i < JOB_WORKERS_LOST_MAX + 2; i++)
            if (workers[i] != NULL && says(hears_now(workers[i]), "\"type\":\"job\"")) {
                stage_disconnect(workers[i]);
                workers[i] = NULL;
                lost++;
                turn();
            }
    cr_assert_eq(lost, JOB_WORKERS_LOST_MAX);
    cr_assert_eq(answer_status(answer_heard(requester)), 504);
}

// SPDX-License-Identifier: Apache-2.0
/* test_work.c - jobs between clients, over GET /v1/connect and plain HTTP */
#include <criterion/criterion.h>
#include <stdio.h>
#include <string.h>

#include "addons/jobs/node/work.h"
#include "addons/jobs/scheduler/limits.h"
#include "node/connect/connect.h"
#include "node/registry/peers/checks.h"
#include "node/system/loop.h"
#include "tests/node/asking.h"

TestSuite(work, .init = stage_begin, .fini = stage_end);

/* Handles all pending work, and returns what the client receives. The text is valid until the next
 * call. */
static const char *hears_now(struct http_conn *conn)
{
    stage_obey(stage);
    (void)work_turn(&stage->api);
    return frames_now(conn);
}

#define ASK "{\"type\":\"ask\",\"id\":\"a\",\"query\":\"archetype=echo\",\"data\":[1]}"

Test(work, a_requester_gets_the_answer_of_a_worker)
{
    struct http_conn *bob = conn_worker("bob", 1), *requester = conn_client();

    frame_say_text(requester, ASK);
    cr_assert_str_eq(hears_now(bob), "text {\"type\":\"job\",\"job\":1,\"data\":[1]}\n");
    frame_say_text(bob, "{\"type\":\"result\",\"job\":1,\"data\":\"done\"}");
    cr_assert_str_eq(
        hears_now(requester),
        "text {\"type\":\"answer\",\"id\":\"a\",\"from\":\"bob\",\"data\":\"done\"}\n");
    cr_assert_str_eq(hears_now(bob), "");
}

/* Submits a job with this key, which determines the worker. Returns the index of the worker that
 * gets it. */
static int keeper_of(struct http_conn *requester, struct http_conn *workers[3], const char *key)
{
    char text[120];
    int keeper = -1;

    snprintf(text, sizeof text,
             "{\"type\":\"ask\",\"id\":\"a\",\"query\":\"archetype=echo&key=%s\"}", key);
    frame_say_text(requester, text);
    for (int i = 0; i < 3; i++) {
        unsigned long long job;
        if (workers[i] == NULL ||
            sscanf(hears_now(workers[i]), "text {\"type\":\"job\",\"job\":%llu", &job) != 1)
            continue;
        cr_assert_eq(keeper, -1);
        keeper = i;
        snprintf(text, sizeof text, "{\"type\":\"result\",\"job\":%llu}", job);
        frame_say_text(workers[i], text);
    }
    cr_assert(says(hears_now(requester), "\"answer\""));
    return keeper;
}

Test(work, when_a_worker_leaves_only_its_keys_move)
{
    struct http_conn *workers[] = {conn_worker("ann", 1), conn_worker("bob", 1),
                                   conn_worker("eve", 1)};
    struct http_conn *requester = conn_client();
    int before[30], counts[3] = {0};
    char key[10];

    for (int i = 0; i < 30; i++) {
        snprintf(key, sizeof key, "k%d", i);
        before[i] = keeper_of(requester, workers, key);
        counts[before[i]]++;
    }
    cr_assert(counts[0] > 3 && counts[1] > 3 && counts[2] > 3);
    (void)hears_now(workers[1]); /* discard any reply to this worker's last result */
    frame_say_text(workers[1], "{\"type\":\"work\",\"jobs\":0}");
    cr_assert(says(hears_now(workers[1]), "\"working\""));
    for (int i = 0; i < 30; i++) {
        snprintf(key, sizeof key, "k%d", i);
        int now = keeper_of(requester, workers, key);
        cr_assert(before[i] == 1 ? now != 1 : now == before[i], "%s: %d, then %d", key, before[i],
                  now);
    }
}

#define ASK_ALL \
    "{\"type\":\"ask\",\"id\":\"a\",\"to\":\"all\",\"query\":\"archetype=echo\",\"data\":1}"

Test(work, everyone_of_a_kind_answers_when_it_can)
{
    struct http_conn *ann = conn_worker("ann", 1), *bob = conn_worker("bob", 1),
                     *eve = conn_worker("eve", 1);
    struct http_conn *requester = conn_client();

    (void)conn_worker("idle", 0);
    frame_say_text(requester, ASK_ALL);
    cr_assert_str_eq(hears_now(requester), "");
    frame_say_text(bob, "{\"type\":\"result\",\"job\":2,\"data\":\"b\"}");
    cr_assert_str_eq(hears_now(requester),
                     "text {\"type\":\"part\",\"id\":\"a\",\"from\":\"bob\",\"data\":\"b\"}\n");
    frame_say_text(ann, "{\"type\":\"result\",\"job\":1,\"error\":\"broken\"}");
    cr_assert(says(hears_now(requester), "\"from\":\"ann\",\"error\":\"broken\""));
    stage_disconnect(eve);
    const char *heard = hears_now(requester);
    cr_assert(says(heard, "\"from\":\"eve\",\"error\":\"the worker did not respond"));
    cr_assert(says(heard, "{\"type\":\"answer\",\"id\":\"a\",\"answers\":3}\n"));
}

Test(work, everyone_of_a_kind_that_is_not_there_is_nobody)
{
    struct http_conn *requester = conn_client();

    (void)conn_worker("idle", 0);
    frame_say_text(requester, ASK_ALL);
    cr_assert(says(hears_now(requester), "\"status\":404,\"of\":\"ask\",\"id\":\"a\""));
}

Test(work, without_a_worker_the_requester_hears_so_at_once)
{
    struct http_conn *requester = conn_client();

    frame_say_text(requester, ASK);
    cr_assert(says(hears_now(requester), "\"status\":404,\"of\":\"ask\",\"id\":\"a\""));
}

/* work_turn returns how long the thread may sleep. Its second call starts a new search for workers,
 * which may need several calls, so the thread must wake up soon. */
Test(work, a_search_that_waits_for_its_turn_wakes_the_thread)
{
    struct http_conn *requester = conn_client();

    frame_say_text(requester,
                   "{\"type\":\"ask\",\"id\":\"a\",\"query\":\"archetype=echo\",\"wait\":true}");
    cr_assert_gt(work_turn(&stage->api), JOB_SEARCH_AGAIN_MS);
    stage_wait(stage, JOB_LOOK_MS);
    cr_assert_leq(work_turn(&stage->api), JOB_SEARCH_AGAIN_MS);
}

Test(work, a_worker_gets_as_many_as_it_takes)
{
    struct http_conn *bob = conn_worker("bob", 1), *requester = conn_client();

    frame_say_text(requester, ASK);
    frame_say_text(requester, ASK);
    cr_assert_str_eq(hears_now(bob), "text {\"type\":\"job\",\"job\":1,\"data\":[1]}\n");
    frame_say_text(bob, "{\"type\":\"result\",\"job\":1}");
    cr_assert_str_eq(hears_now(bob), "text {\"type\":\"job\",\"job\":2,\"data\":[1]}\n");
}

Test(work, jobs_wait_for_a_worker_that_does_something_else)
{
    struct http_conn *bob = conn_worker("bob", 1), *requester = conn_client();

    frame_say_text(bob, "{\"type\":\"work\",\"jobs\":1,\"busy\":1}");
    (void)hears_now(bob);
    frame_say_text(requester, ASK);
    cr_assert_str_eq(hears_now(bob), "");
    frame_say_text(bob, "{\"type\":\"work\",\"jobs\":1}");
    cr_assert(says(hears_now(bob), "\"type\":\"job\""));
}

Test(work, one_that_takes_no_more_still_answers)
{
    struct http_conn *bob = conn_worker("bob", 1), *requester = conn_client();

    frame_say_text(requester, ASK);
    (void)hears_now(bob);
    frame_say_text(bob, "{\"type\":\"work\",\"jobs\":0}");
    cr_assert_str_eq(hears_now(bob),
                     "text {\"type\":\"working\",\"jobs\":0,\"progress\":true,\"bytes\":true}\n");
    frame_say_text(bob, "{\"type\":\"result\",\"job\":1,\"data\":\"done\"}");
    cr_assert(says(hears_now(requester), "\"data\":\"done\""));
    frame_say_text(requester, ASK);
    cr_assert(says(hears_now(requester), "\"outcome\":\"nobody\""));
}

Test(work, what_a_worker_raises_reaches_the_requester)
{
    struct http_conn *bob = conn_worker("bob", 1), *requester = conn_client();

    frame_say_text(requester, ASK);
    (void)hears_now(bob);
    frame_say_text(bob, "{\"type\":\"result\",\"job\":1,\"error\":\"no paper\",\"status\":507}");
    const char *heard = hears_now(requester);
    cr_assert(says(heard, "\"status\":507"));
    cr_assert(says(heard, "\"outcome\":\"failed\",\"from\":\"bob\",\"error\":\"no paper\""));
}

Test(work, what_is_wrong_with_the_job_is_no_fault_of_the_worker)
{
    struct http_conn *bob = conn_worker("bob", 1), *requester = conn_client();

    frame_say_text(requester, ASK);
    (void)hears_now(bob);
    frame_say_text(bob, "{\"type\":\"result\",\"job\":1,\"error\":\"what?\",\"fault\":\"job\"}");
    cr_assert(says(hears_now(requester), "\"status\":400"));
}

Test(work, a_job_is_lost_with_its_worker)
{
    struct http_conn *bob = conn_worker("bob", 1), *requester = conn_client();

    frame_say_text(requester, ASK);
    (void)hears_now(bob);
    stage_disconnect(bob);
    cr_assert(says(hears_now(requester), "\"outcome\":\"lost\""));
}

Test(work, a_job_is_lost_when_its_workers_node_restarts_at_once)
{
    const struct gossip_event restart = {.kind = GOSSIP_EVENT_MEMBER,
                                         .member = {.tag = STAGE_OTHER, .epoch = STAGE_EPOCH + 1}};
    struct http_conn *requester = conn_client();

    stage_peer(stage, STAGE_OTHER, "far", "echo", "");
    frame_say_text(requester, ASK);
    cr_assert_str_eq(hears_now(requester), "");
    stage_event(stage, restart);
    cr_assert(says(hears_now(requester), "\"outcome\":\"lost\""));
}

Test(work, a_worker_hears_that_nobody_waits_any_more)
{
    struct http_conn *bob = conn_worker("bob", 1), *requester = conn_client();

    frame_say_text(requester, ASK);
    (void)hears_now(bob);
    stage_disconnect(requester);
    cr_assert_str_eq(hears_now(bob), "text {\"type\":\"stop\",\"job\":1}\n");
}

Test(work, a_worker_that_lets_the_time_run_out_must_answer_a_ping)
{
    struct http_conn *bob = conn_worker("bob", 1), *requester = conn_client();

    frame_say_text(requester, "{\"type\":\"ask\",\"id\":\"a\",\"to\":\"bob\",\"timeout_ms\":2000}");
    (void)hears_now(bob);
    stage_wait(stage, 2000);
    cr_assert(says(hears_now(requester), "\"outcome\":\"lost\""));
    cr_assert_str_eq(hears_now(bob), "ping \ntext {\"type\":\"stop\",\"job\":1}\n");
    stage_wait(stage, WORKER_DOUBT_MS - 1);
    cr_assert_eq(http_conn_on_time(bob), CONN_STAYS);
    stage_wait(stage, 1);
    cr_assert_neq(http_conn_on_time(bob), CONN_STAYS);
}

Test(work, without_a_timeout_the_work_takes_as_long_as_it_takes)
{
    struct http_conn *bob = conn_worker("bob", 2), *requester = conn_client();
    struct http_conn *http = conn_told("POST /v1/ask?archetype=echo HTTP/1.1\r\nHost: n1\r\n\r\n");

    frame_say_text(requester, ASK);
    cr_assert(says(hears_now(bob), "\"job\":2"));
    stage_wait(stage, 100 * JOB_PATIENCE_MS);
    cr_assert_str_eq(hears_now(bob), "");
    frame_say_text(bob, "{\"type\":\"result\",\"job\":1,\"data\":\"done\"}");
    (void)hears_now(bob);
    frame_say_text(bob, "{\"type\":\"result\",\"job\":2,\"data\":\"done\"}");
    cr_assert(says(hears_now(requester), "\"data\":\"done\""));
    cr_assert_str_eq(answer_body_text(answer_heard(http)), "done");
}

Test(work, a_requester_can_cancel_one_job)
{
    struct http_conn *bob = conn_worker("bob", 2), *requester = conn_client();

    frame_say_text(requester, ASK);
    frame_say_text(requester, "{\"type\":\"ask\",\"id\":\"b\",\"to\":\"bob\",\"data\":2}");
    (void)hears_now(bob);
    frame_say_text(requester, "{\"type\":\"cancel\",\"id\":\"a\"}");
    frame_say_text(requester, "{\"type\":\"cancel\",\"id\":\"unknown\"}");
    cr_assert_str_eq(hears_now(bob), "text {\"type\":\"stop\",\"job\":1}\n");
    frame_say_text(bob, "{\"type\":\"result\",\"job\":1,\"data\":1}");
    (void)hears_now(bob);
    frame_say_text(bob, "{\"type\":\"result\",\"job\":2,\"data\":2}");
    (void)hears_now(bob);
    cr_assert_str_eq(hears_now(requester),
                     "text {\"type\":\"answer\",\"id\":\"b\",\"from\":\"bob\",\"data\":2}\n");
}

Test(work, bytes_stay_bytes_and_may_be_many)
{
    struct http_conn *bob = conn_worker("bob", 1), *requester = conn_client();
    static char data[100001], text[100200];

    memset(data, 'A', sizeof data - 1);
    snprintf(
        text, sizeof text,
        "{\"type\":\"ask\",\"id\":\"a\",\"to\":\"bob\",\"data\":\"%s\",\"encoding\":\"base64\"}",
        data);
    frame_say_text(requester, text);
    snprintf(text, sizeof text,
             "text {\"type\":\"job\",\"job\":1,\"data\":\"%s\",\"encoding\":\"base64\"}\n", data);
    cr_assert_str_eq(hears_now(bob), text);
    snprintf(text, sizeof text, "{\"type\":\"result\",\"job\":1,\"data\":\"%s\"}", data);
    frame_say_text(bob, text);
    cr_assert(says(hears_now(requester), "\"type\":\"answer\",\"id\":\"a\""));
}

Test(work, parts_come_before_the_end)
{
    struct http_conn *bob = conn_worker("bob", 1), *requester = conn_client();

    frame_say_text(requester, ASK);
    (void)hears_now(bob);
    frame_say_text(bob, "{\"type\":\"result\",\"job\":1,\"data\":1,\"more\":true}");
    (void)hears_now(bob);
    frame_say_text(bob, "{\"type\":\"result\",\"job\":1,\"data\":2,\"more\":true}");
    (void)hears_now(bob);
    frame_say_text(bob, "{\"type\":\"result\",\"job\":1,\"data\":3}");
    (void)hears_now(bob);
    cr_assert_str_eq(hears_now(requester),
                     "text {\"type\":\"part\",\"id\":\"a\",\"from\":\"bob\",\"data\":1}\n"
                     "text {\"type\":\"part\",\"id\":\"a\",\"from\":\"bob\",\"data\":2}\n"
                     "text {\"type\":\"answer\",\"id\":\"a\",\"from\":\"bob\",\"data\":3}\n");
}

Test(work, answers_come_in_parts)
{
    struct http_conn *bob = conn_worker("bob", 1), *requester = conn_client();

    frame_say_text(requester, ASK);
    (void)hears_now(bob);
    frame_say_text(bob, "{\"type\":\"result\",\"job\":1,\"data\":\"on\",\"more\":true}");
    cr_assert_str_eq(hears_now(requester),
                     "text {\"type\":\"part\",\"id\":\"a\",\"from\":\"bob\",\"data\":\"on\"}\n");
    cr_assert_str_eq(hears_now(bob), "");
    frame_say_text(bob, "{\"type\":\"result\",\"job\":1,\"data\":\"ce\"}");
    cr_assert_str_eq(hears_now(requester),
                     "text {\"type\":\"answer\",\"id\":\"a\",\"from\":\"bob\",\"data\":\"ce\"}\n");
}

/* --- The requester's name --- */

#define ASK_AS_KAI \
    "{\"type\":\"ask\",\"id\":\"a\",\"to\":\"bob\",\"from\":\"kai\",\"lease_token\":\"%s\"}"

Test(work, a_requester_can_have_a_name_without_being_registered)
{
    struct http_conn *bob = conn_worker("bob", 2), *requester = conn_client();

    frame_say_text(requester, "{\"type\":\"ask\",\"id\":\"a\",\"to\":\"bob\",\"from\":\"kai\"}");
    cr_assert(says(hears_now(bob), "\"job\":1,\"from\":\"kai\""));
    (void)conn_told("POST /v1/peers/bob/ask?from=kai%201 HTTP/1.1\r\nHost: n1\r\n\r\n");
    cr_assert(says(hears_now(bob), "\"job\":2,\"from\":\"kai 1\""));
}

Test(work, the_name_of_a_protected_peer_needs_its_lease_token)
{
    struct http_conn *bob = conn_worker("bob", 2), *kai = conn_client(), *eve = conn_client();
    char token[60], text[200];

    frame_say_text(kai, "{\"type\":\"register\",\"peer_id\":\"kai\",\"port\":0}");
    const char *told = strstr(hears_now(kai), "\"lease_token\":\"");
    cr_assert_eq(sscanf(told, "\"lease_token\":\"%59[^\"]", token), 1);

    snprintf(text, sizeof text, ASK_AS_KAI, "guessed");
    frame_say_text(eve, text);
    cr_assert(
        says(hears_now(eve), "\"status\":403,\"of\":\"ask\",\"id\":\"a\",\"error\":\"from: "));
    snprintf(text, sizeof text, ASK_AS_KAI, token);
    frame_say_text(eve, text);
    cr_assert(says(hears_now(bob), "\"from\":\"kai\""));

    cr_assert(answers("POST", "/v1/ask?archetype=echo&from=kai", "1", 403, "from: "));
    snprintf(text, sizeof text,
             "POST /v1/ask?archetype=echo&from=kai HTTP/1.1\r\nHost: n1\r\n"
             "Authorization: Bearer %s\r\n\r\n",
             token);
    (void)conn_told(text);
    cr_assert(says(hears_now(bob), "\"from\":\"kai\""));
}

Test(work, a_name_that_no_peer_may_have_is_refused)
{
    cr_assert(answers("POST", "/v1/ask?archetype=echo&from=%0a", "1", 400, "from: "));
    cr_assert(answers("POST", "/v1/ask?archetype=echo&from=%", "1", 400, "from: "));
}

/* --- Progress --- */

#define DOES(what) "{\"type\":\"result\",\"job\":1,\"more\":true,\"progress\":\"" what "\"}"
#define ASK_CLOSELY \
    "{\"type\":\"ask\",\"id\":\"a\",\"query\":\"archetype=echo\",\"data\":[1],\"progress\":true}"

Test(work, a_requester_sees_what_the_worker_is_doing)
{
    struct http_conn *bob = conn_worker("bob", 1), *requester = conn_client();

    frame_say_text(requester, ASK_CLOSELY);
    (void)hears_now(bob);
    frame_say_text(bob, DOES("reads"));
    cr_assert_str_eq(
        hears_now(requester),
        "text {\"type\":\"part\",\"id\":\"a\",\"from\":\"bob\",\"progress\":\"reads\"}\n");
    cr_assert_str_eq(hears_now(bob), "", "progress needs no `read`");
    frame_say_text(bob, "{\"type\":\"result\",\"job\":1,\"data\":1,\"progress\":\"done\"}");
    cr_assert_str_eq(hears_now(requester),
                     "text {\"type\":\"answer\",\"id\":\"a\",\"from\":\"bob\",\"data\":1}\n");
}

/* Progress reports are only sent to clients that ask for them, because clients of earlier releases
 * would mistake them for a part of the answer. */
Test(work, only_a_requester_who_wants_progress_gets_it)
{
    struct http_conn *bob = conn_worker("bob", 1), *requester = conn_client();

    frame_say_text(requester, ASK);
    (void)hears_now(bob);
    frame_say_text(bob, DOES("reads"));
    cr_assert_str_eq(hears_now(requester), "");
}

Test(work, over_http_progress_does_not_begin_the_answer)
{
    struct http_conn *bob = conn_worker("bob", 1);
    struct http_conn *requester =
        conn_told("POST /v1/ask?archetype=echo HTTP/1.1\r\nHost: n1\r\n\r\n");

    (void)hears_now(bob);
    frame_say_text(bob, DOES("reads"));
    (void)hears_now(bob);
    cr_assert_str_eq(answer_heard(requester), "");
    frame_say_text(bob, "{\"type\":\"result\",\"job\":1,\"data\":1,\"status\":201}");
    (void)hears_now(bob);
    char *answer = answer_heard(requester);
    cr_assert_eq(answer_status(answer), 201);
    cr_assert_str_eq(answer_body_text(answer), "1");
}

/* Progress reports are limited per second. Otherwise a worker could fill the memory of both
 * nodes. */
Test(work, a_worker_that_reports_too_much_is_cut_short)
{
    struct http_conn *bob = conn_worker("bob", 1), *requester = conn_client();
    static char text[20000];

    frame_say_text(requester, ASK_CLOSELY);
    (void)hears_now(bob);
    int len = snprintf(text, sizeof text, "%s", DOES("x"));
    memset(text + len - 2, 'x', sizeof text - (size_t)len - 1);
    snprintf(text + sizeof text - 3, 3, "\"}");
    for (int second = 0; second < 2; second++) {
        size_t heard = 0;
        for (int i = 0; i < 10; i++) {
            frame_say_text(bob, text);
            (void)hears_now(bob);
            heard += count_of(hears_now(requester), "progress");
        }
        cr_assert_eq(heard, JOB_PROGRESS_MAX_BYTES / sizeof text);
        stage_wait(stage, 1000);
    }
}

/* --- Plain HTTP --- */

/* Submits a job to the only worker, bob, over HTTP. Bob's answer has the fields in `result`.
 * Returns the HTTP response. */
static char *answered(const char *target, const char *headers, const char *body, const char *result)
{
    struct http_conn *bob = conn_worker("bob", 1);
    char text[1000];

    snprintf(text, sizeof text, "POST %s HTTP/1.1\r\nHost: n1\r\n%sContent-Length: %zu\r\n\r\n%s",
             target, headers, strlen(body), body);
    struct http_conn *conn = conn_told(text);
    cr_assert(says(hears_now(bob), "\"type\":\"job\",\"job\":1"));
    snprintf(text, sizeof text, "{\"type\":\"result\",\"job\":1,%s}", result);
    frame_say_text(bob, text);
    (void)hears_now(bob);
    return answer_heard(conn);
}

Test(work, over_http_the_answer_is_the_peers)
{
    char *answer = answered("/v1/ask?archetype=echo", "", "hello", "\"data\":{\"a\":1}");

    cr_assert_eq(answer_status(answer), 200);
    cr_assert_str_eq(answer_body_text(answer), "{\"a\":1}");
    cr_assert(says(answer, "\r\nAurora-Peer: bob\r\n"));
    cr_assert(says(answer, "X-Content-Type-Options: nosniff\r\n"));
    cr_assert(says(answer, "Content-Security-Policy: sandbox\r\n"));
}

/* If the client closes its connection while it waits, as curl does when it is interrupted, the
 * worker must be told to stop. */
Test(work, over_http_a_requester_that_leaves_stops_the_work)
{
    static const char *const headers[] = {"", "Connection: close\r\n"};
    struct http_conn *bob = conn_worker("bob", 2);
    char text[100];

    for (int i = 0; i < 2; i++) {
        snprintf(text, sizeof text, "POST /v1/ask?archetype=echo HTTP/1.1\r\nHost: n1\r\n%s\r\n",
                 headers[i]);
        struct http_conn *requester = conn_told(text);
        cr_assert(says(hears_now(bob), "\"type\":\"job\""));
        cr_assert(http_conn_listens(requester), "or it would not be seen that the client leaves");
        http_conn_end(requester);
        cr_assert(http_conn_is_done(requester));
        stage_disconnect(requester);
        cr_assert(says(hears_now(bob), "\"type\":\"stop\""));
    }
}

Test(work, and_has_the_type_and_the_status_that_it_names)
{
    char *answer = answered("/v1/peers/bob/ask?timeout=3", "Content-Type: image/png\r\n", "\x89PNG",
                            "\"data\":\"aGk=\",\"encoding\":\"base64\",\"content_type\":\"a/b\","
                            "\"status\":201");

    cr_assert_eq(answer_status(answer), 201);
    cr_assert(says(answer, "Content-Type: a/b\r\n"));
    cr_assert_str_eq(answer_body_text(answer), "hi");
}

Test(work, bytes_without_a_type_are_bytes)
{
    char *answer =
        answered("/v1/ask?archetype=echo", "", "1", "\"data\":\"aGk=\",\"encoding\":\"base64\"");

    cr_assert(says(answer, "Content-Type: application/octet-stream\r\n"));
    cr_assert_str_eq(answer_body_text(answer), "hi");
}

Test(work, agents_pass_each_other_the_headers_of_their_protocol)
{
    struct http_conn *bob = conn_worker("bob", 1);
    struct http_conn *conn =
        conn_told("POST /v1/ask?archetype=echo HTTP/1.1\r\nHost: n1\r\n"
                  "Mcp-Session-Id: s1 \r\nAccept: text/plain\r\n"
                  "Cookie: secret\r\nAuthorization: Bearer secret\r\nA2A-Version: 1.0\r\n"
                  "Accept: text/event-stream\r\n\r\n");

    cr_assert(
        says(hears_now(bob),
             "\"headers\":{\"accept\":\"text/plain, text/event-stream\","
             "\"mcp-session-id\":\"s1\",\"a2a-version\":\"1.0\"},\"data\":null,\"empty\":true}"));
    frame_say_text(bob, "{\"type\":\"result\",\"job\":1,\"data\":1,\"headers\":{\"Mcp-Session-Id\":"
                        "\"s2\",\"Set-Cookie\":\"a=b\",\"Mcp-A\":\"x\\r\\nSet-Cookie: a=b\"}}");
    (void)hears_now(bob);
    char *answer = answer_heard(conn);
    cr_assert(says(answer, "\r\nMcp-Session-Id: s2\r\n"));
    cr_assert_eq(count_of(answer, "Set-Cookie"), 0U);
}

Test(work, no_header_can_be_made_of_a_strangers_type)
{
    char *answer = answered("/v1/ask?archetype=echo", "", "1",
                            "\"data\":\"hi\",\"content_type\":\"a/b\\r\\nSet-Cookie: a=b\"");

    cr_assert(says(answer, "Content-Type: text/plain; charset=utf-8\r\n"));
    cr_assert_null(strstr(answer, "Set-Cookie"));
}

/* Lets time pass, and then has the node look at its workers, as it does once a second. */
static void workers_checked_after(uint64_t ms)
{
    stage->keeps_observed = true;
    stage_wait(stage, ms);
    stage->api.checks->loop = stage->loop;
    workers_check_health(&stage->api);
    stage->api.checks->loop = NULL;
    stage_obey(stage);
}

/* Has bob end the job that he has just got, with `error` if that is not empty. */
static void bob_ends_job(struct http_conn *bob, struct http_conn *requester, const char *error)
{
    unsigned long long job;
    char text[100];

    cr_assert_eq(sscanf(hears_now(bob), "text {\"type\":\"job\",\"job\":%llu", &job), 1);
    snprintf(text, sizeof text, "{\"type\":\"result\",\"job\":%llu%s}", job, error);
    frame_say_text(bob, text);
    (void)hears_now(requester);
}

/* Has bob finish `count` jobs without advancing the clock. */
static void jobs_of_bob(struct http_conn *bob, struct http_conn *requester, unsigned count,
                        const char *error)
{
    while (count-- > 0) {
        frame_say_text(requester, ASK);
        bob_ends_job(bob, requester, error);
    }
}

#define FAILED  ",\"error\":\"broken\""
#define REFUSED ",\"error\":\"nonsense\",\"fault\":\"job\""

static struct reputation reputation_of_bob(void)
{
    const struct view_peer *peer = view_peer_find(&stage->api.view, span_of_text("bob"));
    struct record record;

    statement_record_of(peer->record, &record);
    return reputation_of_record(&record);
}

static unsigned score_of_bob(void)
{
    struct reputation reputation = reputation_of_bob();

    return reputation_score(&reputation);
}

/* A worker's reputation is part of its record, which is sent to all members. Even for a new worker,
 * this may add only REPUTATION_SHARE_PCT percent to the traffic of its jobs. */
Test(work, telling_how_a_worker_does_costs_little_beside_its_jobs)
{
    struct http_conn *bob = conn_worker("bob", 1), *requester = conn_client();
    size_t jobs = 10000, least_bytes = REPUTATION_WRITE_BYTES;

    for (size_t job = 1; job <= jobs; job++) {
        jobs_of_bob(bob, requester, 1, job % 3 == 0 ? FAILED : "");
        workers_checked_after(100);
    }
    cr_assert_geq(stage->observed, 5U);
    cr_assert_leq(stage->observed * least_bytes,
                  jobs * (JOB_TRAFFIC_BYTES + strlen(ASK)) * REPUTATION_SHARE_PCT / 100,
                  "%zu times", stage->observed);
}

/* Connects bob in a cluster so large that gossiping his reputation exceeds its traffic budget. */
static struct http_conn *bob_among_many(void)
{
    stage->api.view.status.members_alive = 1000;
    return conn_worker("bob", 1);
}

/* Like jobs_of_bob, but every other job is answered, so that bob never counts as unhealthy. */
static void mixed_jobs_of_bob(struct http_conn *bob, struct http_conn *requester, unsigned pairs)
{
    while (pairs-- > 0) {
        jobs_of_bob(bob, requester, 1, FAILED);
        jobs_of_bob(bob, requester, 1, "");
    }
}

Test(work, a_large_change_of_the_score_is_told_after_a_pause)
{
    struct http_conn *bob = bob_among_many(), *requester = conn_client();

    mixed_jobs_of_bob(bob, requester, 50);
    workers_checked_after(REPUTATION_PAUSE_MS);
    cr_assert_eq(score_of_bob(), 50U);
    jobs_of_bob(bob, requester, 100, "");
    workers_checked_after(REPUTATION_PAUSE_MS);
    cr_assert_eq(score_of_bob(), 98U);
    mixed_jobs_of_bob(bob, requester, 50);
    workers_checked_after(REPUTATION_PAUSE_MS);
    cr_assert_eq(score_of_bob(), 50U);
}

Test(work, a_history_that_has_become_full_is_told_after_a_pause)
{
    struct http_conn *bob = bob_among_many(), *requester = conn_client();

    jobs_of_bob(bob, requester, 12, "");
    workers_checked_after(REPUTATION_PAUSE_MS);
    jobs_of_bob(bob, requester, 88, "");
    workers_checked_after(REPUTATION_PAUSE_MS);
    cr_assert_eq(reputation_of_bob().jobs, 100);
}

Test(work, a_small_change_is_told_within_minutes_or_when_the_worker_leaves)
{
    struct http_conn *bob = bob_among_many(), *requester = conn_client();

    jobs_of_bob(bob, requester, 12, "");
    workers_checked_after(REPUTATION_PAUSE_MS);
    jobs_of_bob(bob, requester, 1, "");
    workers_checked_after(REPUTATION_LAG_MS - 1);
    cr_assert_eq(reputation_of_bob().jobs, 12);
    workers_checked_after(1);
    cr_assert_eq(reputation_of_bob().jobs, 13);
    workers_checked_after(10 * REPUTATION_LAG_MS);
    cr_assert_eq(stage->observed, 2U, "nothing has changed");
    jobs_of_bob(bob, requester, 1, "");
    stage_disconnect(bob);
    stage_obey(stage);
    cr_assert_eq(reputation_of_bob().jobs, 14);
}

Test(work, a_score_that_jumps_up_and_down_is_not_told_each_time)
{
    struct http_conn *bob = bob_among_many(), *requester = conn_client();

    for (int i = 0; i < 10; i++) {
        mixed_jobs_of_bob(bob, requester, 50);
        workers_checked_after(REPUTATION_PAUSE_MS);
        jobs_of_bob(bob, requester, 100, "");
        workers_checked_after(REPUTATION_PAUSE_MS);
    }
    cr_assert_eq(stage->observed, (size_t)REPUTATION_URGENT_MAX);
}

Test(work, a_worker_that_becomes_unhealthy_shows_its_failures)
{
    struct http_conn *bob = bob_among_many(), *requester = conn_client();

    jobs_of_bob(bob, requester, 100, "");
    workers_checked_after(REPUTATION_PAUSE_MS);
    jobs_of_bob(bob, requester, 5, FAILED);
    workers_checked_after(1);
    cr_assert(answers("GET", "/v1/peers/bob", NULL, 200, "\"unhealthy\""));
    cr_assert_eq(reputation_of_bob().answered, 95);
}

/* Connects bob as a worker. `claim` goes into his registration: a token, or "protect":false. */
static struct http_conn *bob_with(const char *claim)
{
    struct http_conn *bob = conn_client();
    char text[200];

    snprintf(text, sizeof text,
             "{\"type\":\"register\",\"peer_id\":\"bob\",\"port\":0,\"archetypes\":[\"echo\"],%s}",
             claim);
    frame_say_text(bob, text);
    cr_assert(says(frames_told(bob), "\"registered\""));
    frame_say_text(bob, "{\"type\":\"work\",\"jobs\":1}");
    cr_assert(says(frames_told(bob), "\"working\""));
    return bob;
}

#define OPEN  "\"protect\":false"
#define TOKEN "\"lease_token\":\"0123456789abcdef0123456789abcdef\""

/* Two workers of one peer have separate job histories, but must not keep rewriting its record. */
Test(work, two_connections_of_a_peer_do_not_overwrite_each_other_for_ever)
{
    struct http_conn *workers[3] = {bob_with(TOKEN), bob_with(TOKEN)}, *requester = conn_client();

    for (int i = 0; i < 3; i++) {
        (void)keeper_of(requester, workers, "k");
        stage_wait(stage, 5000);
    }
    for (int i = 0; i < 3; i++)
        workers_checked_after(REPUTATION_LAG_MS);
    size_t observed = stage->observed;
    for (int i = 0; i < 3; i++)
        workers_checked_after(REPUTATION_LAG_MS);
    cr_assert(observed > 0 && stage->observed == observed);
}

Test(work, who_takes_over_an_open_id_does_not_inherit_its_reputation)
{
    struct http_conn *bob = bob_with(OPEN), *requester = conn_client();

    jobs_of_bob(bob, requester, 2, FAILED);
    workers_checked_after(REPUTATION_PAUSE_MS);
    cr_assert_eq(reputation_of_bob().jobs, 2);
    stage_peer(stage, STAGE_OWN, "bob", "echo", "");
    for (int i = 0; i < 2; i++)
        workers_checked_after(REPUTATION_LAG_MS);
    cr_assert_eq(reputation_of_bob().jobs, 0);
    jobs_of_bob(bob, requester, 1, "");
    workers_checked_after(REPUTATION_PAUSE_MS);
    cr_assert_eq(reputation_of_bob().jobs, 1);
}

Test(work, an_open_id_keeps_its_reputation_if_its_own_connection_registers_again)
{
    struct http_conn *bob = bob_with(OPEN);

    jobs_of_bob(bob, conn_client(), 2, FAILED);
    workers_checked_after(REPUTATION_PAUSE_MS);
    (void)hears_now(bob); /* discard any reply to the last result */
    frame_say_text(bob, "{\"type\":\"register\",\"peer_id\":\"bob\",\"port\":1," OPEN "}");
    cr_assert(says(frames_told(bob), "\"registered\""));
    for (int i = 0; i < 3; i++)
        workers_checked_after(REPUTATION_PAUSE_MS);
    cr_assert_eq(reputation_of_bob().jobs, 2);
}

Test(work, who_protects_an_open_id_does_not_inherit_its_reputation)
{
    jobs_of_bob(bob_with(OPEN), conn_client(), 2, FAILED);
    workers_checked_after(REPUTATION_PAUSE_MS);
    (void)bob_with(TOKEN);
    workers_checked_after(REPUTATION_LAG_MS);
    cr_assert_eq(reputation_of_bob().jobs, 0);
}

Test(work, a_protected_id_keeps_unpublished_jobs_when_it_registers_again)
{
    jobs_of_bob(bob_with(TOKEN), conn_client(), 2, FAILED);
    stage_wait(stage, 1);
    (void)bob_with(TOKEN);
    workers_checked_after(REPUTATION_PAUSE_MS);
    cr_assert_eq(reputation_of_bob().jobs, 2);
}

Test(work, an_idle_worker_is_not_left_out_for_ever)
{
    struct http_conn *bob = bob_among_many();
    const char *target = "/v1/peers?min_reputation=0.7";

    jobs_of_bob(bob, conn_client(), 2, FAILED);
    workers_checked_after(REPUTATION_PAUSE_MS);
    cr_assert(answers("GET", target, NULL, 200, "\"count\":0"));
    for (int hour = 0; hour < 10 * 24; hour++)
        workers_checked_after(3600 * 1000);
    cr_assert(answers("GET", target, NULL, 200, "\"score\":0.70"));
    cr_assert_eq(stage->observed, 1U + REPUTATION_FADE_DAYS);
}

#define ASK_GOOD "{\"type\":\"ask\",\"id\":\"a\",\"query\":\"archetype=echo&min_reputation=0.6\"}"

/* Submits ten jobs with min_reputation. Returns how many of them bob gets, and not ann. */
static unsigned good_jobs_of_bob(struct http_conn *bob, struct http_conn *ann,
                                 struct http_conn *requester)
{
    struct http_conn *workers[] = {bob, ann};
    unsigned long long job;
    unsigned counts[2] = {0};
    char text[100];

    for (int i = 0; i < 10; i++) {
        frame_say_text(requester, ASK_GOOD);
        for (int w = 0; w < 2; w++) {
            if (sscanf(hears_now(workers[w]), "text {\"type\":\"job\",\"job\":%llu", &job) != 1)
                continue;
            /* A refusal leaves the reputation as it is. */
            snprintf(text, sizeof text, "{\"type\":\"result\",\"job\":%llu%s}", job, REFUSED);
            frame_say_text(workers[w], text);
            counts[w]++;
        }
        (void)hears_now(requester);
    }
    cr_assert_eq(counts[0] + counts[1], 10U);
    return counts[0];
}

Test(work, min_reputation_follows_the_score_of_a_connected_worker)
{
    struct http_conn *bob = conn_worker("bob", 1), *ann = conn_worker("ann", 1);
    struct http_conn *requester = conn_client();

    cr_assert_gt(good_jobs_of_bob(bob, ann, requester), 0U);
    for (int i = 0; i < 2; i++) {
        frame_say_text(requester, "{\"type\":\"ask\",\"id\":\"a\",\"to\":\"bob\"}");
        bob_ends_job(bob, requester, FAILED);
    }
    workers_checked_after(REPUTATION_PAUSE_MS);
    workers_checked_after(1000);
    cr_assert_eq(score_of_bob(), 50U);
    cr_assert_eq(good_jobs_of_bob(bob, ann, requester), 0U);
}

/* The gossip core ignores an update based on an outdated record. So health and reputation must not
 * be written at the same time, and the health must be written again until the record shows it. */
Test(work, a_failing_worker_is_reported_until_its_record_says_so)
{
    struct http_conn *bob = conn_worker("bob", 1), *requester = conn_client();
    struct loop *loop = loop_new();
    char text[100];

    stage->api.checks->loop = loop;
    for (size_t job = 1; job <= WORKER_FAILURES_MAX; job++) {
        frame_say_text(requester, ASK);
        (void)hears_now(bob);
        snprintf(text, sizeof text, "{\"type\":\"result\",\"job\":%zu,\"error\":\"broken\"}", job);
        frame_say_text(bob, text);
        (void)hears_now(requester);
    }
    for (size_t checks = 1; checks <= 3; checks++) {
        workers_check_health(&stage->api);
        stage_obey(stage);
        cr_assert_eq(stage->observed, checks);
    }
    stage->api.checks->loop = NULL;
    loop_free(loop);
}

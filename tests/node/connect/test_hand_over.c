// SPDX-License-Identifier: Apache-2.0
/* test_hand_over.c - a stopping node finishes its clients' requests, then sends the clients to
 * other nodes */
#include <criterion/criterion.h>
#include <string.h>

#include "addons/jobs/node/work.h"
#include "node/connect/connect.h"
#include "node/observability/ready.h"
#include "tests/node/asking.h"

#define REGISTER(id) "{\"type\":\"register\",\"peer_id\":\"" id "\",\"port\":1"
#define LAST         "close 1012 this node is stopping\n"

TestSuite(hand_over, .init = stage_begin, .fini = stage_end);

/* Connects a client, sends this message, and reads the answer. */
static struct http_conn *client_of(const char *message)
{
    struct http_conn *conn = conn_upgraded("/v1/connect", "");

    (void)frames_told(conn);
    frame_say_text(conn, message);
    cr_assert(says(frames_told(conn), "registered"));
    return conn;
}

static bool is_listed(const char *peer_id)
{
    return view_peer_find(&stage->api.view, span_of_text(peer_id)) != NULL;
}

Test(hand_over, who_is_owed_nothing_goes_at_once)
{
    struct http_conn *conn = client_of(REGISTER("p") ",\"ends_with_page\":true}");

    cr_assert(connect_hand_over(conn->stream));
    cr_assert_str_eq(frames_told(conn), LAST);
    cr_assert(http_conn_is_done(conn));
    stage_disconnect(conn);
    stage_obey(stage);
    cr_assert(is_listed("p"), "its lease lives on");
}

Test(hand_over, a_letter_that_was_taken_is_read)
{
    struct http_conn *to = client_of(REGISTER("to") "}"), *from = client_of(REGISTER("from") "}");

    frame_say_text(from, "{\"type\":\"send\",\"to\":\"to\",\"data\":1}");
    cr_assert(says(frames_told(from), "\"type\":\"sent\""));
    cr_assert(connect_hand_over(to->stream));
    frame_say_text(from, "{\"type\":\"send\",\"to\":\"to\",\"data\":2}");
    cr_assert(says(frames_told(from), "error"), "the next one is for when it is back");
    cr_assert_str_eq(frames_told(to),
                     "text {\"type\":\"message\",\"from\":\"from\",\"data\":1}\n" LAST);
}

Test(hand_over, what_was_asked_is_answered_and_what_was_not_heard_has_no_effect)
{
    struct http_conn *conn = client_of(REGISTER("p") "}");
    struct gossip_command *asked;

    frame_say_text(conn, "{\"type\":\"heartbeat\"}");
    asked = stage_command(stage);
    cr_assert_not_null(asked);
    cr_assert(connect_hand_over(conn->stream));
    frame_say_text(conn, "{\"type\":\"goodbye\"}");
    cr_assert_str_eq(frames_told(conn), "", "it waits for the answer");
    stage_wait(stage, 100);
    bridge_send_command(stage->api.options.bridge, asked);
    const char *lines = frames_told(conn);
    cr_assert(says(lines, "\"type\":\"renewed\"") && says(lines, LAST), "%s", lines);
    cr_assert(is_listed("p"));
}

static const char *hears_of_work(struct http_conn *conn)
{
    (void)frames_told(conn);
    (void)work_turn(&stage->api);
    return frames_told(conn);
}

Test(hand_over, a_worker_ends_what_it_has_begun_and_gets_nothing_new)
{
    struct http_conn *worker = client_of(REGISTER("w") ",\"archetypes\":[\"echo\"]}");
    struct http_conn *requester = conn_upgraded("/v1/connect", "");

    (void)frames_told(requester);
    frame_say_text(worker, "{\"type\":\"work\",\"jobs\":2}");
    frame_say_text(requester, "{\"type\":\"ask\",\"id\":\"a\",\"query\":\"archetype=echo\"}");
    cr_assert(says(hears_of_work(worker), "\"type\":\"job\",\"job\":1"));
    cr_assert(connect_hand_over(worker->stream));
    frame_say_text(requester, "{\"type\":\"ask\",\"id\":\"b\",\"query\":\"archetype=echo\"}");
    cr_assert_str_eq(hears_of_work(worker), "");
    cr_assert(says(frames_told(requester), "\"id\":\"b\""), "nobody else is there");
    frame_say_text(worker, "{\"type\":\"result\",\"job\":1,\"data\":7}");
    cr_assert_str_eq(frames_told(worker), LAST);
    (void)work_turn(&stage->api);
    cr_assert(says(frames_told(requester), "\"id\":\"a\",\"from\":\"w\",\"data\":7"));
}

#define ASK(id)                      \
    "{\"type\":\"ask\",\"id\":\"" id \
    "\",\"query\":\"archetype=echo\",\"wait\":true,\"timeout_ms\":60000}"

Test(hand_over, a_requester_stays_for_its_answer_and_asks_the_next_node_for_more)
{
    struct http_conn *requester = client_of(REGISTER("p") "}");
    struct http_conn *worker = client_of(REGISTER("w") ",\"archetypes\":[\"echo\"]}");

    frame_say_text(worker, "{\"type\":\"work\",\"jobs\":2}");
    frame_say_text(requester, ASK("a"));
    cr_assert(says(hears_of_work(worker), "\"type\":\"job\",\"job\":1"));
    cr_assert(connect_hand_over(requester->stream));
    frame_say_text(requester, ASK("b"));
    cr_assert_str_eq(hears_of_work(requester), "");
    cr_assert_str_eq(hears_of_work(worker), "");
    frame_say_text(requester, "{\"type\":\"heartbeat\"}");
    cr_assert(says(frames_told(requester), "\"type\":\"renewed\""), "the node is there");
    frame_say_text(worker, "{\"type\":\"result\",\"job\":1,\"data\":7}");
    (void)frames_told(worker);
    (void)work_turn(&stage->api);
    cr_assert_str_eq(frames_told(requester),
                     "text {\"type\":\"answer\",\"id\":\"a\",\"from\":\"w\",\"data\":7}\n" LAST);
}

/* Returns a worker that has begun a job, and was then sent to another node. */
static struct http_conn *busy_worker_sent_on(struct http_conn *requester)
{
    struct http_conn *worker = client_of(REGISTER("w") ",\"archetypes\":[\"echo\"]}");

    frame_say_text(worker, "{\"type\":\"work\",\"jobs\":1}");
    frame_say_text(requester, ASK("a"));
    cr_assert(says(hears_of_work(worker), "\"type\":\"job\",\"job\":1"));
    cr_assert(connect_hand_over(worker->stream));
    return worker;
}

/* A stopping node keeps a busy worker's connection open until its jobs are done, which may take
 * long. A job that this worker submits meanwhile must not have to wait for that. */
Test(hand_over, a_requester_that_can_move_is_told_at_once_to_ask_the_next_node)
{
    struct http_conn *worker = busy_worker_sent_on(conn_client());

    frame_say_text(worker, "{\"type\":\"ask\",\"id\":\"b\",\"to\":\"x\",\"moves\":true}");
    cr_assert_str_eq(frames_told(worker), "text {\"type\":\"moved\",\"id\":\"b\"}\n");
}

Test(hand_over, a_job_that_nobody_has_begun_is_for_the_next_node)
{
    struct http_conn *requester = client_of(REGISTER("p") "}");

    frame_say_text(requester, ASK("a"));
    cr_assert_str_eq(hears_of_work(requester), "");
    cr_assert(connect_hand_over(requester->stream));
    cr_assert_str_eq(hears_of_work(requester), "", "it waits for a worker");
    stage_wait(stage, 60000);
    (void)work_turn(&stage->api);
    cr_assert_str_eq(frames_now(requester), LAST);
}

Test(hand_over, a_worker_that_was_sent_on_gets_no_job_by_asking_for_some)
{
    struct http_conn *requester = conn_client();
    struct http_conn *worker = busy_worker_sent_on(requester);

    frame_say_text(worker, "{\"type\":\"work\",\"jobs\":2}");
    frame_say_text(requester, ASK("b"));
    cr_assert_str_eq(hears_of_work(worker), "");
}

/* While a message waits for its receiver, its sender waits for the receipt. During that time, the
 * stopping node must still answer heartbeats, or the client would think that the node is dead. */
Test(hand_over, while_a_receipt_is_owed_the_node_shows_that_it_is_there)
{
    struct http_conn *conn = client_of(REGISTER("p") "}");
    struct gossip_command *letter;

    frame_say_text(conn, "{\"type\":\"send\",\"id\":\"1\",\"to\":\"q\",\"data\":1}");
    letter = stage_command(stage);
    cr_assert(letter != NULL && letter->kind == GOSSIP_SEND);
    cr_assert(connect_hand_over(conn->stream));
    frame_say_text(conn, "{\"type\":\"heartbeat\"}");
    cr_assert(says(frames_told(conn), "\"type\":\"renewed\""));
    frame_say_text(conn, "{\"type\":\"goodbye\"}");
    cr_assert_str_eq(frames_told(conn), "", "the next node hears that");
    bridge_send_command(stage->api.options.bridge, letter);
    const char *lines = frames_told(conn);
    cr_assert(says(lines, "\"of\":\"send\",\"id\":\"1\"") && says(lines, LAST));
    cr_assert(is_listed("p"));
}

Test(hand_over, other_streams_are_none_of_these)
{
    struct http_conn *conn = stage_connect(stage);
    const char *request = "GET /v1/watch HTTP/1.1\r\nHost: n1\r\n\r\n";

    http_conn_feed(conn, request, strlen(request));
    cr_assert_not_null(conn->stream);
    cr_assert_not(connect_hand_over(conn->stream));
}

Test(hand_over, a_node_that_stops_takes_no_more_peers_and_still_tells_who_is_there)
{
    api_stop(&stage->api, false);
    cr_assert(answers("POST", "/register", "{\"peer_id\":\"p\",\"port\":1}", 503, "try another"));
    cr_assert(answers("GET", "/discover", NULL, 200, "Connection: close"));
}

Test(hand_over, while_load_balancers_are_told_each_answer_is_its_connections_last)
{
    struct ready_sign sign = {.why = UNREADY_LEAVING};

    stage->api.options.ready = &sign;
    cr_assert(answers("POST", "/register", "{\"peer_id\":\"p\",\"port\":1}", 200, "on: close"));
    cr_assert_not_null(conn_upgraded("/v1/connect", "")->stream, "all else goes on");
}

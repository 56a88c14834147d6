// SPDX-License-Identifier: Apache-2.0
/* test_connect_moving.c - when a node stops, its workers continue their jobs on another one */
#include <criterion/criterion.h>
#include <stdio.h>
#include <string.h>

#include "addons/jobs/node/work.h"
#include "addons/jobs/scheduler/limits.h"
#include "base/mem.h"
#include "node/connect/connect.h"
#include "tests/node/asking.h"

/* A worker or client moves from `stage`, which is stopping, to `next`. The other end of its job is
 * connected to `next` from the start. */
static struct http_stage *next;

static void begin(void)
{
    stage_begin();
    next = stage_new();
    next->other = stage;
    stage->other = next;
    for (int i = 0; i < 2; i++) {
        stage_member(i == 0 ? stage : next, STAGE_OWN, "n1", "1.3.0");
        stage_member(i == 0 ? stage : next, STAGE_OTHER, "n2", "1.3.0");
    }
    stage_peer(next, STAGE_OTHER, "bob", "echo", "");
}

static void end(void)
{
    stage->other = next->other = NULL;
    stage_free(next);
    stage_end();
}

TestSuite(connect_moving, .init = begin, .fini = end);

static void turn(void)
{
    for (int i = 0; i < 4; i++) {
        stage_obey(stage);
        (void)work_turn(&stage->api);
        stage_obey(next);
        (void)work_turn(&next->api);
    }
}

static const char *hears_now(struct http_conn *conn)
{
    turn();
    return frames_now(conn);
}

static struct http_conn *client_at(struct http_stage *node)
{
    struct http_stage *before = stage;

    stage = node;
    struct http_conn *conn = conn_client();
    stage = before;
    return conn;
}

/* Connects a worker, which then sends the message `work`. */
static struct http_conn *worker_at(struct http_stage *node, const char *id, const char *work)
{
    struct http_conn *conn = client_at(node);
    char text[200];

    snprintf(text, sizeof text,
             "{\"type\":\"register\",\"peer_id\":\"%s\",\"port\":0,\"protect\":false,"
             "\"archetypes\":[\"echo\"]}",
             id);
    frame_say_text(conn, text);
    cr_assert(says(hears_now(conn), "\"registered\""));
    frame_say_text(conn, work);
    return conn;
}

#define WORK "{\"type\":\"work\",\"jobs\":1,\"tickets\":[]}"

/* Lets the worker leave the first node, and returns its ticket. Both test nodes think that they are
 * n1, so the ticket's node tags are swapped to make it valid at the next node. */
static const char *ticket_of(struct http_conn *bob)
{
    static char ticket[80];

    cr_assert(connect_hand_over(bob->stream));
    cr_assert_str_eq(hears_now(bob), "text {\"type\":\"move\"}\n");
    frame_say_text(bob, "{\"type\":\"moving\"}");
    (void)frames_now(bob);
    const char *heard = hears_now(bob);
    cr_assert_eq(
        sscanf(heard, "text {\"type\":\"moved\",\"job\":1,\"ticket\":\"%79[0-9a-f]", ticket), 1,
        "%s", heard);
    cr_assert(says(heard, "close 1012"));
    cr_assert_eq(strncmp(ticket, "2222222222222222", 16), 0);
    memset(ticket, '1', 16);
    return ticket;
}

static struct http_conn *ask(const char *message)
{
    struct http_conn *requester = client_at(next);

    frame_say_text(requester, message);
    turn();
    return requester;
}

#define ASK "{\"type\":\"ask\",\"id\":\"a\",\"to\":\"bob\"}"

Test(connect_moving, a_worker_continues_its_job_at_the_next_node)
{
    struct http_conn *bob = worker_at(stage, "bob", WORK), *requester = ask(ASK);
    char text[200];

    cr_assert(says(hears_now(bob), "\"continues\":[]}"));
    snprintf(text, sizeof text, "{\"type\":\"work\",\"jobs\":1,\"tickets\":[\"%s\"]}",
             ticket_of(bob));
    stage_disconnect(bob);
    bob = worker_at(next, "bob", text);
    cr_assert(says(hears_now(bob), "\"continues\":[1]}"));
    frame_say_text(bob, "{\"type\":\"result\",\"job\":1,\"data\":7}");
    cr_assert(says(hears_now(requester),
                   "{\"type\":\"answer\",\"id\":\"a\",\"from\":\"bob\",\"data\":7}"));
    (void)ask(ASK);
    cr_assert(says(hears_now(bob), "\"type\":\"job\""), "and it is free again");
}

Test(connect_moving, nobody_takes_over_a_job_of_another_worker)
{
    struct http_conn *bob = worker_at(stage, "bob", WORK), *requester = ask(ASK);
    char text[200], ticket[80];

    (void)hears_now(bob);
    snprintf(ticket, sizeof ticket, "%s", ticket_of(bob));
    /* Give eve a ticket with a wrong secret, which is the only part that she cannot guess. */
    ticket[47] = ticket[47] == '0' ? '1' : '0';
    snprintf(text, sizeof text, "{\"type\":\"work\",\"jobs\":1,\"tickets\":[\"%s\",7,\"\"]}",
             ticket);
    struct http_conn *eve = worker_at(next, "eve", text);
    frame_say_text(eve, "{\"type\":\"result\",\"job\":1,\"data\":\"eve's\"}");
    (void)hears_now(eve);
    cr_assert_str_eq(hears_now(requester), "");
    stage_wait(next, JOB_MOVE_MS);
    cr_assert(says(hears_now(requester), "\"outcome\":\"lost\""));
}

Test(connect_moving, a_worker_hears_that_nobody_waits_any_more)
{
    struct http_conn *bob = worker_at(stage, "bob", WORK), *requester = ask(ASK);
    char text[200];

    (void)hears_now(bob);
    snprintf(text, sizeof text, "{\"type\":\"work\",\"jobs\":0,\"tickets\":[\"%s\"]}",
             ticket_of(bob));
    stage_disconnect(requester);
    bob = worker_at(next, "bob", text);
    const char *heard = hears_now(bob);
    cr_assert(says(heard, "\"continues\":[1]") && says(heard, "{\"type\":\"stop\",\"job\":1}"),
              "%s", heard);
}

Test(connect_moving, clients_that_cannot_move_stay_until_their_job_is_done)
{
    struct http_conn *bob = worker_at(stage, "bob", "{\"type\":\"work\",\"jobs\":1}");

    (void)ask(ASK);
    (void)hears_now(bob);
    cr_assert(connect_hand_over(bob->stream));
    cr_assert_str_eq(hears_now(bob), "");
    frame_say_text(bob, "{\"type\":\"moving\"}");
    cr_assert(says(hears_now(bob), "\"status\":409"));
    frame_say_text(bob, "{\"type\":\"result\",\"job\":1}");
    cr_assert(says(hears_now(bob), "close 1012"));
}

/* --- Requesters --- */

#define ASK_AND_MOVE "{\"type\":\"ask\",\"id\":\"a\",\"to\":\"bob\",\"moves\":true}"

static struct http_conn *ask_at_first(const char *message)
{
    struct http_conn *requester = conn_client();

    stage_peer(stage, STAGE_OTHER, "bob", "echo", "");
    frame_say_text(requester, message);
    turn();
    return requester;
}

Test(connect_moving, a_requester_gets_its_answer_at_the_next_node)
{
    struct http_conn *bob = worker_at(next, "bob", WORK), *requester;
    char ticket[80], text[200];

    (void)hears_now(bob);
    requester = ask_at_first(ASK_AND_MOVE);
    cr_assert(says(hears_now(bob), "\"job\":1"));
    cr_assert(connect_hand_over(requester->stream));
    turn();
    const char *heard = hears_now(requester);
    cr_assert_eq(
        sscanf(heard, "text {\"type\":\"moved\",\"id\":\"a\",\"ticket\":\"%79[0-9a-f]", ticket), 1,
        "%s", heard);
    cr_assert(says(heard, "close 1012"));
    stage_disconnect(requester);
    frame_say_text(bob, "{\"type\":\"result\",\"job\":1,\"data\":7}");
    cr_assert_str_eq(hears_now(bob), "");

    /* Both nodes think that they are n1, so swap the node tags in the ticket. */
    memset(ticket, '2', 16);
    memset(ticket + 48, '1', 16);
    snprintf(text, sizeof text,
             "{\"type\":\"continue\",\"id\":\"b\",\"to\":\"bob\",\"ticket\":\"%s\"}", ticket);
    requester = ask(text);
    cr_assert(says(hears_now(requester),
                   "{\"type\":\"answer\",\"id\":\"b\",\"from\":\"bob\",\"data\":7}"));
    requester = ask(text);
    cr_assert(says(hears_now(requester), "\"outcome\":\"lost\""), "a ticket is good for one");
}

/* A client has asked two peers, and moves to another node after the first answer. It must get the
 * second one there, and a final count that includes both. */
Test(connect_moving, a_request_to_all_gets_the_other_answers_at_the_next_node)
{
    struct http_conn *bob = worker_at(next, "bob", WORK), *eve = worker_at(next, "eve", WORK);
    char ticket[400] = "", text[600];

    stage_peer(next, STAGE_OTHER, "eve", "echo", "");
    stage_peer(stage, STAGE_OTHER, "eve", "echo", "");
    (void)hears_now(bob);
    (void)hears_now(eve);
    struct http_conn *requester = ask_at_first("{\"type\":\"ask\",\"id\":\"a\",\"to\":\"all\","
                                               "\"query\":\"archetype=echo\",\"moves\":true}");
    cr_assert(says(hears_now(bob), "\"job\":1") && says(hears_now(eve), "\"job\":2"));
    frame_say_text(eve, "{\"type\":\"result\",\"job\":2,\"data\":6}");
    cr_assert(says(hears_now(requester), "\"from\":\"eve\",\"data\":6"));
    cr_assert(connect_hand_over(requester->stream));
    turn();
    const char *heard = hears_now(requester);
    cr_assert_eq(
        sscanf(heard, "text {\"type\":\"moved\",\"id\":\"a\",\"ticket\":\"1.%399[0-9a-f]", ticket),
        1, "%s", heard);
    cr_assert(says(heard, "close 1012"));
    stage_disconnect(requester);

    /* Both nodes think that they are n1, so swap the node tags in the ticket. */
    memset(ticket, '2', 16);
    memset(ticket + 48, '1', 16);
    snprintf(text, sizeof text,
             "{\"type\":\"continue\",\"id\":\"b\",\"to\":\"all\",\"query\":\"archetype=echo\","
             "\"ticket\":\"1.%s\"}",
             ticket);
    requester = ask(text);
    frame_say_text(bob, "{\"type\":\"result\",\"job\":1,\"data\":7}");
    heard = hears_now(requester);
    cr_assert(says(heard, "\"from\":\"bob\",\"data\":7") && says(heard, "\"answers\":2"), "%s",
              heard);
}

Test(connect_moving, a_job_that_nobody_has_begun_is_asked_for_at_the_next_node)
{
    struct http_conn *requester = ask_at_first(
        "{\"type\":\"ask\",\"id\":\"a\",\"query\":\"archetype=x\",\"wait\":true,\"moves\":true}");

    cr_assert(connect_hand_over(requester->stream));
    turn();
    const char *heard = hears_now(requester);
    cr_assert(says(heard, "{\"type\":\"moved\",\"id\":\"a\"}") && says(heard, "close 1012"), "%s",
              heard);
}

Test(connect_moving, a_ticket_must_be_one)
{
    struct http_conn *requester = ask("{\"type\":\"continue\",\"to\":\"bob\",\"ticket\":\"7\"}");

    cr_assert(
        says(hears_now(requester), "\"status\":400,\"of\":\"continue\",\"error\":\"ticket: "));
    requester = ask("{\"type\":\"continue\",\"to\":\"all\",\"query\":\"archetype=echo\","
                    "\"ticket\":\"1.00.\"}");
    cr_assert(says(hears_now(requester), "\"error\":\"ticket: "));
}

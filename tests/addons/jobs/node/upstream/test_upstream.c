// SPDX-License-Identifier: Apache-2.0
/* test_upstream.c - a node sends requests over connections that a worker has passed to it */
#include "addons/jobs/node/upstream/upstream.h"

#include <criterion/criterion.h>
#include <stdio.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "addons/jobs/node/work.h"
#include "node/connect/connect.h"
#include "node/system/net.h"
#include "tests/node/asking.h"

static struct loop_timer timer;
static char gate[32], key[NUMBER_HEX_SIZE];

static void on_time(void *context)
{
    loop_stop(context);
}

static void begin(void)
{
    stage_begin();
    upstreams_begin(&stage->api, stage->loop);
    loop_timer_init(&timer, stage->loop, on_time, stage->loop);
}

static void end(void)
{
    loop_timer_stop(&timer);
    stage_end();
}

TestSuite(upstream, .init = begin, .fini = end);

/* Handles all pending events, and the work that they cause. */
static void turn(void)
{
    for (int i = 0; i < 2; i++) {
        loop_timer_start(&timer, 0);
        loop_run(stage->loop);
        upstreams_turn(&stage->api);
        stage_obey(stage);
        (void)work_turn(&stage->api);
    }
}

/* Connects a worker that lets the node use its connections to an HTTP server. */
static struct http_conn *worker(void)
{
    struct http_conn *conn = conn_client();

    frame_say_text(conn, "{\"type\":\"register\",\"peer_id\":\"pc\",\"port\":0,"
                         "\"archetypes\":[\"web\"],\"metadata\":{\"http\":true}}");
    turn();
    cr_assert(says(frames_now(conn), "\"registered\""));
    frame_say_text(conn, "{\"type\":\"work\",\"jobs\":4,\"lends\":true}");
    turn();
    const char *told = strstr(frames_now(conn), "\"lend_to\"");
    cr_assert_not_null(told);
    cr_assert_eq(sscanf(told, "\"lend_to\":\"%31[^\"]\",\"lend_key\":\"%16[^\"]\"", gate, key), 2);
    return conn;
}

/* Passes a descriptor to the node with this text, and closes it. */
static void pass(int fd, const char *text)
{
    struct sockaddr_un to = {.sun_family = AF_UNIX};
    char control[CMSG_SPACE(sizeof fd)] = {0};
    struct iovec piece = {(void *)(uintptr_t)text, strlen(text)};
    socklen_t len = (socklen_t)(offsetof(struct sockaddr_un, sun_path) + 1 + strlen(gate));
    struct msghdr message = {&to, len, &piece, 1, control, sizeof control, 0};
    int from = socket(AF_UNIX, SOCK_DGRAM, 0);

    memcpy(to.sun_path + 1, gate, strlen(gate));
    struct cmsghdr *passed = CMSG_FIRSTHDR(&message);
    passed->cmsg_level = SOL_SOCKET;
    passed->cmsg_type = SCM_RIGHTS;
    passed->cmsg_len = CMSG_LEN(sizeof fd);
    memcpy(CMSG_DATA(passed), &fd, sizeof fd);
    cr_assert_eq(sendmsg(from, &message, 0), (ssize_t)strlen(text));
    close(from);
    close(fd);
}

/* Opens a connection. Stores the client's end in *client, and returns the server's. */
static int server_new(int *client)
{
    struct addr addr = {.family = ADDR_IPV4, .ip = {127, 0, 0, 1}};
    struct sockaddr_storage system;
    int listener = net_open(SOCK_STREAM, &addr);
    socklen_t len = net_to_system(&addr, &system);

    *client = socket(AF_INET, SOCK_STREAM, 0);
    cr_assert_eq(connect(*client, (struct sockaddr *)&system, len), 0);
    int server = accept(listener, NULL, NULL);
    close(listener);
    return server;
}

/* Gives the worker's node a connection to a server, and returns the server's end. */
static int lent(void)
{
    char text[100];
    int client, server = server_new(&client);

    snprintf(text, sizeof text, "%s web:80", key);
    pass(client, text);
    turn();
    return server;
}

/* Returns what the server has received, or "" if nothing. */
static const char *served(int server)
{
    static char text[4096];
    ssize_t len = recv(server, text, sizeof text - 1, MSG_DONTWAIT);

    text[len > 0 ? len : 0] = '\0';
    return text;
}

static void serve(int server, const char *text)
{
    cr_assert_eq(send(server, text, strlen(text), MSG_NOSIGNAL), (ssize_t)strlen(text));
    turn();
}

static struct http_conn *asks(const char *path)
{
    char text[100];

    snprintf(text, sizeof text, "GET %s HTTP/1.1\r\nHost: n1\r\n\r\n", path);
    struct http_conn *conn = conn_told(text);
    turn();
    return conn;
}

#define OK "HTTP/1.1 200 OK\r\nContent-Length: 2\r\nX-A: 1\r\n\r\nhi"

Test(upstream, a_request_goes_straight_to_the_server)
{
    struct http_conn *pc = worker();
    int server = lent();

    for (int i = 0; i < 3; i++) {
        struct http_conn *asker = asks("/to/pc/x?y");
        const char *request = served(server);
        cr_assert(says(request, "GET /x?y HTTP/1.1\r\nHost: web:80\r\n"), "%s", request);
        serve(server, OK);
        const char *answer = answer_heard(asker);
        cr_assert(answer_status(answer) == 200 && says(answer, "x-a: 1\r\n"), "%s", answer);
        cr_assert_str_eq(answer_body_text(answer), "hi");
    }
    cr_assert_str_eq(frames_now(pc), "", "the worker has nothing to do");
    close(server);
}

Test(upstream, what_takes_long_arrives_as_it_comes)
{
    (void)worker();
    int server = lent();
    struct http_conn *asker = asks("/to/pc/");

    serve(server, "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n");
    cr_assert(says(answer_heard(asker), "200 OK"));
    serve(server, "3\r\none\r\n");
    cr_assert(says(answer_heard(asker), "one"));
    serve(server, "0\r\n\r\n");
    cr_assert(says(answer_heard(asker), "0\r\n\r\n"));
    close(server);
}

Test(upstream, a_connection_is_not_used_again_after_an_event_stream)
{
    struct http_conn *pc = worker();
    int server = lent();
    struct http_conn *asker = asks("/to/pc/");

    serve(server, "HTTP/1.1 200 OK\r\nContent-Type: text/event-stream\r\n"
                  "Transfer-Encoding: chunked\r\n\r\n3\r\none\r\n0\r\n\r\n");
    cr_assert(says(answer_heard(asker), "one"));
    cr_assert(says(frames_now(pc), "\"type\":\"lend\""), "the node requests a replacement");
    (void)asks("/to/pc/next");
    cr_assert(says(frames_now(pc), "\"path\":\"/next\""), "the worker gets the next request");
    close(server);
}

Test(upstream, a_server_that_has_closed_its_connection_gets_the_request_from_the_worker)
{
    struct http_conn *pc = worker();
    int server = lent();

    (void)asks("/to/pc/");
    cr_assert(says(served(server), "GET / "));
    close(server);
    turn();
    cr_assert(says(frames_now(pc), "\"lend\":true"), "and the node asks for another connection");
}

/* Unlike a GET, a POST may have had an effect that must not happen twice. */
Test(upstream, a_post_that_the_server_has_received_is_not_repeated)
{
    struct http_conn *pc = worker();
    int server = lent();
    struct http_conn *asker = conn_told("POST /to/pc/buy HTTP/1.1\r\nHost: n1\r\n"
                                        "Content-Length: 2\r\n\r\n{}");

    turn();
    cr_assert(says(served(server), "POST /buy "));
    close(server);
    turn();
    cr_assert_str_eq(frames_now(pc), "");
    cr_assert_eq(answer_status(answer_heard(asker)), 502);
}

Test(upstream, a_post_that_the_server_has_not_received_goes_through_the_worker)
{
    struct http_conn *pc = worker();
    int server = lent();

    close(server);
    (void)conn_told("POST /to/pc/buy HTTP/1.1\r\nHost: n1\r\nContent-Length: 2\r\n\r\n{}");
    /* Make the node send the request before it notices that the server has closed the
     * connection. */
    (void)work_turn(&stage->api);
    cr_assert_str_eq(frames_now(pc), "");
    turn();
    cr_assert(says(frames_now(pc), "/buy"));
}

/* Repeating the request is unsafe: it may have had an effect, or may have crashed the server. */
Test(upstream, a_request_during_which_its_server_dies_is_not_repeated)
{
    struct http_conn *pc = worker();
    int server = lent();
    struct http_conn *asker = asks("/to/pc/");

    cr_assert(says(served(server), "GET / "));
    stage_wait(stage, 1000);
    close(server);
    turn();
    cr_assert_str_eq(frames_now(pc), "");
    const char *answer = answer_heard(asker);
    cr_assert_eq(answer_status(answer), 502, "%s", answer);
}

Test(upstream, the_server_sees_its_client_leave)
{
    char byte;
    (void)worker();
    int server = lent();
    struct http_conn *asker = asks("/to/pc/");

    (void)served(server);
    stage_disconnect(asker);
    turn();
    cr_assert_eq(recv(server, &byte, 1, MSG_DONTWAIT), 0);
    close(server);
}

Test(upstream, a_stopping_node_answers_what_the_server_has_begun)
{
    struct http_conn *pc = worker();
    int server = lent();
    struct http_conn *asker = asks("/to/pc/");

    cr_assert(connect_hand_over(pc->stream));
    cr_assert_not(says(frames_told(pc), "close"));
    serve(server, OK);
    cr_assert_eq(answer_status(answer_heard(asker)), 200);
    cr_assert(says(frames_told(pc), "close 1012"));
    close(server);
}

/* The node has sent the request to the server itself, so the worker has no unfinished job. A stray
 * result from the worker must not count as the end of a job. */
Test(upstream, a_stopping_node_does_not_wait_for_a_worker_that_answers_too_often)
{
    struct http_conn *pc = worker();
    int server = lent();

    (void)asks("/to/pc/");
    frame_say_text(pc, "{\"type\":\"result\",\"job\":999,\"data\":1}");
    cr_assert_str_eq(frames_now(pc), "");
    frame_say_text(pc, "{\"type\":\"goodbye\"}");
    cr_assert(says(frames_told(pc), "\"ended\""));
    cr_assert(connect_hand_over(pc->stream));
    cr_assert(says(frames_told(pc), "close 1012"));
    close(server);
}

/* Any program on this machine can send the node a descriptor. Without the worker's key, it must not
 * be able to answer for the worker. Even a worker may only pass TCP connections. */
static void count_turn(void *count)
{
    ++*(unsigned *)count;
}

Test(upstream, a_worker_that_keeps_a_closed_connection_does_not_keep_the_node_busy)
{
    struct loop_idle counter = {0};
    unsigned turns = 0;
    char text[100];
    int client, server = server_new(&client), copy = dup(client);

    (void)worker();
    snprintf(text, sizeof text, "%s web:80", key);
    pass(client, text);
    turn();
    close(server);
    turn();
    loop_idle_init(&counter, stage->loop, count_turn, &turns);
    loop_timer_start(&timer, 20);
    loop_run(stage->loop);
    loop_idle_stop(&counter);
    cr_assert_lt(turns, 10u);
    close(copy);
}

Test(upstream, a_node_takes_only_a_workers_connections)
{
    struct http_conn *pc = worker();
    int pair[2], client, server = server_new(&client);
    char text[100];

    pass(client, "0123456789abcdef web:80");
    snprintf(text, sizeof text, "%s web:80", key);
    cr_assert_eq(socketpair(AF_UNIX, SOCK_STREAM, 0, pair), 0);
    pass(pair[0], text);
    pass(dup(STDIN_FILENO), text);
    turn();
    turn();
    (void)asks("/to/pc/");
    cr_assert(says(frames_now(pc), "\"type\":\"job\""));
    cr_assert_str_eq(served(server), "");
    close(pair[1]);
    close(server);
}

static void begin_small(void)
{
    cr_assert_eq(setrlimit(RLIMIT_NOFILE, &(struct rlimit){150, 150}), 0);
    begin();
}

TestSuite(upstream_small, .init = begin_small, .fini = end);

/* If the node asked for a connection with each job, the worker would open them all, and the node
 * would have to close them. */
Test(upstream_small, a_node_asks_for_no_connection_that_it_cannot_keep)
{
    struct http_conn *pc = worker();
    int server = lent();

    (void)asks("/to/pc/");
    cr_assert(says(served(server), "GET / "));
    (void)asks("/to/pc/");
    const char *job = frames_now(pc);
    cr_assert(says(job, "\"type\":\"job\"") && !says(job, "lend"), "%s", job);
    close(server);
}

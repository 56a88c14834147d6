// SPDX-License-Identifier: Apache-2.0
/* test_http_socket.c - HTTP over real sockets, with an application that answers "hello" or streams
 * forever */
#include "node/http/http_socket.h"

#include <arpa/inet.h>
#include <criterion/criterion.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <unistd.h>

#include "crypto/key.h"
#include "node/http/http_server.h"
#include "node/system/clock.h"
#include "node/system/net.h"

#define PIECE_BYTES 16384

static struct http http;
static struct http_server server;
static struct http_stream stream;
static struct loop *loop;
/* Number of requests answered so far, and how many of them before the first one from client 2. */
static unsigned answered, answered_before;
static bool is_look_awaited;

/* --- The application --- */

static int stream_output(struct http_stream *of, struct iovec *iov, int max)
{
    static char piece[PIECE_BYTES];

    (void)max;
    iov[0] = (struct iovec){piece, sizeof piece};
    return of->is_ending ? 0 : 1;
}

static void stream_sent(struct http_stream *of, size_t len)
{
    (void)of, (void)len;
}

static void stream_stop(struct http_stream *of, bool is_slow)
{
    (void)is_slow;
    http_stream_end(of);
}

static void stream_free(struct http_stream *of)
{
    (void)of;
}

static const struct http_stream_functions stream_functions = {
    .output = stream_output,
    .sent = stream_sent,
    .stop = stream_stop,
    .free = stream_free,
};

static void answer(void *application, struct http_request *request, struct http_exchange *exchange)
{
    bool is_stream = span_equal(request->path, span_of_text("/stream"));
    bool grows = span_equal(request->path, span_of_text("/parts"));

    cr_assert_eq(application, &http);
    if (request->from.ip[3] == 2 && answered_before == 0)
        answered_before = answered;
    answered++;
    http_answer_begin(exchange, 200);
    if (is_stream)
        http_stream_open(exchange, &stream, &stream_functions);
    else if (grows)
        http_answer_in_parts(exchange, "text/plain");
    else
        http_answer_body(exchange, "text/plain",
                         shared_text_new(&http.bodies, span_of_text("hello")));
    http_answer_end(exchange);
}

static bool passes_on(void *application, struct span target)
{
    (void)application, (void)target;
    return false;
}

static void go_on(void *application, struct http_exchange *exchange)
{
    (void)application, (void)exchange;
}

static void refuse(void *application, struct http_exchange *exchange, unsigned status,
                   const char *text)
{
    (void)application, (void)text;
    http_answer_begin(exchange, status);
    http_answer_end(exchange);
}

static void forget(void *application, struct http_exchange *exchange)
{
    (void)application, (void)exchange;
}

static void on_time(void *application, bool is_idle)
{
    (void)application, (void)is_idle;
    if (is_look_awaited)
        loop_stop(loop);
}

static bool takes_messages(void *application, const struct http_request *request)
{
    (void)application, (void)request;
    return false;
}

static const struct http_application functions = {
    .answer = answer,
    .takes_messages = takes_messages,
    .passes_on = passes_on,
    .go_on = go_on,
    .refuse = refuse,
    .forget = forget,
    .on_time = on_time,
};

static void begin(void)
{
    cr_assert(key_library_init());
    loop = loop_new();
    http_init(&http, &functions, &http, http_team_new(1, 10, 10), 0);
    http_set_time(&http, clock_mono_ms(), clock_wall_us());
    http_server_start(&server, &http, loop, NULL, 0);
}

static void end(void)
{
    http_server_free(&server);
    http_free(&http);
    http_team_free(http.team);
    loop_free(loop);
}

TestSuite(http_socket, .init = begin, .fini = end, .timeout = 20);

static struct http_socket *open_socket(int number, uint8_t client)
{
    struct addr from = {.family = ADDR_IPV4, .ip = {192, 0, 2, client}};
    enum http_over over;

    atomic_fetch_add(&http.stats->connections, 1);
    return http_socket_open(&server, number, &from, http_team_enter(http.team, &from, &over));
}

static void ask(struct http_socket *socket, const char *path)
{
    char request[64];
    int len = snprintf(request, sizeof request, "GET %s HTTP/1.1\r\nHost: x\r\n\r\n", path);

    http_conn_feed(&socket->conn, request, (size_t)len);
    http_socket_serve(socket, TURN_SHORT);
}

Test(http_socket, an_answer_needs_nothing_but_its_application)
{
    char heard[256] = "";
    int pair[2];

    cr_assert_eq(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, pair), 0);
    ask(open_socket(pair[0], 1), "/");
    cr_assert_gt(recv(pair[1], heard, sizeof heard - 1, 0), 0);
    cr_assert_not_null(strstr(heard, "\r\nContent-Length: 5\r\n\r\nhello"));
    close(pair[1]);
}

/* A socket can be reported as readable after its input has been read, or hold only half a TLS
 * record. The same turn may be the only one in which a waiting answer can be sent. */
Test(http_socket, an_answer_is_sent_although_there_was_nothing_to_read)
{
    static const char request[] = "GET / HTTP/1.1\r\nHost: x\r\n\r\n";
    char heard[256] = "";
    int pair[2];

    cr_assert_eq(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, pair), 0);
    struct http_socket *socket = open_socket(pair[0], 1);
    http_conn_feed(&socket->conn, request, sizeof request - 1);
    socket->is_readable = true;
    http_server_flush(&server);
    cr_assert_gt(recv(pair[1], heard, sizeof heard - 1, 0), 0);
    close(pair[1]);
}

/* If a stream uses up its whole time slice on sending the response headers, it must be queued
 * again, because nothing else would wake it. */
Test(http_socket, a_stream_whose_step_is_over_is_lined_up_for_the_next)
{
    int pair[2];

    cr_assert_eq(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, pair), 0);
    struct http_socket *socket = open_socket(pair[0], 1);
    http.until_us = 0;
    ask(socket, "/stream");
    cr_assert_lt(stat_read(&http.stats->bytes_out), PIECE_BYTES);
    cr_assert_eq(http_conn_next(&http, TURN_STREAM), &socket->conn);
    close(pair[1]);
}

static uint64_t looks_in_ms(void)
{
    return server.tick.due_ms - clock_mono_ms();
}

Test(http_socket, looks_at_the_time_more_rarely_while_all_clients_are_silent)
{
    int pair[2];

    cr_assert_eq(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, pair), 0);
    struct http_socket *socket = open_socket(pair[0], 1);
    is_look_awaited = true;
    loop_run(loop);
    cr_assert_gt(looks_in_ms(), HTTP_TICK_MS);
    http_conn_feed(&socket->conn, "G", 1);
    http_socket_serve(socket, TURN_SHORT);
    cr_assert_leq(looks_in_ms(), HTTP_TICK_MS);
    loop_run(loop);
    cr_assert_leq(looks_in_ms(), HTTP_TICK_MS, "half a request has come");
    close(pair[1]);
}

/* Sends many requests over a new connection. Returns the client's socket. */
static int ask_many(uint8_t client, unsigned requests)
{
    static const char request[] = "GET / HTTP/1.1\r\nHost: x\r\n\r\n";
    struct buffer text;
    int pair[2];

    cr_assert_eq(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, pair), 0);
    open_socket(pair[0], client);
    buffer_init(&text, SIZE_MAX);
    for (unsigned i = 0; i < requests; i++)
        buffer_add_text(&text, request);
    cr_assert_eq(send(pair[1], text.data, text.len, 0), (ssize_t)text.len);
    buffer_free(&text);
    return pair[1];
}

static void serve_until_heard(void *context)
{
    const int *client = context;
    char byte;

    loop_set_busy(loop, http_server_serve(&server));
    if (recv(*client, &byte, 1, MSG_PEEK | MSG_DONTWAIT) == 1)
        loop_stop(loop);
}

/* Client 1 sends hundreds of requests over each of three connections. Then client 2 sends a single
 * one, which must not have to wait for all the others. */
Test(http_socket, who_asks_once_does_not_wait_for_all_that_another_client_asks)
{
    struct loop_idle idle = {0};
    int many[3], once;

    for (size_t i = 0; i < 3; i++)
        many[i] = ask_many(1, 20 * HTTP_EXCHANGES_MAX);
    once = ask_many(2, 1);
    loop_idle_init(&idle, loop, serve_until_heard, &once);
    loop_run(loop);
    cr_assert_leq(answered_before, 2 * HTTP_EXCHANGES_MAX);
    loop_idle_stop(&idle);
    for (size_t i = 0; i < 3; i++)
        close(many[i]);
    close(once);
}

/* Connects to the server, sends a request, and runs the loop until it is answered. */
static void ask_over(int client, const struct addr *addr)
{
    static const char request[] = "GET / HTTP/1.1\r\nHost: x\r\n\r\n";
    struct sockaddr_storage name;
    socklen_t len = net_to_system(addr, &name);
    struct loop_idle idle = {0};

    cr_assert_eq(connect(client, (struct sockaddr *)&name, len), 0);
    cr_assert_eq(send(client, request, sizeof request - 1, 0), (ssize_t)sizeof request - 1);
    loop_idle_init(&idle, loop, serve_until_heard, &client);
    loop_run(loop);
    loop_idle_stop(&idle);
}

Test(http_socket, when_there_is_no_descriptor_an_idle_connection_makes_room)
{
    struct addr addr = {.family = ADDR_IPV4, .ip = {127, 0, 0, 1}};
    int listener = net_open(SOCK_STREAM, &addr);
    int first = socket(AF_INET, SOCK_STREAM, 0), next = socket(AF_INET, SOCK_STREAM, 0);
    struct rlimit usual, short_one;

    http_server_free(&server);
    http_server_start(&server, &http, loop, &listener, 1);
    ask_over(first, &addr);
    cr_assert_eq(getrlimit(RLIMIT_NOFILE, &usual), 0);
    int free_one = dup(first); /* the next free descriptor; the limit below makes it unavailable */
    close(free_one);
    short_one = (struct rlimit){(rlim_t)free_one, usual.rlim_max};
    cr_assert_eq(setrlimit(RLIMIT_NOFILE, &short_one), 0);
    ask_over(next, &addr);
    /* Remove the limit again, because the test framework needs descriptors as well. */
    cr_assert_eq(setrlimit(RLIMIT_NOFILE, &usual), 0);
    cr_assert_eq(stat_read(&http.stats->connections_replaced), 1);
    close(first);
    close(next);
}

static void connect_pair(int pair[2])
{
    struct sockaddr_in name = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    socklen_t len = sizeof name;
    int listener = socket(AF_INET, SOCK_STREAM, 0);

    pair[1] = socket(AF_INET, SOCK_STREAM, 0);
    cr_assert_eq(bind(listener, (struct sockaddr *)&name, len), 0);
    cr_assert_eq(listen(listener, 1), 0);
    cr_assert_eq(getsockname(listener, (struct sockaddr *)&name, &len), 0);
    cr_assert_eq(connect(pair[1], (struct sockaddr *)&name, len), 0);
    pair[0] = accept4(listener, NULL, NULL, SOCK_NONBLOCK);
    close(listener);
}

/* Reads until the connection ends. Returns true if it was reset. */
static bool is_reset(int client)
{
    char heard[256];
    ssize_t len;

    while ((len = recv(client, heard, sizeof heard, 0)) > 0)
        continue;
    close(client);
    return len < 0 && errno == ECONNRESET;
}

/* In HTTP/1.0, only a connection reset can tell the client that a response is incomplete. */
Test(http_socket, half_an_answer_in_http_1_0_ends_with_a_reset)
{
    static const enum { WHOLE, BROKEN, CLOSED } ends[] = {WHOLE, BROKEN, CLOSED};
    static const char request[] = "GET /parts HTTP/1.0\r\n\r\n";
    int pair[2];

    for (size_t i = 0; i < sizeof ends / sizeof ends[0]; i++) {
        connect_pair(pair);
        struct http_socket *socket = open_socket(pair[0], 1);
        http_conn_feed(&socket->conn, request, sizeof request - 1);
        http_answer_add(socket->conn.first, span_of_text("hello"));
        http_socket_serve(socket, TURN_SHORT);
        if (ends[i] == CLOSED) {
            http_socket_close(socket);
        } else {
            http_answer_finish(socket->conn.first, ends[i] == WHOLE);
            http_socket_serve(socket, TURN_SHORT);
        }
        cr_assert_eq(is_reset(pair[1]), ends[i] != WHOLE, "%d", ends[i]);
    }
}

/* Uses a UDP socket, because it accepts any amount of data without blocking, like a client that
 * always reads faster than the server sends. The server must still stop after a while to serve
 * others. */
Test(http_socket, a_reader_that_takes_everything_gets_no_more_than_its_step)
{
    struct sockaddr_in name = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    socklen_t len = sizeof name;
    int reader = socket(AF_INET, SOCK_DGRAM, 0), number = socket(AF_INET, SOCK_DGRAM, 0);

    cr_assert_eq(bind(reader, (struct sockaddr *)&name, len), 0);
    cr_assert_eq(getsockname(reader, (struct sockaddr *)&name, &len), 0);
    cr_assert_eq(connect(number, (struct sockaddr *)&name, len), 0);
    ask(open_socket(number, 1), "/stream");
    uint64_t sent = stat_read(&http.stats->bytes_out);
    cr_assert(sent >= HTTP_STEP_BYTES && sent < HTTP_STEP_BYTES + PIECE_BYTES, "%lu", sent);
    close(reader);
}

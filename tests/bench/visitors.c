// SPDX-License-Identifier: Apache-2.0
/* visitors.c - the visitors of a public site, as one load balancer sees them (public_site.py)
 *
 *     visitors HOST:PORT COUNT PERIOD_S FIRST_NUMBER STATE_FILE TOKEN LOOKUP_PATH
 *
 * There are COUNT seats, and each has a turn once per period. In its turn, a visitor sends a
 * heartbeat, or leaves without a word. A newcomer then takes the seat, registers, and looks up
 * others. Requests are sent on time however many are unanswered, on a pool of connections.
 *
 * STATE_FILE has a byte for each visitor, with what it was told (enum visitor_state). Once a
 * second, a line of JSON reports the totals. The program runs until it is killed. */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/mman.h>
#include <sys/queue.h>
#include <sys/socket.h>
#include <unistd.h>

#include "net.h"

#define VISITORS_MAX (1u << 20) /* including departed ones; public_site.py has the same number */
#define STAY_TURNS   20         /* the average stay, which is ten minutes with a period of 30 s */
/* After the turn in which its visitor leaves, a peer stays listed for the rest of the default TTL.
 * A site that has run for a while therefore lists this many departed visitors for each live one. */
#define DEPARTED_S     270
#define DEPARTED_SHARE 0.45
#define FILLING_MAX    64 /* unanswered requests while the seats are first filled */
/* A node gives up after 7 s too. The request rate times this is the most connections in use. */
#define TIMEOUT_US 7000000
#define SLOW_US    1000000
#define IDLE_US    5000000 /* so that the load balancer never closes a connection first */
#define PAUSE_US   2000    /* between rounds, so that each system call has more to do */
/* A prime above any number of seats. It spreads the turns of the first visitors over the period. */
#define SEAT_STRIDE 2654435761u
#define EVENTS_MAX  1024

enum visitor_state { IS_REGISTERED = 1, WAS_UNKNOWN = 2, HAS_LEFT = 4 };
enum request_kind { REGISTER, HEARTBEAT, LOOK_UP, REGISTER_DEPARTED };

struct conn {
    TAILQ_ENTRY(conn) link;
    int fd;
    bool is_busy, is_connecting;
    enum request_kind kind;
    uint32_t visitor;
    uint64_t since_us; /* when it became busy or idle */
    size_t len;
    char response[4096];
};
TAILQ_HEAD(conn_list, conn);

static struct conn_list busy = TAILQ_HEAD_INITIALIZER(busy), idle = TAILQ_HEAD_INITIALIZER(idle);
static struct sockaddr_in server;
static const char *token, *lookup_path;
static int poller;
static uint8_t *states;
static uint32_t *seats, seat_count, seated_count, first_number, visitor_count, busy_count;
static uint64_t now_us, requests, failed, failed_us, slow_us, late_us;

static void request_start(enum request_kind, uint32_t visitor);

/* --- Visitors --- */

static uint32_t visitor_new(enum request_kind kind)
{
    if (visitor_count == VISITORS_MAX) {
        errno = EOVERFLOW;
        net_fail("the number of visitors");
    }
    request_start(kind, visitor_count);
    return visitor_count++;
}

/* A visitor whose registration has failed tries again in its next turn. */
static void seat_take_turn(uint32_t *seat)
{
    if (drand48() * STAY_TURNS < 1) {
        states[*seat] = (states[*seat] & WAS_UNKNOWN) | HAS_LEFT;
        *seat = visitor_new(REGISTER);
    } else {
        request_start(states[*seat] & IS_REGISTERED ? HEARTBEAT : REGISTER, *seat);
    }
}

static void seats_fill(void)
{
    while (seated_count < seat_count && busy_count < FILLING_MAX) {
        if (drand48() < DEPARTED_SHARE)
            (void)visitor_new(REGISTER_DEPARTED);
        seats[seated_count++] = visitor_new(REGISTER);
    }
}

static void visitor_on_response(uint32_t visitor, enum request_kind kind, long status)
{
    if (states[visitor] & HAS_LEFT)
        return;
    if (kind == REGISTER && status == 200) {
        states[visitor] |= IS_REGISTERED;
        request_start(LOOK_UP, visitor);
    } else if (kind == HEARTBEAT && status == 404) {
        states[visitor] = WAS_UNKNOWN;
        request_start(REGISTER, visitor);
    }
}

/* --- Connections --- */

static void conn_watch(struct conn *conn, int operation, uint32_t events)
{
    if (epoll_ctl(poller, operation, conn->fd, &(struct epoll_event){events, {.ptr = conn}}) != 0)
        net_fail("epoll_ctl");
}

/* Any error ends the program, because it says nothing about the nodes. */
static struct conn *conn_open(void)
{
    struct conn *conn = calloc(1, sizeof *conn);

    if (conn == NULL || (conn->fd = socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK, 0)) < 0)
        net_fail("socket");
    /* Close with a reset, so that no port stays in use. */
    setsockopt(conn->fd, SOL_SOCKET, SO_LINGER, &(struct linger){1, 0}, sizeof(struct linger));
    if (connect(conn->fd, (struct sockaddr *)&server, sizeof server) != 0 && errno != EINPROGRESS)
        net_fail("connect");
    conn->is_connecting = true;
    conn_watch(conn, EPOLL_CTL_ADD, EPOLLOUT);
    return conn;
}

static void conn_close(struct conn *conn)
{
    close(conn->fd);
    free(conn);
}

/* --- Requests --- */

static void body_write(char *body, size_t size, enum request_kind kind, uint32_t number)
{
    char ttl[32] = "";

    if (kind == REGISTER_DEPARTED)
        snprintf(ttl, sizeof ttl, ",\"ttl_seconds\":%ld", 10 + lrand48() % (DEPARTED_S - 10));
    /* The ID begins with a hash, because real ones arrive in random order. */
    snprintf(body, size, "{\"peer_id\":\"visitor-%08x-0000-4000-8000-%012u\"%s%s}",
             number * 2654435761u, number, ttl,
             kind == HEARTBEAT
                 ? ""
                 : ",\"address\":\"browser\",\"port\":0,\"archetypes\":[\"browser\"]");
}

/* If this fails, the connection is broken, which the next read reports. */
static void request_send(const struct conn *conn)
{
    uint32_t number = first_number + conn->visitor;
    bool is_lookup = conn->kind == LOOK_UP;
    const char *path = conn->kind == HEARTBEAT ? "/heartbeat" : "/register";
    char body[256] = "", text[4096];

    if (!is_lookup)
        body_write(body, sizeof body, conn->kind, number);
    snprintf(text, sizeof text,
             "%s %.200s HTTP/1.1\r\nHost: discovery.example.net\r\nOrigin: https://example.net\r\n"
             "X-Api-Key: %.3000s\r\nX-Visitor: 100.%u.%u.%u\r\nContent-Type: application/json\r\n"
             "Content-Length: %zu\r\n\r\n%s",
             is_lookup ? "GET" : "POST", is_lookup ? lookup_path : path, token, 64 + (number >> 16),
             number >> 8 & 255, number & 255, strlen(body), body);
    (void)!send(conn->fd, text, strlen(text), MSG_NOSIGNAL);
}

static void request_start(enum request_kind kind, uint32_t visitor)
{
    struct conn *conn = TAILQ_LAST(&idle, conn_list);

    if (conn != NULL)
        TAILQ_REMOVE(&idle, conn, link);
    else
        conn = conn_open();
    conn->is_busy = true;
    conn->kind = kind;
    conn->visitor = visitor;
    conn->since_us = now_us;
    conn->len = 0;
    TAILQ_INSERT_TAIL(&busy, conn, link);
    busy_count++;
    if (!conn->is_connecting)
        request_send(conn);
}

/* Logs the first failure of each second. `status` is 0 if there is no response. */
static void failure_count(const struct conn *conn, long status)
{
    const char *body = status != 0 ? strstr(conn->response, "\r\n\r\n") : NULL;

    if (now_us / 1000000 != failed_us / 1000000)
        fprintf(stderr, "%.1f: request of kind %d, status %ld after %" PRIu64 " ms: %.200s\n",
                (double)now_us / 1e6, conn->kind, status, (now_us - conn->since_us) / 1000,
                body != NULL ? body + 4 : "");
    failed++;
    failed_us = now_us;
}

static void request_end(struct conn *conn, long status, bool is_reusable)
{
    enum request_kind kind = conn->kind;
    uint32_t visitor = conn->visitor;

    requests++;
    if (status != 200)
        failure_count(conn, status);
    if (now_us - conn->since_us > SLOW_US)
        slow_us = now_us;
    TAILQ_REMOVE(&busy, conn, link);
    busy_count--;
    conn->is_busy = false;
    conn->since_us = now_us;
    if (is_reusable)
        TAILQ_INSERT_TAIL(&idle, conn, link);
    else
        conn_close(conn);
    visitor_on_response(visitor, kind, status);
}

static void response_read(struct conn *conn)
{
    char *text = conn->response;
    ssize_t got = recv(conn->fd, text + conn->len, sizeof conn->response - 1 - conn->len, 0);

    if (got < 0 && errno == EAGAIN)
        return;
    if (!conn->is_busy) {
        TAILQ_REMOVE(&idle, conn, link);
        conn_close(conn);
        return;
    }
    if (got <= 0) {
        request_end(conn, 0, false);
        return;
    }
    conn->len += (size_t)got;
    text[conn->len] = '\0';
    const char *end = strstr(text, "\r\n\r\n"), *length = strcasestr(text, "\ncontent-length:");
    if (end == NULL || (length != NULL && strlen(end + 4) < strtoul(length + 16, NULL, 10)))
        return;
    request_end(conn, strtol(text + strlen("HTTP/1.1"), NULL, 10),
                length != NULL && strcasestr(text, "\nconnection: close") == NULL);
}

/* --- The loop --- */

static void events_handle(void)
{
    static struct epoll_event events[EVENTS_MAX];
    int count;

    do {
        count = epoll_wait(poller, events, EVENTS_MAX, 0);
        for (int i = 0; i < count; i++) {
            struct conn *conn = events[i].data.ptr;

            if (!conn->is_connecting) {
                response_read(conn);
                continue;
            }
            conn->is_connecting = false;
            conn_watch(conn, EPOLL_CTL_MOD, EPOLLIN);
            request_send(conn);
        }
    } while (count == EVENTS_MAX);
}

static void timeouts_handle(void)
{
    struct conn *conn;

    while ((conn = TAILQ_FIRST(&busy)) != NULL && now_us - conn->since_us > TIMEOUT_US)
        request_end(conn, 0, false);
    while ((conn = TAILQ_FIRST(&idle)) != NULL && now_us - conn->since_us > IDLE_US) {
        TAILQ_REMOVE(&idle, conn, link);
        conn_close(conn);
    }
}

/* `late_us` is the longest delay of a turn since the last report. */
static void report(void)
{
    printf("{\"seated\":%u,\"waiting\":%u,\"requests\":%" PRIu64 ",\"failed\":%" PRIu64
           ",\"failed_us\":%" PRIu64 ",\"slow_us\":%" PRIu64 ",\"late_us\":%" PRIu64 "}\n",
           seated_count, busy_count, requests, failed, failed_us, slow_us, late_us);
    fflush(stdout);
    late_us = 0;
}

static _Noreturn void run(double turn_us)
{
    uint64_t started_us = net_now_us(), reported_us = started_us, turn = 0, due_us;

    for (;; usleep(PAUSE_US)) {
        now_us = net_now_us();
        events_handle();
        timeouts_handle();
        for (; (due_us = started_us + (uint64_t)((double)turn * turn_us)) <= now_us; turn++) {
            uint64_t seat = turn * SEAT_STRIDE % seat_count;

            late_us = now_us - due_us > late_us ? now_us - due_us : late_us;
            if (seat < seated_count)
                seat_take_turn(&seats[seat]);
        }
        seats_fill();
        if (now_us - reported_us >= 1000000) {
            reported_us = now_us;
            report();
        }
    }
}

int main(int argc, char **argv)
{
    if (argc != 8 || (seat_count = (uint32_t)strtoul(argv[2], NULL, 10)) == 0) {
        fputs(
            "usage: visitors HOST:PORT COUNT PERIOD_S FIRST_NUMBER STATE_FILE TOKEN LOOKUP_PATH\n",
            stderr);
        return 2;
    }
    server = net_address_pair(argv[1]);
    first_number = (uint32_t)strtoul(argv[4], NULL, 10);
    token = argv[6];
    lookup_path = argv[7];
    srand48(first_number);
    net_raise_limit();
    int file = open(argv[5], O_RDWR | O_CREAT, 0600);
    if (file < 0 || ftruncate(file, VISITORS_MAX) != 0)
        net_fail(argv[5]);
    states = mmap(NULL, VISITORS_MAX, PROT_READ | PROT_WRITE, MAP_SHARED, file, 0);
    seats = calloc(seat_count, sizeof *seats);
    poller = epoll_create1(0);
    if (states == MAP_FAILED || seats == NULL || poller < 0)
        net_fail("start");
    run(strtod(argv[3], NULL) * 1e6 / seat_count);
}

// SPDX-License-Identifier: Apache-2.0
/* http_server.c - one thread's listeners and connections */
#include "node/http/http_server.h"

#include <assert.h>
#include <errno.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/mem.h"
#include "node/http/http_capacity.h"
#include "node/http/http_socket.h"
#include "node/system/clock.h"
#include "node/system/net.h"

static struct http_socket *socket_of(struct http_conn *conn)
{
    return (struct http_socket *)(void *)((char *)conn - offsetof(struct http_socket, conn));
}

/* --- Room for new connections --- */

/* Turns a connection that has not had a request into a spare one. Returns false if none is free. */
static bool server_take_spare(struct http_server *server, struct http_conn *conn,
                              enum http_over over)
{
    if (!http_team_take_spare(server->http->team, conn->address))
        return false;
    conn->exceeded = over;
    conn->read_deadline_ms = server->http->now_ms + HTTP_SPARE_MS;
    http_conn_wake(conn); /* so that it is not closed to make room */
    return true;
}

/* Returns true if the connection is so new that its first request is probably on the way. */
static bool socket_is_new(const struct http_socket *socket)
{
    return socket->conn.idle.since_ms == 0 &&
           socket->server->http->now_ms < socket->opened_ms + HTTP_IN_USE_MS;
}

/* Closes an idle connection to make room for `newcomer`. Returns false if none may be closed. A new
 * connection becomes a spare one instead, because it may be a load balancer's health check. */
static bool server_make_room(struct http_server *server, const struct http_conn *newcomer,
                             enum http_over over)
{
    struct http_conn *idle;

    for (int tries = HTTP_ROOM_TRIES; tries > 0; tries--) {
        if ((idle = http_conn_idlest(server->http, newcomer, over == OVER_ADDRESS)) == NULL)
            return false;
        if (http_socket_is_silent(socket_of(idle))) {
            if (over != OVER_NONE && socket_is_new(socket_of(idle)) &&
                server_take_spare(server, idle, over))
                return true;
            stat_add(&server->http->stats->connections_replaced, 1);
            http_socket_close(socket_of(idle));
            return true;
        }
        http_conn_wake(idle);
    }
    return false;
}

/* A connection that exceeds a limit replaces an idle one, or else becomes a spare one. If neither
 * is possible, refuses it with 503, without waiting for a request. May free the socket. */
static void server_admit(struct http_server *server, struct http_socket *socket,
                         enum http_over over)
{
    if (over == OVER_NONE || server_make_room(server, &socket->conn, over))
        return;
    if (server_take_spare(server, &socket->conn, over)) {
        /* Read now: behind thousands of other connections, unread ones would use up the spares. */
        socket->is_readable = true;
        http_socket_serve(socket, TURN_SHORT);
        return;
    }
    stat_add(&server->http->stats->connections_refused, 1);
    http_team_log_refusal(over, &socket->conn.from, server->http->now_ms);
    http_conn_refuse(&socket->conn, 503, HTTP_TOO_MANY);
    http_conn_enqueue(&socket->conn, TURN_SHORT);
}

/* --- Accepting --- */

/* Passes the connection to the thread with the fewest connections. Keeps it on this thread if the
 * other one's queue is full. */
static void place_connection(struct http_server *server, int number, const struct addr *from,
                             struct http_address *address, enum http_over over)
{
    struct http_team *team = server->http->team;
    size_t thread = http_team_idlest(team);

    stat_add(&server->http->stats->connections_accepted, 1);
    if (thread != server->http->thread) {
        struct http_arrival *arrival = http_arrival_new(number, from, address);

        arrival->over = over;
        if (http_team_send(team, thread, arrival))
            return;
        http_arrival_free(arrival);
    }
    atomic_fetch_add(&server->http->stats->connections, 1);
    struct http_socket *socket = http_socket_open(server, number, from, address);
    http_socket_begin(socket);
    http_socket_encrypt(socket, NULL);
    server_admit(server, socket, over);
}

void http_server_take_arrivals(struct http_server *server)
{
    struct http *http = server->http;
    struct http_arrival *arrival;

    while ((arrival = http_team_next(http->team, http->thread)) != NULL) {
        struct http_socket *socket =
            http_socket_open(server, arrival->number, &arrival->from, arrival->address);

        socket->conn.is_named = arrival->is_named;
        http_socket_encrypt(socket, arrival->tls);
        arrival->tls = NULL;
        if (arrival->asked != NULL) {
            http_conn_arrive(&socket->conn, arrival->asked);
            arrival->asked = NULL;
            http_conn_enqueue(&socket->conn, TURN_SHORT);
        } else {
            http_socket_begin(socket);
            server_admit(server, socket, arrival->over);
        }
        http_arrival_free(arrival);
    }
}

static void watch_listeners(struct http_server *server, unsigned events)
{
    for (size_t i = 0; i < server->listener_count; i++)
        if (server->listeners[i].number >= 0)
            loop_fd_watch(&server->listeners[i].fd, events);
}

/* Sets options that all accepted connections inherit. With keepalive, the system closes a
 * connection after two unanswered probes. */
static void listener_set_options(int listener)
{
    static const int on = 1, probes = 2, probe_s = HTTP_UNHEARD_MS / 2000, silent_s = HTTP_SILENT_S;

    setsockopt(listener, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
    setsockopt(listener, SOL_SOCKET, SO_KEEPALIVE, &on, sizeof on);
    setsockopt(listener, IPPROTO_TCP, TCP_KEEPIDLE, &silent_s, sizeof silent_s);
    setsockopt(listener, IPPROTO_TCP, TCP_KEEPINTVL, &probe_s, sizeof probe_s);
    setsockopt(listener, IPPROTO_TCP, TCP_KEEPCNT, &probes, sizeof probes);
}

static void pause_accepting(struct http_server *server)
{
    watch_listeners(server, 0);
    loop_timer_start(&server->accept, HTTP_ACCEPT_PAUSE_MS);
}

/* Accepts a connection. Returns false if none is waiting, or if there are no free file
 * descriptors. */
static bool accept_one(struct http_server *server, int listener)
{
    struct sockaddr_storage name = {0};
    socklen_t len = sizeof name;
    enum http_over over;

    if (!http_team_may_accept(server->http->team)) {
        pause_accepting(server);
        return false;
    }
    int number = accept4(listener, (struct sockaddr *)&name, &len, SOCK_NONBLOCK | SOCK_CLOEXEC);
    if (number < 0) {
        if (errno == ECONNABORTED || errno == EINTR)
            return true;
        if (errno == EAGAIN || errno == EWOULDBLOCK)
            return false;
        bool is_short = errno == EMFILE || errno == ENFILE;
        stat_add(&server->http->stats->accept_errors, 1);
        if (is_short && server_make_room(server, NULL, OVER_NONE))
            return true;
        pause_accepting(server);
        return false;
    }
    struct addr from = net_from_system((const struct sockaddr *)&name);
    struct http_address *address = http_team_enter(server->http->team, &from, &over);
    place_connection(server, number, &from, address, over);
    return true;
}

static void on_listener(void *context, unsigned ready)
{
    struct http_listener *listener = context;

    (void)ready;
    http_set_time(listener->server->http, clock_mono_ms(), clock_wall_us());
    for (int i = 0; i < HTTP_ACCEPTS_PER_TURN; i++)
        if (!accept_one(listener->server, listener->number))
            return;
}

static void on_accept_time(void *context)
{
    watch_listeners(context, LOOP_READ);
}

/* --- Time --- */

static void on_server_tick(void *context)
{
    struct http_server *server = context;
    struct http_socket *next;

    http_set_time(server->http, clock_mono_ms(), clock_wall_us());
    server->is_quiet = server->http->clients.idle.conn_count == server->count;
    loop_timer_start(&server->tick, server->is_quiet ? HTTP_QUIET_TICK_MS : HTTP_TICK_MS);
    server->http->functions->on_time(server->http->application, false);
    for (struct http_socket *socket = LIST_FIRST(&server->sockets); socket != NULL; socket = next) {
        next = LIST_NEXT(socket, all);
        http_socket_on_time(socket);
    }
}

/* --- Turns (http_client.h) --- */

static void serve_for(struct http_server *server, enum http_turn turn, uint64_t share_us,
                      uint64_t step_us)
{
    struct http *http = server->http;
    uint64_t until_us = 0;

    while (!fair_queue_is_empty(&http->clients.turns[turn])) {
        uint64_t now_us = clock_mono_us();

        if (until_us == 0)
            until_us = now_us + share_us;
        if (now_us >= until_us)
            break;
        http_set_time(http, now_us / 1000, clock_wall_us());
        http->until_us = now_us + step_us;
        http_socket_serve(socket_of(http_conn_next(http, turn)), turn);
    }
    http->until_us = UINT64_MAX;
}

bool http_server_serve(struct http_server *server)
{
    bool is_more = false;

    serve_for(server, TURN_SHORT, HTTP_SHORT_SHARE_US, HTTP_SHORT_STEP_US);
    serve_for(server, TURN_STREAM, HTTP_STREAM_SHARE_US, HTTP_STREAM_STEP_US);
    serve_for(server, TURN_LONG, HTTP_LONG_SHARE_US, HTTP_LONG_STEP_US);
    for (size_t i = 0; i < HTTP_TURNS; i++)
        is_more = is_more || !fair_queue_is_empty(&server->http->clients.turns[i]);
    return is_more;
}

void http_server_flush(struct http_server *server)
{
    struct http_conn *conn;

    for (enum http_turn turn = TURN_SHORT; turn <= TURN_STREAM; turn++)
        while ((conn = http_conn_next(server->http, turn)) != NULL)
            http_socket_serve(socket_of(conn), turn);
}

/* --- Start and end --- */

void http_server_start(struct http_server *server, struct http *http, struct loop *loop,
                       const int *listeners, size_t count)
{
    *server = (struct http_server){.http = http, .loop = loop};
    server->lingering_max = http_team_capacity(http->team)->lingering;
    server->room = mem_alloc(HTTP_READ_BYTES);
    buffer_init(&server->sealed, 2 * TLS_BATCH_BYTES);
    loop_timer_init(&server->tick, loop, on_server_tick, server);
    loop_timer_init(&server->accept, loop, on_accept_time, server);
    for (size_t i = 0; i < count; i++)
        http_server_add_listener(server, listeners[i]);
}

void http_server_add_listener(struct http_server *server, int socket)
{
    assert(server->listener_count < HTTP_LISTENERS_MAX);
    struct http_listener *listener = &server->listeners[server->listener_count++];

    listener->server = server;
    listener->number = socket;
    listener_set_options(socket);
    loop_fd_init(&listener->fd, server->loop, socket, on_listener, listener);
    loop_fd_watch(&listener->fd, LOOP_READ);
}

void http_server_close_listeners(struct http_server *server)
{
    struct http_socket *next;

    loop_timer_stop(&server->accept);
    for (size_t i = 0; i < server->listener_count; i++) {
        struct http_listener *listener = &server->listeners[i];

        if (listener->number < 0)
            continue;
        loop_fd_stop(&listener->fd);
        close(listener->number);
        listener->number = -1;
    }
    for (struct http_socket *socket = LIST_FIRST(&server->sockets); socket != NULL; socket = next) {
        next = LIST_NEXT(socket, all);
        http_socket_stop(socket);
    }
    http_server_flush(server);
}

bool http_server_is_idle(const struct http_server *server)
{
    return server->count == 0;
}

void http_server_free(struct http_server *server)
{
    http_server_close_listeners(server);
    while (!LIST_EMPTY(&server->sockets))
        http_socket_close(LIST_FIRST(&server->sockets));
    loop_timer_stop(&server->tick);
    buffer_free(&server->sealed);
    mem_free(server->room);
}

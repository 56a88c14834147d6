// SPDX-License-Identifier: Apache-2.0
/* dns_server.c - opens the sockets for --dns, and runs the thread that serves them */
#include "node/adapters/dns/dns_server.h"

#include <assert.h>
#include <errno.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/mem.h"
#include "node/adapters/dns/dns_connections.h"
#include "node/system/clock.h"
#include "node/system/counters.h"
#include "node/system/datagram.h"
#include "node/system/loop.h"
#include "node/system/net.h"
#include "node/system/thread.h"

/* How many ports to try if the chosen UDP port turns out to be in use for TCP. */
#define PORT_TRIES 20

struct dns_socket {
    struct dns_server *server;
    int fd, listener;
    struct loop_fd watcher;
};

struct dns_server {
    struct loop *loop;
    struct loop_wake stop;
    struct loop_timer hold; /* runs while queries over UDP wait for the first sync */
    uint64_t hold_until_ms;
    pthread_t thread;
    bool has_desk, is_running;
    struct dns_socket sockets[DNS_LISTENERS_MAX];
    size_t count;
    struct dns_responder desk;
    struct dns_connections connections;
};

/* --- On the thread itself --- */

static void on_dns_events(void *context)
{
    struct dns_server *server = context;

    dns_responder_catch_up(&server->desk);
}

static void on_dns_readable(void *context, unsigned ready)
{
    struct dns_socket *socket = context;
    /* one extra byte, to detect datagrams that are too long */
    uint8_t bytes[DNS_QUESTION_MAX_BYTES + 1];
    struct datagram datagram;
    struct addr from;

    (void)ready;
    uint64_t until_us = clock_mono_us() + DNS_BATCH_US;
    for (int i = 0; i < DNS_BATCH && clock_mono_us() < until_us; i++) {
        ssize_t len = datagram_receive(&datagram, socket->fd, bytes, sizeof bytes, &from);

        if (len < 0 && errno == EAGAIN)
            return;
        if (len < 0 || from.family == ADDR_NONE)
            continue;
        /* Apply new events first, so that a client that has just registered a peer can resolve it.
         */
        if (i == 0 || bridge_event_count(socket->server->desk.bridge) > 0)
            dns_responder_catch_up(&socket->server->desk);
        struct span answer =
            dns_responder_datagram(&socket->server->desk, span_of(bytes, (size_t)len), &from);
        if (answer.len > 0 && !datagram_answer(&datagram, socket->fd, answer))
            counter_add(dns_send_errors, 1);
    }
}

static void on_dns_hold(void *context)
{
    struct dns_server *server = context;

    if (dns_responder_is_starting(&server->desk) && clock_mono_ms() < server->hold_until_ms) {
        loop_timer_start(&server->hold, DNS_START_LOOK_MS);
        return;
    }
    for (size_t i = 0; i < server->count; i++)
        loop_fd_watch(&server->sockets[i].watcher, LOOP_READ);
}

static void on_dns_stop(void *context)
{
    struct dns_server *server = context;

    loop_stop(server->loop);
}

static void *dns_thread_run(void *context)
{
    struct dns_server *server = context;

    thread_lower_priority();
    bridge_attach_http(server->desk.bridge, server->loop, on_dns_events, server);
    server->hold_until_ms = clock_mono_ms() + DNS_START_HOLD_MS;
    loop_timer_init(&server->hold, server->loop, on_dns_hold, server);
    on_dns_hold(server);
    loop_run(server->loop);
    loop_timer_stop(&server->hold);
    bridge_detach_http(server->desk.bridge);
    return NULL;
}

/* --- Called by other threads --- */

/* Opens a UDP and a TCP socket on the same port. Returns false and sets errno on failure. */
static bool dns_socket_open(struct dns_socket *socket, struct addr *addr)
{
    struct addr wanted = *addr;

    for (int tries = PORT_TRIES; tries > 0; tries--) {
        *addr = wanted;
        socket->fd = datagram_open(addr);
        /* A socket with one specific address needs no datagram_open to reply from it. */
        if (socket->fd < 0 && errno == EADDRNOTAVAIL)
            socket->fd = net_open_early(SOCK_DGRAM, addr);
        if (socket->fd < 0)
            return false;
        (void)setsockopt(socket->fd, SOL_SOCKET, SO_RCVBUF, &(int){DNS_RECEIVE_BYTES}, sizeof(int));
        socket->listener = net_open_early(SOCK_STREAM, addr);
        if (socket->listener >= 0)
            return true;
        int error = errno;
        close(socket->fd);
        errno = error;
        if (wanted.port != 0 || error != EADDRINUSE)
            return false;
    }
    return false;
}

struct dns_server *dns_server_open(struct addr *addrs, size_t count, struct addr *failed)
{
    struct dns_server *server = mem_alloc(sizeof *server);

    assert(count >= 1 && count <= DNS_LISTENERS_MAX);
    server->loop = loop_new();
    loop_wake_init(&server->stop, server->loop, on_dns_stop, server);
    for (size_t i = 0; i < count; i++) {
        if (i > 0 && addrs[i].port == 0)
            addrs[i].port = addrs[0].port;
        *failed = addrs[i];
        server->sockets[i].server = server;
        if (!dns_socket_open(&server->sockets[i], &addrs[i])) {
            int error = errno;

            dns_server_stop(server);
            errno = error;
            return NULL;
        }
        server->count++;
    }
    return server;
}

bool dns_server_start(struct dns_server *server, const struct dns_options *options,
                      struct bridge_end *bridge)
{
    dns_responder_init(&server->desk, options, bridge);
    dns_connections_init(&server->connections, server->loop, &server->desk);
    for (size_t i = 0; i < server->count; i++) {
        struct dns_socket *socket = &server->sockets[i];

        loop_fd_init(&socket->watcher, server->loop, socket->fd, on_dns_readable, socket);
        dns_connections_listen(&server->connections, socket->listener);
    }
    server->has_desk = true;
    server->is_running = thread_start(&server->thread, "aurora-dns", dns_thread_run, server);
    return server->is_running;
}

void dns_server_stop(struct dns_server *server)
{
    if (server == NULL)
        return;
    if (server->is_running) {
        loop_wake_send(&server->stop);
        pthread_join(server->thread, NULL);
    }
    for (size_t i = 0; i < server->count; i++) {
        if (server->has_desk)
            loop_fd_stop(&server->sockets[i].watcher);
        else
            close(server->sockets[i].listener);
        close(server->sockets[i].fd);
    }
    if (server->has_desk) {
        dns_connections_free(&server->connections);
        dns_responder_free(&server->desk);
    }
    loop_wake_stop(&server->stop);
    loop_free(server->loop);
    mem_free(server);
}

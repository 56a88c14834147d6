// SPDX-License-Identifier: Apache-2.0
/* stun_server.c - the STUN server's sockets and thread (--stun) */
#include "node/adapters/stun/stun_server.h"

#include <assert.h>
#include <errno.h>
#include <unistd.h>

#include "base/mem.h"
#include "crypto/key.h"
#include "gossip/base/limits.h"
#include "node/adapters/stun/stun.h"
#include "node/system/clock.h"
#include "node/system/counters.h"
#include "node/system/datagram.h"
#include "node/system/loop.h"
#include "node/system/meter.h"
#include "node/system/net.h"
#include "node/system/thread.h"

struct stun_socket {
    struct stun_server *server;
    int fd;
    struct loop_fd watcher;
};

struct stun_server {
    struct loop *loop;
    struct loop_wake stop;
    pthread_t thread;
    struct stun_socket sockets[NODE_ADDRESSES_MAX];
    size_t count;
    struct meter meter; /* rate limit per client address */
};

/* --- On the server's thread --- */

static void answer_request(struct datagram *datagram, struct span request, const struct addr *from,
                           struct stun_socket *socket)
{
    uint8_t answer[STUN_ANSWER_MAX_BYTES];
    size_t answer_len = 0;
    struct addr client = net_client_of(from);

    if (request.len <= STUN_REQUEST_MAX_BYTES && from->family != ADDR_NONE)
        answer_len = stun_answer(request, from, answer);
    if (answer_len == 0) {
        counter_add(stun_malformed, 1);
        return;
    }
    uint32_t *answers =
        meter_of(&socket->server->meter, client.ip, sizeof client.ip, clock_mono_ms());
    if (*answers == STUN_ANSWERS_PER_S) {
        counter_add(stun_limited, 1);
        return;
    }
    ++*answers;
    if (datagram_answer(datagram, socket->fd, span_of(answer, answer_len)))
        counter_add(stun_answers, 1);
    else
        counter_add(stun_send_errors, 1);
}

static void on_stun_readable(void *context, unsigned ready)
{
    /* One extra byte, to detect datagrams that are too long. */
    uint8_t bytes[STUN_REQUEST_MAX_BYTES + 1];
    struct stun_socket *socket = context;
    struct datagram datagram;
    struct addr from;

    (void)ready;
    for (int i = 0; i < STUN_BATCH; i++) {
        ssize_t len = datagram_receive(&datagram, socket->fd, bytes, sizeof bytes, &from);

        if (len < 0 && errno == EAGAIN)
            return;
        /* Keep reading after other errors: they may only report an ICMP reply to an earlier
         * answer. */
        if (len >= 0)
            answer_request(&datagram, span_of(bytes, (size_t)len), &from, socket);
    }
}

static void on_stun_stop(void *context)
{
    struct stun_server *server = context;

    loop_stop(server->loop);
}

static void *stun_thread_run(void *context)
{
    struct stun_server *server = context;

    thread_lower_priority();
    loop_run(server->loop);
    return NULL;
}

/* --- Starting and stopping --- */

/* Frees the server. Its thread must not be running. */
static void server_free(struct stun_server *server)
{
    for (size_t i = 0; i < server->count; i++) {
        loop_fd_stop(&server->sockets[i].watcher);
        close(server->sockets[i].fd);
    }
    loop_wake_stop(&server->stop);
    loop_free(server->loop);
    mem_free(server);
}

static bool stun_sockets_open(struct stun_server *server, struct addr *addrs, size_t count,
                              struct addr *failed)
{
    for (size_t i = 0; i < count; i++) {
        struct stun_socket *socket = &server->sockets[i];

        if (i > 0 && addrs[i].port == 0)
            addrs[i].port = addrs[0].port;
        *failed = addrs[i];
        socket->server = server;
        socket->fd = datagram_open(&addrs[i]);
        if (socket->fd < 0)
            return false;
        server->count++;
        loop_fd_init(&socket->watcher, server->loop, socket->fd, on_stun_readable, socket);
        loop_fd_watch(&socket->watcher, LOOP_READ);
    }
    return true;
}

struct stun_server *stun_server_start(struct addr *addrs, size_t count, struct addr *failed)
{
    struct stun_server *server = mem_alloc(sizeof *server);

    assert(count >= 1 && count <= NODE_ADDRESSES_MAX);
    server->loop = loop_new();
    loop_wake_init(&server->stop, server->loop, on_stun_stop, server);
    key_random(server->meter.key, sizeof server->meter.key);
    errno = 0;
    if (stun_sockets_open(server, addrs, count, failed) &&
        thread_start(&server->thread, "aurora-stun", stun_thread_run, server))
        return server;
    int error = errno != 0 ? errno : EAGAIN; /* thread_start does not set errno */
    server_free(server);
    errno = error;
    return NULL;
}

void stun_server_stop(struct stun_server *server)
{
    if (server == NULL)
        return;
    loop_wake_send(&server->stop);
    pthread_join(server->thread, NULL);
    server_free(server);
}

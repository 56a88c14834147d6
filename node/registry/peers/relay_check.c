// SPDX-License-Identifier: Apache-2.0
/* relay_check.c - sends a TURN request to each URL that /v1/ice lists for a relay
 *
 * The request is an Allocate without attributes. Every TURN server answers it with an error
 * (RFC 8656, section 7.2), so it needs no credentials and leaves no allocation behind. */
#include "node/registry/peers/relay_check.h"

#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "base/mem.h"
#include "crypto/key.h"
#include "node/cluster/view/health.h"
#include "node/system/net.h"

#define HEADER_BYTES  20 /* type, length, cookie and transaction ID */
#define COOKIE_AT     4
#define ID_AT         8
#define RETRANSMIT_MS 200

struct relay_check {
    struct loop *loop;
    struct addr at;
    int fd;
    struct loop_fd socket;
    struct loop_timer retransmit;
    struct ssl_st *tls;
    bool is_udp, has_asked;
    uint8_t request[HEADER_BYTES], response[HEADER_BYTES];
    size_t response_bytes;
    relay_check_handler *handler;
    void *context;
};

static void relay_close(struct relay_check *check)
{
    if (check->fd < 0)
        return;
    loop_fd_stop(&check->socket);
    check_tls_free(check->tls);
    close(check->fd);
    check->fd = -1;
}

void relay_check_free(struct relay_check *check)
{
    if (check == NULL)
        return;
    relay_close(check);
    loop_timer_stop(&check->retransmit);
    mem_free(check);
}

/* If sending fails, reading fails too, or the caller's time runs out. */
static void relay_ask(void *context)
{
    struct relay_check *check = context;
    struct sockaddr_storage system;
    socklen_t len = net_to_system(&check->at, &system);

    check->has_asked = true;
    if (check->tls != NULL)
        check_tls_send(check->tls, (const char *)check->request, HEADER_BYTES);
    else if (check->is_udp)
        (void)sendto(check->fd, check->request, HEADER_BYTES, 0, (struct sockaddr *)&system, len);
    else
        (void)send(check->fd, check->request, HEADER_BYTES, MSG_NOSIGNAL);
    if (check->is_udp)
        loop_timer_start(&check->retransmit, RETRANSMIT_MS);
}

/* Returns false if the TLS handshake has failed. */
static bool relay_greet(struct relay_check *check)
{
    unsigned result = check->tls != NULL ? check_tls_handshake(check->tls) : SEEN_OPEN;

    loop_fd_watch(&check->socket, LOOP_READ);
    if (result == SEEN_OPEN)
        relay_ask(check);
    return result == SEEN_OPEN || result == SEEN_SILENT;
}

/* Returns false if the connection has ended, or the port is closed. */
static bool relay_read(struct relay_check *check)
{
    char *out = (char *)check->response + check->response_bytes;
    size_t size = HEADER_BYTES - check->response_bytes;
    ssize_t len = check->tls != NULL ? check_tls_receive(check->tls, out, size)
                                     : recv(check->fd, out, size, 0);

    if (len <= 0)
        return len < 0 && (errno == EAGAIN || errno == EINTR);
    check->response_bytes += (size_t)len;
    return true;
}

/* The type is 0x0103 for a success, and 0x0113 for an error. */
static bool relay_has_responded(const struct relay_check *check)
{
    const uint8_t *response = check->response;

    return response[0] == 0x01 && (response[1] | 0x10) == 0x13 &&
           memcmp(response + COOKIE_AT, check->request + COOKIE_AT, HEADER_BYTES - COOKIE_AT) == 0;
}

static void on_relay_ready(void *context, unsigned ready);

/* Debian resolves the host's own name to 127.0.1.1, but a relay that listens on all addresses
 * responds from 127.0.0.1. A connected UDP socket would discard that response. */
static bool relay_bind_loopback(const struct relay_check *check)
{
    struct addr own = check->at;
    struct sockaddr_storage system;

    own.port = 0;
    socklen_t len = net_to_system(&own, &system);
    return bind(check->fd, (struct sockaddr *)&system, len) == 0;
}

static bool relay_connect(struct relay_check *check, bool is_udp)
{
    struct sockaddr_storage system;
    socklen_t len = net_to_system(&check->at, &system);
    int type = is_udp ? SOCK_DGRAM : SOCK_STREAM;

    relay_close(check);
    check->is_udp = is_udp;
    check->has_asked = false;
    check->response_bytes = 0;
    check->fd = socket(system.ss_family, type | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (check->fd < 0)
        return false;
    loop_fd_init(&check->socket, check->loop, check->fd, on_relay_ready, check);
    loop_fd_watch(&check->socket, LOOP_WRITE);
    if (is_udp && net_is_loopback(&check->at))
        return relay_bind_loopback(check);
    return connect(check->fd, (struct sockaddr *)&system, len) == 0 || errno == EINPROGRESS;
}

static void on_relay_ready(void *context, unsigned ready)
{
    struct relay_check *check = context;
    bool is_fine = check->has_asked ? relay_read(check) : relay_greet(check);

    (void)ready;
    if (is_fine && check->response_bytes < HEADER_BYTES)
        return;
    is_fine = is_fine && relay_has_responded(check);
    if (!is_fine || check->is_udp || check->tls != NULL)
        check->handler(check->context, is_fine);
    else if (!relay_connect(check, true))
        check->handler(check->context, false);
}

struct relay_check *relay_check_start(struct loop *loop, const struct addr *at,
                                      struct ssl_ctx_st *tls, struct span name,
                                      relay_check_handler *handler, void *context)
{
    struct relay_check *check = mem_alloc(sizeof *check);

    *check = (struct relay_check){.loop = loop,
                                  .at = *at,
                                  .fd = -1,
                                  .request = {0x00, 0x03, 0, 0, 0x21, 0x12, 0xa4, 0x42},
                                  .handler = handler,
                                  .context = context};
    key_random(check->request + ID_AT, HEADER_BYTES - ID_AT);
    loop_timer_init(&check->retransmit, loop, relay_ask, check);
    if (relay_connect(check, false) &&
        (tls == NULL || (check->tls = check_tls_new(tls, check->fd, name)) != NULL))
        return check;
    relay_check_free(check);
    return NULL;
}

// SPDX-License-Identifier: Apache-2.0
/* bare_server.c - a minimal server, which shows how fast a node could be if its own work cost
 * nothing
 *
 * Usage: bare_server BYTES     answers every HTTP request with a body of this many bytes
 *        bare_server echo      is a WebSocket server that returns each message
 *
 * Prints its port, and exits at the end of standard input. It makes the same system calls as a
 * node: one to read, and one to send (sendfile for long responses). It does not parse requests, so
 * clients must send one complete request at a time on each connection. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/mman.h>
#include <sys/sendfile.h>
#include <sys/socket.h>
#include <unistd.h>
#include <wslay/wslay.h>

#include "crypto/websocket_key.h"
#include "node/http/limits.h"
#include "node/system/net.h"

#define EVENTS      256
#define HEAD_BYTES  200
#define ASKED_BYTES 1024 /* maximum length of a WebSocket handshake */
#define READ_BYTES  65536

struct client {
    int fd;
    wslay_event_context_ptr frames; /* NULL until the WebSocket handshake */
};

static char *answer; /* NULL in echo mode */
static size_t answer_len;
static int answer_file;

static void fail(const char *what)
{
    fprintf(stderr, "bare_server: %s: %s\n", what, strerror(errno));
    exit(1);
}

/* --- Answers --- */

static void make_answer(size_t body_bytes)
{
    answer = calloc(1, HEAD_BYTES + body_bytes);
    answer_file = memfd_create("answer", MFD_CLOEXEC);
    if (answer == NULL || answer_file < 0)
        fail("the answer");
    answer_len = (size_t)snprintf(answer, HEAD_BYTES,
                                  "HTTP/1.1 200 OK\r\nContent-Length: %zu\r\n\r\n", body_bytes);
    memset(answer + answer_len, 'x', body_bytes);
    answer_len += body_bytes;
    if (write(answer_file, answer, answer_len) != (ssize_t)answer_len)
        fail("its file");
}

static void serve_answer(struct client *client)
{
    static char room[READ_BYTES];
    off_t at = 0;

    if (recv(client->fd, room, sizeof room, 0) <= 0) {
        close(client->fd);
        free(client);
    } else if (answer_len < ANSWER_FILE_MIN_BYTES) {
        (void)!send(client->fd, answer, answer_len, MSG_NOSIGNAL);
    } else {
        (void)!sendfile(client->fd, answer_file, &at, answer_len);
    }
}

/* --- Echoes --- */

static ssize_t on_receive(wslay_event_context_ptr frames, uint8_t *room, size_t size, int flags,
                          void *context)
{
    ssize_t len = recv(((struct client *)context)->fd, room, size, MSG_DONTWAIT);

    (void)flags;
    if (len > 0)
        return len;
    wslay_event_set_error(frames, len < 0 && errno == EAGAIN ? WSLAY_ERR_WOULDBLOCK
                                                             : WSLAY_ERR_CALLBACK_FAILURE);
    return -1;
}

static ssize_t on_send(wslay_event_context_ptr frames, const uint8_t *data, size_t len, int flags,
                       void *context)
{
    int more = flags & WSLAY_MSG_MORE ? MSG_MORE : 0;
    ssize_t sent = send(((struct client *)context)->fd, data, len, MSG_NOSIGNAL | more);

    if (sent <= 0)
        wslay_event_set_error(frames, WSLAY_ERR_CALLBACK_FAILURE);
    return sent;
}

static void on_message(wslay_event_context_ptr frames,
                       const struct wslay_event_on_msg_recv_arg *message, void *context)
{
    struct wslay_event_msg same = {message->opcode, message->msg, message->msg_length};

    (void)context;
    if (!wslay_is_ctrl_frame(message->opcode))
        wslay_event_queue_msg(frames, &same);
}

static void shake_hands(struct client *client)
{
    static const struct wslay_event_callbacks callbacks = {
        .recv_callback = on_receive, .send_callback = on_send, .on_msg_recv_callback = on_message};
    static const char name[] = "Sec-WebSocket-Key: ";
    char head[ASKED_BYTES + 1], accept[WEBSOCKET_ACCEPT_SIZE];
    ssize_t len = recv(client->fd, head, ASKED_BYTES, 0);

    head[len > 0 ? len : 0] = '\0';
    const char *key = strstr(head, name);
    if (key == NULL || strlen(key) < sizeof name - 1 + WEBSOCKET_KEY_TEXT_BYTES ||
        wslay_event_context_server_init(&client->frames, &callbacks, client) != 0)
        fail("a handshake");
    websocket_key_accept(key + sizeof name - 1, accept);
    dprintf(client->fd,
            "HTTP/1.1 101 Switching Protocols\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n"
            "Sec-WebSocket-Accept: %s\r\n\r\n",
            accept);
}

static void serve_echo(struct client *client)
{
    if (client->frames == NULL) {
        shake_hands(client);
    } else if (wslay_event_recv(client->frames) != 0 || wslay_event_send(client->frames) != 0) {
        close(client->fd);
        wslay_event_context_free(client->frames);
        free(client);
    }
}

/* --- Clients --- */

static void watch(int epoll, struct client *client)
{
    struct epoll_event event = {.events = EPOLLIN, .data.ptr = client};

    if (client == NULL || client->fd < 0 ||
        epoll_ctl(epoll, EPOLL_CTL_ADD, client->fd, &event) != 0)
        fail("a connection");
}

static struct client *client_new(int fd)
{
    struct client *client = calloc(1, sizeof *client);

    if (client != NULL)
        client->fd = fd;
    return client;
}

int main(int argc, char **argv)
{
    struct addr addr = {.family = ADDR_IPV4, .ip = {127, 0, 0, 1}};
    struct client listener = {.fd = net_open(SOCK_STREAM, &addr)}, input = {.fd = STDIN_FILENO};
    int epoll = epoll_create1(EPOLL_CLOEXEC);
    struct epoll_event events[EVENTS];

    if (argc != 2) {
        fputs("usage: bare_server BYTES | echo\n", stderr);
        return 2;
    }
    if (strcmp(argv[1], "echo") != 0)
        make_answer(strtoul(argv[1], NULL, 10));
    watch(epoll, &listener);
    watch(epoll, &input);
    printf("%u\n", addr.port);
    fflush(stdout);
    for (;;) {
        int count = epoll_wait(epoll, events, EVENTS, -1);

        for (int i = 0; i < count; i++) {
            struct client *client = events[i].data.ptr;

            if (client == &input)
                return 0;
            if (client == &listener)
                watch(epoll, client_new(accept4(listener.fd, NULL, NULL, SOCK_CLOEXEC)));
            else if (answer != NULL)
                serve_answer(client);
            else
                serve_echo(client);
        }
    }
}

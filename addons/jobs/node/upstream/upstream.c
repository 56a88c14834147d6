// SPDX-License-Identifier: Apache-2.0
/* upstream.c - forwards requests to the HTTP server behind a worker, over connections from the
 * worker */
#include "addons/jobs/node/upstream/upstream.h"

#include <errno.h>
#include <linux/sockios.h>
#include <netinet/in.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "addons/jobs/http/http_forward.h"
#include "addons/jobs/http/model_paths.h"
#include "addons/jobs/node/job_content.h"
#include "addons/jobs/node/job_peers.h"
#include "addons/jobs/scheduler/limits.h"
#include "base/mem.h"
#include "base/text.h"
#include "crypto/key.h"
#include "node/http/http_capacity.h"
#include "node/http/limits.h"
#include "node/registry/api/api.h"

/* Maximum size of a single read, whose data becomes one part of an answer. This leaves room for the
 * headers within HTTP_BODY_MAX_BYTES, above which a message counts as large. */
#define READ_BYTES (60u << 10)
/* Maximum size of a part of an answer after the first one. */
#define PART_MAX_BYTES (READ_BYTES + 1024)
/* Minimum time between requests for a spare connection during one response. */
#define REPLACE_MS 1000
/* Connections to serve per loop iteration. */
#define READY_MAX 16

struct upstream_conn {
    LIST_ENTRY(upstream_conn) next; /* entry in upstream.conns */
    struct upstream *upstream;
    int fd;
    struct loop_fd watcher;
    /* Entry in upstreams.due, while `ready` (LOOP_READ, LOOP_WRITE or both) is not 0. */
    TAILQ_ENTRY(upstream_conn) due;
    unsigned ready;
    uint64_t run; /* job_action.run of the current job, or 0 if the connection is idle */
    struct letter *job;
    struct forward_request request; /* points into `job`, like `body` */
    struct span body;
    struct buffer head; /* the request, except for its body */
    size_t sent;        /* bytes sent of the request, including its body */
    uint64_t begun_ms;  /* when the current request began */
    uint64_t stale_ms;  /* when the server may close the idle connection, or UINT64_MAX */
    struct http_response response;
    struct forward_loss loss;
    uint64_t replace_ms; /* when a spare connection may be requested again */
    bool has_body;       /* a part of the body has been passed on */
    bool has_spoken;     /* the answer's status and headers have been passed on */
    size_t unread;       /* size of the parts that the client has not read yet */
};

struct upstreams {
    struct loop *loop; /* NULL before upstreams_begin */
    int gate;          /* Unix socket over which workers pass connections to us, or -1 */
    struct loop_fd gate_watcher;
    char gate_name[8];
    struct table by_secret;
    size_t conn_count;
    TAILQ_HEAD(, upstream_conn) due; /* connections that are ready, in the order of serving */
    char *room;                      /* read buffer of READ_BYTES, allocated in gate_open */
};

/* --- Connections --- */

static void upstream_conn_watch(struct upstream_conn *conn)
{
    bool is_paused = conn->run != 0 && conn->unread + PART_MAX_BYTES > JOB_UNREAD_MAX_BYTES;
    bool has_output =
        conn->run != 0 && !conn->loss.was_reset && conn->sent < conn->head.len + conn->body.len;

    loop_fd_watch(&conn->watcher, (is_paused ? 0u : LOOP_READ) | (has_output ? LOOP_WRITE : 0u));
}

static void on_upstream_ready(void *context, unsigned ready)
{
    struct upstream_conn *conn = context;

    if (conn->ready == 0)
        TAILQ_INSERT_TAIL(&upstreams_of(conn->upstream->api)->due, conn, due);
    conn->ready = ready;
}

static void upstream_conn_close(struct upstream_conn *conn)
{
    struct upstream *upstream = conn->upstream;
    struct upstreams *all = upstreams_of(upstream->api);

    if (conn->ready != 0)
        TAILQ_REMOVE(&all->due, conn, due);
    /* If the worker has kept a copy of the descriptor, the kernel goes on reporting its events.
     * libev notices that at the first one, and recovers. */
    loop_fd_stop(&conn->watcher);
    close(conn->fd);
    letter_release(conn->job);
    buffer_free(&conn->head);
    http_response_free(&conn->response);
    upstream->busy_count -= conn->run != 0;
    upstream->conn_count--;
    all->conn_count--;
    LIST_REMOVE(conn, next);
    mem_free(conn);
}

static void upstream_conn_limit_idle(struct upstream_conn *conn, uint64_t idle_ms)
{
    conn->stale_ms = idle_ms > 0 ? conn->upstream->api->http.now_ms + idle_ms : UINT64_MAX;
}

static bool upstream_has_room(const struct upstream *upstream)
{
    const struct api *api = upstream->api;

    return upstream->conn_count < UPSTREAM_CONNS_MAX &&
           upstreams_of(api)->conn_count < http_team_capacity(api->http.team)->upstreams;
}

/* Closes all connections that are not in use. */
static void close_idle(struct upstream *upstream)
{
    struct upstream_conn *next;

    for (struct upstream_conn *conn = LIST_FIRST(&upstream->conns); conn != NULL; conn = next) {
        next = LIST_NEXT(conn, next);
        if (conn->run == 0)
            upstream_conn_close(conn);
    }
}

/* --- Answers --- */

static void upstream_conn_say(struct upstream_conn *conn, enum job_part part,
                              struct job_content *answer)
{
    struct upstream *upstream = conn->upstream;
    struct buffer *text = &upstream->api->scratch;

    answer->from = upstream->worker->peer_id;
    buffer_clear(text);
    job_content_write(text, answer);
    size_t bytes = part == PART_MORE ? text->len : 0;
    conn->unread += bytes;
    connected_worker_status(upstream->api, upstream->worker, conn->run, answer->status);
    (void)connected_worker_answered(upstream->api, upstream->worker, conn->run, part,
                                    buffer_span(text), bytes);
}

/* Ends the request. Keeps the connection for the next one if the server allows it. */
static void upstream_conn_end(struct upstream_conn *conn, bool keeps)
{
    struct upstream *upstream = conn->upstream;

    if (keeps) {
        letter_release(conn->job);
        conn->job = NULL;
        buffer_free(&conn->response.joined);
        conn->run = 0;
        upstream_conn_limit_idle(conn, forward_idle_ms(&conn->response));
        upstream->busy_count--;
        upstream_conn_watch(conn);
    } else {
        upstream_conn_close(conn);
    }
    upstream->on_end(upstream);
}

static bool upstream_conn_runs_model(const struct upstream_conn *conn)
{
    const struct upstream *upstream = conn->upstream;
    const struct view_peer *peer = view_peer_find(&upstream->api->view, upstream->worker->peer_id);
    struct span target = conn->request.target;

    return peer != NULL && job_peer_server(peer) == PEER_SERVER_MODELS &&
           model_path_is_inference(take_until(&target, '?'));
}

/* Handles a connection that ended before the response was complete. If the request may be repeated,
 * closes all idle connections, so that the second attempt goes through the worker. */
static void upstream_conn_fail(struct upstream_conn *conn, const char *why)
{
    struct upstream *upstream = conn->upstream;
    char text[UPSTREAM_HOST_MAX_BYTES + 80];

    conn->loss.sent = conn->sent;
    conn->loss.waited_ms = upstream->api->http.now_ms - conn->begun_ms;
    (void)ioctl(conn->fd, SIOCOUTQ, &conn->loss.unacknowledged);
    if (forward_may_repeat(&conn->request, &conn->loss, upstream_conn_runs_model(conn))) {
        close_idle(upstream);
        connected_worker_returned(upstream->api, upstream->worker, conn->run);
    } else {
        snprintf(text, sizeof text, "http://%.*s: %s", (int)upstream->host_len, upstream->host,
                 why);
        upstream_conn_say(conn, PART_FAILED,
                          &(struct job_content){.status = 502, .error = span_of_text(text)});
    }
    upstream_conn_end(conn, false);
}

static struct forward_server upstream_server(const struct upstream *upstream)
{
    return (struct forward_server){.host = span_of(upstream->host, upstream->host_len)};
}

/* Passes on what the last read has added to the response. */
static void upstream_conn_answer(struct upstream_conn *conn, enum job_part part)
{
    const struct forward_server server = upstream_server(conn->upstream);
    struct job_content answer = {.kind = BODY_BYTES, .body = conn->response.body};
    char room[FORWARD_HEAD_MAX_BYTES];
    struct buffer headers;

    buffer_init_in(&headers, room, sizeof room);
    if (!conn->has_spoken) {
        answer.status = conn->response.status;
        answer.type = forward_response_headers(&headers, &server, &conn->request, &conn->response);
        answer.headers = buffer_span(&headers);
    }
    conn->has_spoken = true;
    upstream_conn_say(conn, part, &answer);
}

/* Requests a spare connection if this one will not be kept. Repeats that during a long response,
 * because the server may close the spare one in the meantime. */
static void upstream_conn_replace(struct upstream_conn *conn)
{
    struct upstream *upstream = conn->upstream;
    const struct forward_server server = upstream_server(upstream);
    uint64_t now_ms = upstream->api->http.now_ms;

    if (now_ms < conn->replace_ms || !upstream_has_room(upstream))
        return;
    conn->replace_ms = now_ms + REPLACE_MS;
    /* Busy connections count too: each one occupies one of the few threads of llama.cpp. */
    if (upstream->conn_count <= forward_spares(&server, &conn->request, &conn->response))
        upstream->request_conn(upstream);
}

/* Continues after a read: passes on a part of the response, or ends the request. */
static void upstream_conn_pass_on(struct upstream_conn *conn)
{
    const struct http_response *response = &conn->response;
    struct upstream *upstream = conn->upstream;
    const struct forward_server server = upstream_server(upstream);

    if (conn->has_body || response->is_whole)
        upstream_conn_replace(conn);
    conn->has_body |= response->body.len > 0;
    if (!response->is_whole) {
        if (forward_response_has_part(response, conn->has_spoken))
            upstream_conn_answer(conn, PART_MORE);
        upstream_conn_watch(conn);
        return;
    }
    bool keeps = conn->sent == conn->head.len + conn->body.len &&
                 forward_keeps(&server, &conn->request, response);
    upstream_conn_answer(conn, PART_LAST);
    /* A 503 may mean that the server has restarted and is loading its model. Close the idle
     * connections, so that the next request goes through the worker, which checks for that. */
    if (response->status == 503)
        close_idle(upstream);
    upstream_conn_end(conn, keeps);
}

static void upstream_conn_read(struct upstream_conn *conn)
{
    char *room = upstreams_of(conn->upstream->api)->room;
    ssize_t len = recv(conn->fd, room, READ_BYTES, MSG_DONTWAIT);

    if (len < 0 && (errno == EAGAIN || errno == EINTR))
        return;
    conn->loss.has_response |= len > 0;
    conn->loss.was_reset |= len < 0;
    const char *fault = len > 0 ? forward_response_feed(&conn->response, room, (size_t)len)
                                : forward_response_end(&conn->response, conn->loss.was_reset);
    if (fault == NULL)
        upstream_conn_pass_on(conn);
    else
        upstream_conn_fail(conn, fault);
}

/* --- Requests --- */

/* Sends as much of the request as possible. Ignores errors, because reading reports them, too. */
static void upstream_conn_send(struct upstream_conn *conn)
{
    size_t head = conn->sent < conn->head.len ? conn->sent : conn->head.len;
    size_t body = conn->sent - head;
    struct iovec pieces[] = {
        {conn->head.data + head, conn->head.len - head},
        {(void *)(uintptr_t)(conn->body.data + body), conn->body.len - body},
    };
    const struct msghdr message = {.msg_iov = pieces, .msg_iovlen = 2};
    ssize_t len = sendmsg(conn->fd, &message, MSG_DONTWAIT | MSG_NOSIGNAL);

    if (len > 0)
        conn->sent += (size_t)len;
    else if (errno != EAGAIN && errno != EINTR)
        conn->loss.was_reset = true;
    upstream_conn_watch(conn);
}

bool upstream_begin(struct upstream *upstream, const struct job_action *act)
{
    const struct forward_server server = upstream_server(upstream);
    struct upstream_conn *conn = NULL, *next;
    struct job_content job;

    for (struct upstream_conn *one = LIST_FIRST(&upstream->conns); one != NULL; one = next) {
        next = LIST_NEXT(one, next);
        if (one->run == 0 && one->stale_ms <= upstream->api->http.now_ms)
            upstream_conn_close(one);
        else if (one->run == 0)
            conn = one; /* the oldest, which the server would close first */
    }
    if (conn == NULL || !job_content_read(letter_text(act->text), &job))
        return false;
    conn->request = (struct forward_request){.method = job.method,
                                             .target = job.path,
                                             .type = job.type,
                                             .headers = job.headers,
                                             .length = job.body.len};
    buffer_clear(&conn->head);
    if (job.length != 0 || forward_is_websocket(&conn->request) ||
        forward_is_card(&conn->request) ||
        forward_request_write(&conn->head, &server, &conn->request).status != 0)
        return false;
    conn->run = act->run;
    conn->job = letter_retain(act->text);
    conn->body = job.body;
    conn->sent = conn->unread = 0;
    conn->begun_ms = upstream->api->http.now_ms;
    conn->loss = (struct forward_loss){.was_idle = true};
    conn->has_spoken = conn->has_body = false;
    conn->replace_ms = 0;
    forward_response_begin(&conn->response, &conn->request);
    upstream->busy_count++;
    upstream_conn_send(conn);
    return true;
}

bool upstream_hears(struct upstream *upstream, const struct job_action *act)
{
    struct upstream_conn *conn;

    LIST_FOREACH(conn, &upstream->conns, next)
        if (conn->run == act->run)
            break;
    if (conn == NULL)
        return false;
    if (act->kind == JOB_READ) {
        conn->unread -= act->bytes < conn->unread ? act->bytes : conn->unread;
        upstream_conn_watch(conn);
    } else if (act->kind == JOB_STOP) {
        upstream_conn_replace(conn);
        upstream_conn_say(conn, PART_LAST, &(struct job_content){0});
        upstream_conn_end(conn, false);
    }
    return true;
}

/* --- Connections from workers --- */

bool upstream_wants_conn(const struct upstream *upstream)
{
    return upstream->secret != 0 && upstream->conn_count == upstream->busy_count &&
           upstream_has_room(upstream);
}

/* Returns true for a TCP connection. A worker could also pass a file or a listening socket. */
static bool is_connection(int fd)
{
    struct sockaddr_storage peer;
    socklen_t len = sizeof peer, type_len = sizeof(int);
    int type;

    return getsockopt(fd, SOL_SOCKET, SO_TYPE, &type, &type_len) == 0 && type == SOCK_STREAM &&
           getpeername(fd, (struct sockaddr *)&peer, &len) == 0 &&
           (peer.ss_family == AF_INET || peer.ss_family == AF_INET6);
}

static bool upstream_add(struct upstream *upstream, struct span host, int fd)
{
    struct upstreams *all = upstreams_of(upstream->api);
    struct timeval idle = {0};

    if (!upstream_has_room(upstream) || host.len > UPSTREAM_HOST_MAX_BYTES || !is_connection(fd))
        return false;
    memcpy(upstream->host, host.data, host.len);
    upstream->host_len = host.len;
    struct upstream_conn *conn = mem_alloc(sizeof *conn);
    *conn = (struct upstream_conn){.upstream = upstream, .fd = fd};
    (void)getsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &idle, &(socklen_t){sizeof idle});
    upstream_conn_limit_idle(conn, (uint64_t)idle.tv_sec * 1000 + (uint64_t)idle.tv_usec / 1000);
    loop_fd_init(&conn->watcher, all->loop, fd, on_upstream_ready, conn);
    buffer_init(&conn->head, FORWARD_HEAD_MAX_BYTES);
    LIST_INSERT_HEAD(&upstream->conns, conn, next);
    upstream->conn_count++;
    all->conn_count++;
    upstream_conn_watch(conn);
    return true;
}

/* Finds the worker by its secret. Returns false if the message is invalid. */
static bool take_message(const struct upstreams *all, const char *text, size_t len, int fd)
{
    const size_t digits = NUMBER_HEX_SIZE - 1;
    uint8_t bytes[NUMBER_BYTES];
    struct upstream *upstream;

    if (len <= digits + 1 || text[digits] != ' ' || !hex_decode(text, digits, bytes, sizeof bytes))
        return false;
    uint64_t secret = number_from_bytes(bytes);
    struct span host = span_of(text + digits + 1, len - digits - 1);
    TABLE_FOREACH(upstream, &all->by_secret, secret)
        if (upstream->secret == secret)
            break;
    return upstream != NULL && text_plain_end(host, 0) == host.len &&
           upstream_add(upstream, host, fd);
}

/* Takes a connection from a worker. Any program on this machine can write to the socket, so the
 * message must contain the worker's secret. */
static void take_conn(void *context, unsigned ready)
{
    const struct upstreams *all = context;
    char text[NUMBER_HEX_SIZE + UPSTREAM_HOST_MAX_BYTES];
    union {
        struct cmsghdr head;
        char room[CMSG_SPACE(sizeof(int))];
    } control;
    int fd;
    struct iovec piece = {text, sizeof text};
    /* Use CMSG_LEN, to receive only one descriptor. The padding in CMSG_SPACE may have room for a
     * second, which would leak. */
    struct msghdr message = {.msg_iov = &piece,
                             .msg_iovlen = 1,
                             .msg_control = control.room,
                             .msg_controllen = CMSG_LEN(sizeof fd)};
    ssize_t len = recvmsg(all->gate, &message, MSG_DONTWAIT | MSG_CMSG_CLOEXEC);
    const struct cmsghdr *passed = len >= 0 ? CMSG_FIRSTHDR(&message) : NULL;

    (void)ready;
    if (passed == NULL || passed->cmsg_level != SOL_SOCKET || passed->cmsg_type != SCM_RIGHTS)
        return;
    memcpy(&fd, CMSG_DATA(passed), sizeof fd);
    if (!take_message(all, text, (size_t)len, fd))
        close(fd);
}

/* Opens the Unix socket over which workers pass connections to us. Linux chooses its name. */
static bool gate_open(struct upstreams *all)
{
    struct sockaddr_un name = {.sun_family = AF_UNIX};
    socklen_t len = sizeof name;
    int fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);

    if (fd < 0)
        return false;
    if (bind(fd, (struct sockaddr *)&name, sizeof name.sun_family) != 0 ||
        getsockname(fd, (struct sockaddr *)&name, &len) != 0) {
        close(fd);
        return false;
    }
    size_t name_len = len - offsetof(struct sockaddr_un, sun_path) - 1;
    snprintf(all->gate_name, sizeof all->gate_name, "%.*s", (int)name_len, name.sun_path + 1);
    all->gate = fd;
    loop_fd_init(&all->gate_watcher, all->loop, fd, take_conn, all);
    loop_fd_watch(&all->gate_watcher, LOOP_READ);
    all->room = mem_alloc(READ_BYTES);
    return true;
}

const char *upstream_open(struct upstream *upstream)
{
    struct upstreams *all = upstreams_of(upstream->api);

    if (all->loop == NULL || (all->gate < 0 && !gate_open(all)))
        return NULL;
    if (upstream->secret == 0) {
        while (upstream->secret == 0)
            key_random(&upstream->secret, sizeof upstream->secret);
        table_add(&all->by_secret, upstream->secret, upstream);
    }
    return all->gate_name;
}

void upstream_close(struct upstream *upstream)
{
    while (!LIST_EMPTY(&upstream->conns))
        upstream_conn_close(LIST_FIRST(&upstream->conns));
    if (upstream->secret != 0)
        table_remove(&upstreams_of(upstream->api)->by_secret, upstream->secret, upstream);
    upstream->secret = 0;
}

/* --- All servers --- */

static void upstream_conn_go_on(struct upstream_conn *conn, unsigned ready)
{
    if (conn->run == 0) { /* the server has closed an idle connection */
        upstream_conn_close(conn);
        return;
    }
    if (ready & LOOP_WRITE)
        upstream_conn_send(conn);
    else
        upstream_conn_watch(conn); /* upstreams_turn may have stopped the watcher */
    if (ready & LOOP_READ)
        upstream_conn_read(conn);
}

void upstreams_turn(struct api *api)
{
    struct upstreams *all = upstreams_of(api);
    struct upstream_conn *conn;

    /* Backpressure: stop reading from the HTTP servers while other nodes cannot accept more of
     * their answers. */
    if (work_is_stuck(api)) {
        TAILQ_FOREACH(conn, &all->due, due)
            loop_fd_stop(&conn->watcher);
        return;
    }
    for (int i = 0; i < READY_MAX && (conn = TAILQ_FIRST(&all->due)) != NULL; i++) {
        unsigned ready = conn->ready;

        TAILQ_REMOVE(&all->due, conn, due);
        conn->ready = 0;
        upstream_conn_go_on(conn, ready);
    }
}

bool upstreams_are_due(const struct api *api)
{
    return !work_is_stuck(api) && !TAILQ_EMPTY(&upstreams_of(api)->due);
}

void upstreams_init(struct api *api)
{
    addon_state_new(api, &upstreams_slot, sizeof(struct upstreams));
    upstreams_of(api)->gate = -1;
    TAILQ_INIT(&upstreams_of(api)->due);
}

void upstreams_begin(struct api *api, struct loop *loop)
{
    upstreams_of(api)->loop = loop;
}

void upstreams_free(struct api *api)
{
    struct upstreams *all = upstreams_of(api);

    loop_fd_stop(&all->gate_watcher);
    if (all->gate >= 0)
        close(all->gate);
    mem_free(all->room);
    table_free(&all->by_secret);
    mem_free(all);
}

// SPDX-License-Identifier: Apache-2.0
/* control.c - accepts commands for this node on a Unix socket in the data directory */
#include "node/daemon/control.h"

#include <assert.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include "base/digits.h"
#include "base/json_scan.h"
#include "base/json_writer.h"
#include "base/mem.h"
#include "base/service_names.h"
#include "crypto/number.h"
#include "gossip/wire/peer_health.h"
#include "node/daemon/config/limits.h"
#include "node/daemon/user_group.h"
#include "node/registry/access/grant.h"
#include "node/registry/access/token_clock.h"

#define SHOWN_MAX_BYTES 100 /* longest part of an invalid value that an error message quotes */

struct control_connection {
    struct control *control;
    int fd;           /* -1 if this slot is free */
    bool is_of_group; /* its user is no administrator */
    struct loop_fd watcher;
    struct loop_timer deadline;
    /* the command so far; CONTROL_LINE_MAX_BYTES, allocated while the connection is open */
    char *line;
    size_t len;
};

struct control {
    struct loop *loop;
    int dir, fd, group_fd;
    struct loop_fd watcher, group_watcher;
    control_handler *on_request;
    void *context;
    struct control_connection connections[CONTROL_CONNECTIONS_MAX];
};

/* --- Parsing requests --- */

static const struct {
    const char *name;
    enum control_command command;
} commands[] = {
    {"join", CONTROL_JOIN},     {"leave", CONTROL_LEAVE},
    {"reload", CONTROL_RELOAD}, {"status", CONTROL_STATUS},
    {"token", CONTROL_TOKEN},   {"drain", CONTROL_DRAIN},
    {"forget", CONTROL_FORGET}, {"invite", CONTROL_INVITE},
    {"ports", CONTROL_PORTS},   {"maintenance", CONTROL_MAINTENANCE},
};

/* Writes an error that says which values are allowed. Returns false, so that callers can return the
 * result. */
static bool value_refuse(struct control_request *request, const char *key, struct span value,
                         const char *expected)
{
    int shown = (int)(value.len < SHOWN_MAX_BYTES ? value.len : SHOWN_MAX_BYTES);

    if (value.len == 0)
        snprintf(request->error, sizeof request->error, "%s: missing; expected %s", key, expected);
    else
        snprintf(request->error, sizeof request->error, "%s: %.*s is not valid; expected %s", key,
                 shown, (const char *)value.data, expected);
    return false;
}

static bool command_read(struct control_request *request, struct span value)
{
    for (size_t i = 0; i < sizeof commands / sizeof commands[0]; i++) {
        if (json_scan_equals(value, span_of_text(commands[i].name))) {
            request->command = commands[i].command;
            return true;
        }
    }
    return value_refuse(
        request, "command", value,
        "join, leave, drain, reload, status, token, ports, maintenance, forget or invite");
}

static bool endpoint_read(struct span value, struct config_endpoint *endpoint)
{
    uint8_t room[CONTROL_LINE_MAX_BYTES];
    char text[CONTROL_LINE_MAX_BYTES];
    struct span said;

    if (value.len > sizeof room || !json_scan_text(value, room, &said))
        return false;
    /* No overflow: the decoded string is shorter than its JSON form with quotes. */
    memcpy(text, said.data, said.len);
    text[said.len] = '\0';
    return strlen(text) == said.len && config_parse_endpoint(text, endpoint);
}

static bool addresses_read(struct control_request *request, struct span list)
{
    static const char expected[] = "1 to 16 host names or IP addresses, each with an optional "
                                   "port: [\"node1.example.net:4747\", \"10.0.0.2\"]";
    struct json_members elements;
    struct span value;

    if (!json_scan_elements_begin(&elements, list))
        return value_refuse(request, "addresses", list, expected);
    while (json_scan_elements_next(&elements, &value)) {
        if (request->endpoint_count == SEEDS_MAX ||
            !endpoint_read(value, &request->endpoints[request->endpoint_count]))
            return value_refuse(request, "addresses", value, expected);
        request->endpoint_count++;
    }
    return request->endpoint_count > 0 || value_refuse(request, "addresses", list, expected);
}

static bool drain_read(struct control_request *request, struct span notice, struct span jobs)
{
    request->has_notice = notice.len > 0;
    request->jobs_s = DRAIN_JOBS_S;
    if (notice.len > 0 && !digits_read(notice, NOTICE_MAX_S, &request->notice_s))
        return value_refuse(request, "notice_seconds", notice, "a whole number from 0 to 3600");
    return jobs.len == 0 || digits_read(jobs, DRAIN_JOBS_MAX_S, &request->jobs_s) ||
           value_refuse(request, "wait_seconds", jobs, "a whole number from 0 to 86400");
}

/* Parses a member's id as GET /v1/members shows it: the public key, or the tag if the key is
 * unknown. */
static bool member_read(struct control_request *request, struct span node, struct span epoch)
{
    struct key_public id;
    bool is_text = node.len >= 2 && node.data[0] == '"';
    const char *digits = is_text ? (const char *)node.data + 1 : "";
    size_t len = is_text ? node.len - 2 : 0;

    if (len == 2 * KEY_PUBLIC_BYTES && hex_decode(digits, len, id.bytes, sizeof id.bytes))
        request->tag = node_tag(&id);
    else if (len == 2 * NUMBER_BYTES && hex_decode(digits, len, id.bytes, NUMBER_BYTES))
        request->tag = number_from_bytes(id.bytes);
    else
        return value_refuse(request, "node", node, "the ID of a member, as a string");
    return digits_read(epoch, INT64_MAX, &request->epoch) ||
           value_refuse(request, "epoch", epoch, "the member's epoch number");
}

static bool maintenance_read(struct control_request *request, struct span line)
{
    struct span on = json_scan_member(line, "on"), value = json_scan_member(line, "reason"), reason;
    uint8_t room[CONTROL_LINE_MAX_BYTES];

    request->maintenance.is_on = span_equal(on, span_of_text("true"));
    if (!request->maintenance.is_on)
        return span_equal(on, span_of_text("false")) ||
               value_refuse(request, "on", on, "true or false");
    if (value.len == 0)
        return true;
    if (value.len > sizeof room || !json_scan_text(value, room, &reason) ||
        !health_reason_is_fine(reason))
        return value_refuse(request, "reason", value,
                            "at most 100 bytes, without control characters");
    memcpy(request->maintenance.reason, reason.data, reason.len);
    return true;
}

static bool control_request_read(struct control_request *request, struct span line)
{
    struct span command = {NULL, 0}, addresses = {NULL, 0}, grant = {NULL, 0}, notice = {NULL, 0};
    struct span node = {NULL, 0}, epoch = {NULL, 0}, jobs = {NULL, 0};
    struct json_members members;
    struct json_member member;

    if (!json_scan_is_valid(line, NULL) || !json_scan_members_begin(&members, line))
        return value_refuse(request, "request", line, "a JSON object on one line");
    while (json_scan_members_next(&members, &member)) {
        struct span *value = json_scan_equals(member.key, span_of_text("command"))     ? &command
                             : json_scan_equals(member.key, span_of_text("addresses")) ? &addresses
                             : json_scan_equals(member.key, span_of_text("grant"))     ? &grant
                             : json_scan_equals(member.key, span_of_text("node"))      ? &node
                             : json_scan_equals(member.key, span_of_text("epoch"))     ? &epoch
                             : json_scan_equals(member.key, span_of_text("notice_seconds"))
                                 ? &notice
                             : json_scan_equals(member.key, span_of_text("wait_seconds")) ? &jobs
                                                                                          : NULL;

        if (value == NULL)
            continue;
        if (value->len > 0)
            return value_refuse(request, "request", line, "no duplicate keys");
        *value = member.value;
    }
    if (!command_read(request, command))
        return false;
    request->may_reuse = span_equal(json_scan_member(line, "reuse"), span_of_text("true"));
    if (request->command == CONTROL_TOKEN)
        return grant_read(grant, token_clock_now_s(), &request->claims, request->error);
    if (request->command == CONTROL_DRAIN)
        return drain_read(request, notice, jobs);
    if (request->command == CONTROL_MAINTENANCE)
        return maintenance_read(request, line);
    if (request->command == CONTROL_FORGET)
        return member_read(request, node, epoch);
    return request->command != CONTROL_JOIN || addresses_read(request, addresses);
}

void control_parse(struct control_request *request, const char *line, size_t len)
{
    memset(request, 0, sizeof *request);
    if (!control_request_read(request, span_of(line, len)))
        request->command = CONTROL_WRONG;
}

static_assert(CONTROL_ANSWER_MAX_BYTES >= 6 * ERROR_MAX_BYTES + 64,
              "room for an error in which each byte is escaped");

void control_refuse(struct buffer *answer, const char *error)
{
    struct json_writer json;

    buffer_clear(answer);
    writer_begin(&json, answer);
    writer_object_open(&json);
    writer_put_bool(&json, "ok", false);
    writer_put_text(&json, "error", span_of(error, strnlen(error, ERROR_MAX_BYTES)));
    writer_object_close(&json);
    writer_end(&json);
}

void control_grant(struct access *access, const struct claims *claims, struct buffer *answer)
{
    struct json_writer json;

    if (!access_has_keys(access)) {
        control_refuse(answer, "this node cannot sign tokens because it has no --key-file");
        return;
    }
    if (!access_suits(access, claims)) {
        control_refuse(answer, "can: " ACCESS_PUBLIC_REFUSAL);
        return;
    }
    writer_begin(&json, answer);
    writer_object_open(&json);
    writer_put_bool(&json, "ok", true);
    (void)grant_write(access, claims, token_clock_now_s(), &json);
    writer_object_close(&json);
    writer_end(&json);
}

/* --- Connections --- */

static void connection_close(struct control_connection *connection)
{
    loop_fd_stop(&connection->watcher);
    loop_timer_stop(&connection->deadline);
    if (connection->fd >= 0)
        close(connection->fd);
    connection->fd = -1;
    mem_free(connection->line);
    connection->line = NULL;
}

static void control_on_deadline(void *context)
{
    connection_close(context);
}

static bool group_may(const struct control_request *request)
{
    return request->command == CONTROL_STATUS || request->command == CONTROL_PORTS ||
           (request->command == CONTROL_TOKEN && user_group_may_grant(&request->claims));
}

static void connection_answer(struct control_connection *connection, size_t line_len)
{
    struct control *control = connection->control;
    struct control_request request;
    char text[CONTROL_ANSWER_MAX_BYTES];
    struct buffer answer;

    buffer_init_in(&answer, text, sizeof text);
    control_parse(&request, connection->line, line_len);
    grant_take_user(&request.claims, connection->fd);
    if (request.command == CONTROL_WRONG)
        control_refuse(&answer, request.error);
    else if (connection->is_of_group && !group_may(&request))
        control_refuse(&answer, "only an administrator can do this; try sudo");
    else if (connection->is_of_group && !grant_name_after_user(&request.claims))
        control_refuse(
            &answer,
            "name: too long; together with your user and host names, it must fit into 64 bytes");
    else
        control->on_request(control->context, &request, &answer);
    if (answer.len == 0)
        buffer_add_text(&answer, "{\"ok\":true}");
    buffer_add(&answer, "\n", 1);
    assert(!answer.is_full);
    /* The answer is smaller than any socket buffer, so a non-blocking send takes all of it. */
    (void)!send(connection->fd, answer.data, answer.len, MSG_NOSIGNAL | MSG_DONTWAIT);
    connection_close(connection);
}

static void on_connection_ready(void *context, unsigned ready)
{
    struct control_connection *connection = context;
    char *at = connection->line + connection->len;
    ssize_t got = recv(connection->fd, at, CONTROL_LINE_MAX_BYTES - connection->len, MSG_DONTWAIT);

    (void)ready;
    if (got < 0 && (errno == EAGAIN || errno == EINTR))
        return;
    if (got <= 0) {
        connection_close(connection);
        return;
    }
    connection->len += (size_t)got;
    const char *newline = memchr(connection->line, '\n', connection->len);
    if (newline != NULL)
        connection_answer(connection, (size_t)(newline - connection->line));
    else if (connection->len == CONTROL_LINE_MAX_BYTES)
        connection_close(connection);
}

static void control_connection_open(struct control *control, int fd, bool is_of_group)
{
    struct control_connection *connection = NULL;

    /* The first slot is reserved, so that the group cannot lock the administrator out. */
    for (size_t i = is_of_group ? 1 : 0; i < CONTROL_CONNECTIONS_MAX && connection == NULL; i++) {
        if (control->connections[i].fd < 0)
            connection = &control->connections[i];
    }
    if (connection == NULL) {
        close(fd);
        return;
    }
    connection->fd = fd;
    connection->is_of_group = is_of_group;
    connection->len = 0;
    connection->line = mem_alloc(CONTROL_LINE_MAX_BYTES);
    loop_fd_init(&connection->watcher, control->loop, fd, on_connection_ready, connection);
    loop_fd_watch(&connection->watcher, LOOP_READ);
    loop_timer_init(&connection->deadline, control->loop, control_on_deadline, connection);
    loop_timer_start(&connection->deadline, CONTROL_DEADLINE_MS);
}

static void on_connect(void *context, unsigned ready)
{
    struct control *control = context;
    int fd = accept4(control->fd, NULL, NULL, SOCK_NONBLOCK | SOCK_CLOEXEC);

    (void)ready;
    if (fd >= 0)
        control_connection_open(control, fd, false);
}

/* The refusal includes the HTTP address and the certificate's pin, which are not secret. A command
 * that has its own token needs them to find the node after a change of port or TLS. */
static void control_refuse_user(struct control *control, int fd)
{
    char text[CONTROL_ANSWER_MAX_BYTES];
    struct buffer answer;

    buffer_init_in(&answer, text, sizeof text);
    buffer_add_text(&answer, "{\"ok\":false,\"is_stranger\":true,"
                             "\"error\":\"you are not in the group " SERVICE_GROUP "\",\"ports\":");
    control->on_request(control->context, &(struct control_request){.command = CONTROL_PORTS},
                        &answer);
    buffer_add_text(&answer, "}\n");
    (void)!send(fd, answer.data, answer.len, MSG_NOSIGNAL | MSG_DONTWAIT);
}

/* Refuses other users before reading from them, so that they cannot occupy a slot. */
static void on_group_connect(void *context, unsigned ready)
{
    struct control *control = context;
    int fd = accept4(control->group_fd, NULL, NULL, SOCK_NONBLOCK | SOCK_CLOEXEC);

    (void)ready;
    if (fd < 0)
        return;
    if (user_group_admits(fd)) {
        control_connection_open(control, fd, true);
        return;
    }
    control_refuse_user(control, fd);
    close(fd);
}

/* --- Listening --- */

/* Binds to a path under /proc/self/fd. The data directory's own path may exceed the 107 bytes that
 * a socket address can hold. */
static bool listen_in(int fd, int dir)
{
    struct sockaddr_un name = {.sun_family = AF_UNIX};

    snprintf(name.sun_path, sizeof name.sun_path, "/proc/self/fd/%d/" CONTROL_SOCKET_NAME, dir);
    /* Remove the socket of a previous run. It cannot be in use, because this process has locked the
     * data directory. */
    if (unlinkat(dir, CONTROL_SOCKET_NAME, 0) != 0 && errno != ENOENT)
        return false;
    mode_t before = umask(0177);
    bool is_bound = bind(fd, (struct sockaddr *)&name, sizeof name) == 0;
    umask(before);
    return is_bound && listen(fd, CONTROL_CONNECTIONS_MAX) == 0;
}

struct control *control_new(struct loop *loop, int dir, control_handler *on_request, void *context)
{
    int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);

    if (fd < 0)
        return NULL;
    if (!listen_in(fd, dir)) {
        int error = errno;

        close(fd);
        errno = error;
        return NULL;
    }
    struct control *control = mem_alloc(sizeof *control);
    control->loop = loop;
    control->dir = dir;
    control->fd = fd;
    control->group_fd = -1;
    control->on_request = on_request;
    control->context = context;
    for (size_t i = 0; i < CONTROL_CONNECTIONS_MAX; i++) {
        control->connections[i].control = control;
        control->connections[i].fd = -1;
    }
    loop_fd_init(&control->watcher, loop, fd, on_connect, control);
    loop_fd_watch(&control->watcher, LOOP_READ);
    return control;
}

bool control_admit_group(struct control *control)
{
    if (control->group_fd >= 0)
        return true;
    control->group_fd = user_group_listen(control->dir);
    if (control->group_fd < 0)
        return false;
    loop_fd_init(&control->group_watcher, control->loop, control->group_fd, on_group_connect,
                 control);
    loop_fd_watch(&control->group_watcher, LOOP_READ);
    return true;
}

void control_free(struct control *control)
{
    if (control == NULL)
        return;
    for (size_t i = 0; i < CONTROL_CONNECTIONS_MAX; i++)
        connection_close(&control->connections[i]);
    loop_fd_stop(&control->watcher);
    close(control->fd);
    if (control->group_fd >= 0) {
        loop_fd_stop(&control->group_watcher);
        close(control->group_fd);
    }
    unlinkat(control->dir, CONTROL_SOCKET_NAME, 0);
    mem_free(control);
}

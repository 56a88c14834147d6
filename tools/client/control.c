// SPDX-License-Identifier: Apache-2.0
/* control.c - sends commands to a node on this machine, through the Unix socket in its data
 * directory */
#include "tools/client/control.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/time.h>
#include <sys/un.h>
#include <unistd.h>

#include "base/service_names.h"
#include "tools/client/json_text.h"

#define ANSWER_MAX_BYTES 16384
#define LOOK_TIMEOUT_MS  3000

/* Connects through /proc/self/fd, because the path of a Unix socket is limited to 107 bytes.
 * Returns -1 and sets errno on failure. */
static int connect_in(const char *data, int type, long timeout_ms)
{
    struct sockaddr_un to = {.sun_family = AF_UNIX};
    struct timeval limit = {.tv_sec = timeout_ms / 1000, .tv_usec = timeout_ms % 1000 * 1000};
    int dir = open(data, O_PATH | O_DIRECTORY | O_CLOEXEC);
    if (dir < 0)
        return -1;
    snprintf(to.sun_path, sizeof to.sun_path, "/proc/self/fd/%d/control.sock", dir);
    int fd = socket(AF_UNIX, type | SOCK_CLOEXEC, 0);
    if (fd >= 0)
        setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &limit, sizeof limit);
    bool is_there = fd >= 0 && connect(fd, (const struct sockaddr *)&to, sizeof to) == 0;
    int error = errno;
    close(dir);
    if (is_there)
        return fd;
    if (fd >= 0)
        close(fd);
    errno = error;
    return -1;
}

/* Connects to the socket for users who cannot open the data directory. Anybody can take an abstract
 * socket's name while the node is down, so the listener must be the directory's owner or root. */
static int connect_as_member(const char *data, long timeout_ms)
{
    struct sockaddr_un to = {.sun_family = AF_UNIX};
    struct timeval limit = {.tv_sec = timeout_ms / 1000, .tv_usec = timeout_ms % 1000 * 1000};
    struct stat about;
    struct ucred listener;
    socklen_t len = sizeof listener;
    int fd = stat(data, &about) == 0 ? socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0) : -1;
    if (fd >= 0) {
        snprintf(to.sun_path + 1, sizeof to.sun_path - 1, SERVICE_SOCKET_FORMAT,
                 (unsigned long long)about.st_dev, (unsigned long long)about.st_ino);
        setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &limit, sizeof limit);
        setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &limit, sizeof limit);
        if (connect(fd, (const struct sockaddr *)&to, sizeof to) == 0 &&
            getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &listener, &len) == 0 &&
            (listener.uid == about.st_uid || listener.uid == 0))
            return fd;
        close(fd);
    }
    errno = EACCES;
    return -1;
}

/* Connects with the wrong type of socket, which fails with EPROTOTYPE if a node is listening. This
 * uses none of its few connections, and does not block if it is suspended. */
bool control_is_abandoned(const char *data)
{
    int fd = connect_in(data, SOCK_DGRAM, 0);
    if (fd >= 0)
        close(fd);
    return fd < 0 && errno == ECONNREFUSED;
}

/* Sends the command, and returns the answer, which the caller frees. */
static char *exchange(int fd, const char *command)
{
    char *answer = calloc(1, ANSWER_MAX_BYTES + 1);
    size_t len = 0;
    if (answer == NULL)
        abort();
    /* Read even if sending fails: a node that refuses the user closes the connection at once. */
    if (send(fd, command, strlen(command), MSG_NOSIGNAL) > 0)
        (void)!send(fd, "\n", 1, MSG_NOSIGNAL);
    while (len < ANSWER_MAX_BYTES) {
        ssize_t got = read(fd, answer + len, ANSWER_MAX_BYTES - len);
        if (got <= 0)
            break;
        len += (size_t)got;
    }
    return answer;
}

static char *why_not(const char *data, int error)
{
    bool is_service = strcmp(data, SERVICE_DATA) == 0;
    if (error != EACCES && error != EPERM)
        return memory_format("no node is running with the data directory %s (control.sock: %s); %s",
                             data, strerror(error),
                             is_service
                                 ? "start it with `sudo systemctl start aurora`"
                                 : "select a different directory with --data or AURORA_DATA");
    if (is_service)
        return memory_format(
            "cannot use the service without root; try sudo. `systemctl status aurora` shows "
            "whether it is stopped");
    return memory_format("only root and the node's own user may open the data directory %s: "
                         "try sudo",
                         data);
}

static char *refusal_of(const char *data, const json_t *answer)
{
    const char *error = json_text_of(answer, "error");
    if (answer == NULL)
        return memory_format("the node did not respond");
    if (json_is_true(json_object_get(answer, "is_stranger")))
        return memory_format(
            "you do not have permission to use this machine's node: try sudo. To run everyday "
            "commands without sudo, join its group: sudo usermod -aG " SERVICE_GROUP " $USER%s",
            getenv("INVOCATION_ID") == NULL
                ? ""
                : " (in a systemd unit: SupplementaryGroups=" SERVICE_GROUP ")");
    if (error != NULL && strncmp(error, "command: ", 9) == 0)
        return memory_format(CLIENT_TOO_OLD ", and restart it", data);
    return memory_format("the node rejected the command: %s",
                         error != NULL ? error : "no reason given");
}

enum exit_status control_ask(const char *data, long timeout_ms, const char *command, char **said)
{
    int fd = connect_in(data, SOCK_STREAM, timeout_ms);
    if (fd < 0 && errno == EACCES)
        fd = connect_as_member(data, timeout_ms);
    if (fd < 0) {
        *said = why_not(data, errno);
        return EXIT_NO_NODE;
    }
    *said = exchange(fd, command);
    close(fd);
    json_auto_t *answer = json_text_read(*said, 0);
    if (json_is_true(json_object_get(answer, "ok")))
        return EXIT_DONE;
    free(*said);
    *said = refusal_of(data, answer);
    return answer == NULL ? EXIT_NO_NODE : EXIT_REFUSED;
}

json_t *control_look(const char *data, const char *command)
{
    auto_free char *said = NULL, *line = memory_format("{\"command\":\"%s\"}", command);
    bool is_done = control_ask(data, LOOK_TIMEOUT_MS, line, &said) == EXIT_DONE;
    return is_done ? json_text_read(said, 0) : NULL;
}

json_t *control_public_ports(const char *data)
{
    int fd = connect_as_member(data, LOOK_TIMEOUT_MS);
    if (fd < 0)
        return NULL;
    auto_free char *text = exchange(fd, "{\"command\":\"ports\"}");
    close(fd);
    json_auto_t *refusal = json_text_read(text, 0);
    return json_incref(json_object_get(refusal, "ports"));
}

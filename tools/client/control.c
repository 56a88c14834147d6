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
#include <sys/time.h>
#include <sys/un.h>
#include <unistd.h>

#include "tools/client/json_text.h"

#define ANSWER_MAX_BYTES 4096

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
    bool sent = dprintf(fd, "%s\n", command) > 0;
    while (sent && len < ANSWER_MAX_BYTES) {
        ssize_t got = read(fd, answer + len, ANSWER_MAX_BYTES - len);
        if (got <= 0)
            break;
        len += (size_t)got;
    }
    return answer;
}

static char *why_not(const char *data, int error)
{
    char *text;
    int len = error == EACCES || error == EPERM
                  ? asprintf(&text,
                             "only root and the node's own user may open %s, the data directory of "
                             "the node on this machine: try sudo",
                             data)
                  : asprintf(&text,
                             "no node runs with the data directory %s (control.sock: %s); --data "
                             "or AURORA_DATA names another",
                             data, strerror(error));
    if (len < 0)
        abort();
    return text;
}

static char *refusal_of(const json_t *answer)
{
    const char *error = json_text_of(answer, "error");
    char *text;
    if (asprintf(&text, "the node %s%s", answer == NULL ? "gave no answer" : "refused: ",
                 answer == NULL  ? ""
                 : error == NULL ? "no reason given"
                                 : error) < 0)
        abort();
    return text;
}

enum exit_status control_ask(const char *data, long timeout_ms, const char *command, char **said)
{
    int fd = connect_in(data, SOCK_STREAM, timeout_ms);
    if (fd < 0) {
        *said = why_not(data, errno);
        return EXIT_NO_NODE;
    }
    *said = exchange(fd, command);
    close(fd);
    json_auto_t *answer = json_text_read(*said, 0);
    enum exit_status status = answer == NULL                                ? EXIT_NO_NODE
                              : json_is_true(json_object_get(answer, "ok")) ? EXIT_DONE
                                                                            : EXIT_REFUSED;
    if (status != EXIT_DONE) {
        free(*said);
        *said = refusal_of(answer);
    }
    return status;
}

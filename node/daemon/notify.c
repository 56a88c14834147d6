// SPDX-License-Identifier: Apache-2.0
/* notify.c - reports the node's state to the service manager through the sd_notify(3) protocol */
#include "node/daemon/notify.h"

#include <inttypes.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <sys/un.h>
#include <time.h>
#include <unistd.h>

#include "base/notify_socket.h"
#include "base/utf8.h"
#include "node/system/log.h"

#define MESSAGE_MAX_BYTES 1024
#define PATIENCE_MS       1000 /* how long to wait while the service manager's queue is full */

/* Appends the status as the last line, truncated at a UTF-8 boundary if necessary. If `status` is
 * NULL, the service manager keeps showing the previous one. */
static struct span notice_text(char text[MESSAGE_MAX_BYTES], const char *what, const char *status)
{
    if (status == NULL)
        return span_of_text(what);
    snprintf(text, MESSAGE_MAX_BYTES, "%sSTATUS=%s", what, status);
    for (char *at = text + strlen(what); (at = strchr(at, '\n')) != NULL;)
        *at = ' ';
    struct span message = span_of_text(text);
    while (!utf8_is_valid(message))
        message.len--;
    return message;
}

/* Sends a message. If the service manager's queue is full, waits for room only if the message
 * reports a new state of the service. A message with only a status text is dropped. */
static void notice_send(const char *what, const char *status)
{
    static const struct timeval patience = {.tv_usec = PATIENCE_MS * 1000 % 1000000,
                                            .tv_sec = PATIENCE_MS / 1000};
    char text[MESSAGE_MAX_BYTES];
    struct sockaddr_un to;
    socklen_t to_len = notify_socket_address(&to);
    int fd = to_len > 0 ? socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0) : -1;

    if (fd < 0)
        return;
    struct span message = notice_text(text, what, status);
    setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &patience, sizeof patience);
    (void)!sendto(fd, message.data, message.len, MSG_NOSIGNAL | (*what == '\0' ? MSG_DONTWAIT : 0),
                  (struct sockaddr *)&to, to_len);
    close(fd);
}

void notify_ready(const char *status)
{
    notice_send("READY=1\n", status);
}

/* systemd uses the timestamp to match this message to its reload request. It must come from
 * CLOCK_MONOTONIC, not from the node's own clock, which also runs while the machine sleeps. */
void notify_reloading(const char *status)
{
    struct timespec now;
    char what[64];

    clock_gettime(CLOCK_MONOTONIC, &now);
    snprintf(what, sizeof what, "RELOADING=1\nMONOTONIC_USEC=%" PRIu64 "\n",
             (uint64_t)now.tv_sec * 1000000u + (uint64_t)now.tv_nsec / 1000u);
    notice_send(what, status);
}

static bool is_restarting;

void notify_expect_restart(void)
{
    is_restarting = true;
}

void notify_stopping(const char *status)
{
    if (is_restarting)
        notify_reloading(status);
    else
        notice_send("STOPPING=1\n", status);
}

void notify_extend(uint64_t ms)
{
    char what[64];

    snprintf(what, sizeof what, "EXTEND_TIMEOUT_USEC=%" PRIu64 "\n", ms * 1000u);
    notice_send(what, NULL);
}

void notify_status(const char *status)
{
    notice_send("", status);
}

bool notify_failed(const char *event, const char *message, const char *error)
{
    char status[ERROR_MAX_BYTES + 128];

    /* The error may quote a line of a file that only the node's user can read. */
    log_say(LOG_LEVEL_ERROR, event, message, log_private(log_text("error", error)));
    snprintf(status, sizeof status, "%s: %s", message, error);
    notify_status(status);
    return false;
}

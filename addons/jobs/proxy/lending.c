// SPDX-License-Identifier: Apache-2.0
/* lending.c - passes connections to our HTTP server to a node on the same machine */
#include "addons/jobs/proxy/lending.h"

#include <errno.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "tools/client/json_text.h"
#include "tools/client/memory.h"

void lending_take(struct lending *lending, const json_t *working)
{
    const char *to = json_text_of(working, "lend_to"), *key = json_text_of(working, "lend_key");
    if (to == NULL || key == NULL)
        return;
    free(lending->to);
    free(lending->key);
    lending->to = memory_own(strdup(to));
    lending->key = memory_own(strdup(key));
}

/* Passes a connection to the HTTP server on to the node. A failure does no harm: the node then
 * sends its requests through this worker. ECONNREFUSED means that the node is on another machine,
 * so no further connections are passed. */
bool lending_pass(struct lending *lending, const char *host, int fd)
{
    if (lending->to == NULL) /* an earlier attempt found the node on another machine */
        return false;
    struct sockaddr_un to = {.sun_family = AF_UNIX};
    auto_free char *text = NULL;
    union {
        struct cmsghdr head;
        char room[CMSG_SPACE(sizeof(int))];
    } control = {0};
    int len = asprintf(&text, "%s %s", lending->key, host);
    size_t name_len = strlen(lending->to);
    if (len < 0)
        abort();
    if (name_len >= sizeof to.sun_path)
        return false;
    memcpy(to.sun_path + 1, lending->to, name_len); /* abstract names begin with a NUL */
    struct iovec piece = {text, (size_t)len};
    struct msghdr message = {.msg_name = &to,
                             .msg_namelen =
                                 (socklen_t)(offsetof(struct sockaddr_un, sun_path) + 1 + name_len),
                             .msg_iov = &piece,
                             .msg_iovlen = 1,
                             .msg_control = control.room,
                             .msg_controllen = sizeof control.room};
    struct cmsghdr *passed = CMSG_FIRSTHDR(&message);
    *passed = (struct cmsghdr){
        .cmsg_level = SOL_SOCKET, .cmsg_type = SCM_RIGHTS, .cmsg_len = CMSG_LEN(sizeof fd)};
    memcpy(CMSG_DATA(passed), &fd, sizeof fd);
    int node = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    bool is_passed = sendmsg(node, &message, MSG_DONTWAIT | MSG_NOSIGNAL) >= 0;
    bool is_elsewhere = !is_passed && errno == ECONNREFUSED;
    if (node >= 0)
        close(node);
    if (is_elsewhere)
        lending_stop(lending);
    return is_passed;
}

void lending_stop(struct lending *lending)
{
    free(lending->to);
    free(lending->key);
    lending->to = lending->key = NULL;
}

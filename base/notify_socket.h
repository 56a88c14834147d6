// SPDX-License-Identifier: Apache-2.0
/* notify_socket.h - the address at which a service manager receives sd_notify(3) messages */
#pragma once

#include <stddef.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>

/* Parses NOTIFY_SOCKET, a path or "@" with an abstract name. Returns the address length, or 0 if
 * there is no service manager. */
static inline socklen_t notify_socket_address(struct sockaddr_un *to)
{
    const char *name = getenv("NOTIFY_SOCKET");
    size_t len = name != NULL ? strlen(name) : 0;

    *to = (struct sockaddr_un){.sun_family = AF_UNIX};
    if (len < 2 || len > sizeof to->sun_path || (name[0] != '/' && name[0] != '@'))
        return 0;
    memcpy(to->sun_path, name, len);
    if (name[0] == '@')
        to->sun_path[0] = '\0';
    return (socklen_t)(offsetof(struct sockaddr_un, sun_path) + len);
}

// SPDX-License-Identifier: Apache-2.0
/* host.c - what the command can find out about its host without the engine */
#include "tools/containers/host.h"

#include <errno.h>
#include <netdb.h>
#include <poll.h>
#include <unistd.h>

#include "tools/client/memory.h"

/* The host's own kernel refuses at once. A longer wait for each port would delay the drains. */
#define REFUSAL_WAIT_MS 2

bool host_refuses(const char *address, uint16_t port)
{
    const struct addrinfo hints = {.ai_flags = AI_NUMERICHOST, .ai_socktype = SOCK_STREAM};
    auto_free char *service = memory_format("%u", port);
    struct addrinfo *target;
    int error = 0;
    socklen_t len = sizeof error;

    if (getaddrinfo(address, service, &hints, &target) != 0)
        return false;
    int fd = socket(target->ai_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    struct pollfd pending = {.fd = fd, .events = POLLOUT};
    if (fd >= 0 && connect(fd, target->ai_addr, target->ai_addrlen) != 0)
        error = errno;
    if (error == EINPROGRESS && poll(&pending, 1, REFUSAL_WAIT_MS) > 0)
        (void)getsockopt(fd, SOL_SOCKET, SO_ERROR, &error, &len);
    if (fd >= 0)
        close(fd);
    freeaddrinfo(target);
    return error == ECONNREFUSED;
}

/* Connecting a UDP socket sends nothing. With IPv4, it fails unless the bound address is the
 * host's, even under ip_nonlocal_bind. With IPv6, only the source that the kernel chooses shows
 * that. The list of interfaces would not do, because it includes IPv6 addresses that are still
 * tentative. */
bool host_has_address(const char *address)
{
    const struct addrinfo hints = {.ai_flags = AI_NUMERICHOST, .ai_socktype = SOCK_DGRAM};
    struct sockaddr_in6 source = {0};
    socklen_t len = sizeof source;
    struct addrinfo *target;

    if (getaddrinfo(address, NULL, &hints, &target) != 0)
        return false;
    bool is_v6 = target->ai_family == AF_INET6;
    int fd = socket(target->ai_family, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    bool is_own = fd >= 0 && (is_v6 || bind(fd, target->ai_addr, target->ai_addrlen) == 0) &&
                  connect(fd, target->ai_addr, target->ai_addrlen) == 0;
    if (is_own && is_v6)
        is_own = getsockname(fd, (struct sockaddr *)&source, &len) == 0 &&
                 IN6_ARE_ADDR_EQUAL(&source.sin6_addr,
                                    &((struct sockaddr_in6 *)target->ai_addr)->sin6_addr);
    if (fd >= 0)
        close(fd);
    freeaddrinfo(target);
    return is_own;
}

char *host_name_mount(void)
{
    FILE *file = fopen("/proc/self/mountinfo", "re");
    auto_free char *line = NULL;
    bool is_found = false;
    size_t size = 0;

    if (file == NULL)
        return NULL;
    while (!is_found && getline(&line, &size, file) > 0)
        is_found = strstr(line, " /etc/hostname ") != NULL;
    (void)fclose(file);
    return is_found ? memory_own(strdup(line)) : NULL;
}

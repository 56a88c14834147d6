// SPDX-License-Identifier: Apache-2.0
/* listening.c - finds out whether a program on this machine listens at an address
 *
 * A test connection would disturb the service, a test bind could take its port, and reading
 * /proc/net/tcp takes milliseconds. sock_diag does the same lookup as for an incoming packet. */
#include "node/system/listening.h"

#include <linux/inet_diag.h>
#include <linux/netlink.h>
#include <linux/sock_diag.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "node/system/net.h"

/* Returns a socket from which to read the response, or -1. With NLM_F_DUMP in `flags`, requests all
 * sockets with this port and address family. */
static int listening_query(uint8_t protocol, const struct addr *addr, uint16_t flags)
{
    int fd = socket(AF_NETLINK, SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC, NETLINK_SOCK_DIAG);
    struct {
        struct nlmsghdr header;
        struct inet_diag_req_v2 query;
    } request = {
        .header = {.nlmsg_len = sizeof request,
                   .nlmsg_type = SOCK_DIAG_BY_FAMILY,
                   .nlmsg_flags = NLM_F_REQUEST | flags},
        .query = {.sdiag_family = addr->family == ADDR_IPV6 ? AF_INET6 : AF_INET,
                  .sdiag_protocol = protocol,
                  .idiag_states = 1u << (protocol == IPPROTO_TCP ? TCP_LISTEN : TCP_CLOSE),
                  .id.idiag_cookie = {INET_DIAG_NOCOOKIE, INET_DIAG_NOCOOKIE}},
    };
    struct inet_diag_sockid *id = &request.query.id;

    /* The local end is the source for TCP, but the destination for UDP, so set both. */
    id->idiag_sport = htons(addr->port);
    id->idiag_dport = flags == 0 ? id->idiag_sport : 0;
    memcpy(id->idiag_src, addr->ip, sizeof id->idiag_src);
    memcpy(id->idiag_dst, addr->ip, sizeof id->idiag_dst);
    if (fd >= 0)
        (void)send(fd, &request, sizeof request, 0); /* after a failure, there is no response */
    return fd;
}

bool listening_at(uint8_t protocol, const struct addr *addr)
{
    int fd = listening_query(protocol, addr, 0);
    struct nlmsghdr response;

    if (fd < 0)
        return false;
    bool is_found = recv(fd, &response, sizeof response, 0) == (ssize_t)sizeof response &&
                    response.nlmsg_type == SOCK_DIAG_BY_FAMILY;
    close(fd);
    return is_found;
}

/* Takes the address of a socket with this port, unless that is a wildcard or link-local one. */
static bool listening_scan(uint8_t protocol, uint8_t family, struct addr *out)
{
    struct addr addr = {.family = family, .port = out->port};
    int fd = listening_query(protocol, &addr, NLM_F_DUMP);
    struct nlmsghdr response[8192 / sizeof(struct nlmsghdr)];
    bool is_found = false;
    ssize_t len;

    if (fd < 0)
        return false;
    while (!is_found && (len = recv(fd, response, sizeof response, 0)) > 0)
        for (struct nlmsghdr *at = response;
             !is_found && NLMSG_OK(at, len) && at->nlmsg_type == SOCK_DIAG_BY_FAMILY;
             at = NLMSG_NEXT(at, len)) {
            memcpy(addr.ip, ((struct inet_diag_msg *)NLMSG_DATA(at))->id.idiag_src, sizeof addr.ip);
            is_found = net_is_loopback(&addr) || addr_is_routable(&addr);
        }
    close(fd);
    if (is_found)
        *out = addr;
    return is_found;
}

bool listening_find(uint8_t protocol, struct addr *addr)
{
    static const uint8_t families[] = {ADDR_IPV4, ADDR_IPV6};

    for (size_t i = 0; i < sizeof families; i++) {
        struct addr loopback = addr_loopback(families[i], addr->port);

        if (listening_at(protocol, &loopback)) {
            *addr = loopback;
            return true;
        }
    }
    return listening_scan(protocol, ADDR_IPV4, addr) || listening_scan(protocol, ADDR_IPV6, addr);
}

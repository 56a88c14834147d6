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
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

static bool listening_query(int fd, uint8_t protocol, const struct addr *addr)
{
    struct {
        struct nlmsghdr header;
        struct inet_diag_req_v2 query;
    } request = {
        .header = {.nlmsg_len = sizeof request,
                   .nlmsg_type = SOCK_DIAG_BY_FAMILY,
                   .nlmsg_flags = NLM_F_REQUEST},
        .query = {.sdiag_family = addr->family == ADDR_IPV6 ? AF_INET6 : AF_INET,
                  .sdiag_protocol = protocol,
                  .id.idiag_cookie = {INET_DIAG_NOCOOKIE, INET_DIAG_NOCOOKIE}},
    };
    struct inet_diag_sockid *id = &request.query.id;
    struct nlmsghdr response;

    /* The local end is the source for TCP, but the destination for UDP, so set both. */
    id->idiag_sport = id->idiag_dport = htons(addr->port);
    memcpy(id->idiag_src, addr->ip, sizeof id->idiag_src);
    memcpy(id->idiag_dst, addr->ip, sizeof id->idiag_dst);
    return send(fd, &request, sizeof request, 0) == (ssize_t)sizeof request &&
           recv(fd, &response, sizeof response, 0) == (ssize_t)sizeof response &&
           response.nlmsg_type == SOCK_DIAG_BY_FAMILY;
}

bool listening_at(const struct addr *addr)
{
    int fd = socket(AF_NETLINK, SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC, NETLINK_SOCK_DIAG);

    if (fd < 0)
        return false;
    bool is_found =
        listening_query(fd, IPPROTO_TCP, addr) || listening_query(fd, IPPROTO_UDP, addr);
    close(fd);
    return is_found;
}

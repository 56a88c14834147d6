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

bool listening_is_available(void)
{
    int fd =
        listening_query(IPPROTO_TCP, &(struct addr){.family = ADDR_IPV4, .port = 1}, NLM_F_DUMP);
    struct nlmsghdr header;

    if (fd < 0)
        return false;
    bool is_available =
        recv(fd, &header, sizeof header, 0) == sizeof header && header.nlmsg_type != NLMSG_ERROR;
    close(fd);
    return is_available;
}

typedef bool socket_filter(const struct inet_diag_msg *, const void *context);

/* Replaces `*found` with the first socket on the port that passes the filter. Without a filter,
 * takes the one that would receive traffic for the address. */
static bool listening_search(uint8_t protocol, const struct addr *addr, socket_filter *filter,
                             const void *context, struct inet_diag_msg *found)
{
    int fd = listening_query(protocol, addr, filter != NULL ? NLM_F_DUMP : 0);
    struct nlmsghdr response[8192 / sizeof(struct nlmsghdr)];
    bool is_found = false;
    ssize_t len;

    if (fd < 0)
        return false;
    while (!is_found && (len = recv(fd, response, sizeof response, 0)) > 0)
        for (struct nlmsghdr *at = response;
             !is_found && NLMSG_OK(at, len) && at->nlmsg_type == SOCK_DIAG_BY_FAMILY;
             at = NLMSG_NEXT(at, len)) {
            is_found = filter == NULL || filter(NLMSG_DATA(at), context);
            if (is_found)
                memcpy(found, NLMSG_DATA(at), sizeof *found);
        }
    close(fd);
    return is_found;
}

bool listening_at(uint8_t protocol, const struct addr *addr)
{
    return listening_search(protocol, addr, NULL, NULL, &(struct inet_diag_msg){0});
}

static struct addr bound_address(const struct inet_diag_msg *it)
{
    struct addr addr = {.family = it->idiag_family == AF_INET6 ? ADDR_IPV6 : ADDR_IPV4,
                        .port = ntohs(it->id.idiag_sport)};

    memcpy(addr.ip, it->id.idiag_src, sizeof addr.ip);
    return addr;
}

static bool shares_address(const struct inet_diag_msg *it, const void *context)
{
    const struct inet_diag_msg *known = context;

    return it->idiag_inode != known->idiag_inode &&
           memcmp(it->id.idiag_src, known->id.idiag_src, sizeof it->id.idiag_src) == 0;
}

uint32_t listening_socket(const struct addr *addr, uint32_t known)
{
    struct inet_diag_msg found;

    if (!listening_search(IPPROTO_TCP, addr, NULL, NULL, &found))
        return 0;
    struct addr bound = bound_address(&found);
    if (found.idiag_inode != known &&
        listening_search(IPPROTO_TCP, &bound, shares_address, &found, &found))
        return 0;
    return found.idiag_inode;
}

struct visitor {
    socket_visitor *visit;
    void *context;
};

static bool visit_and_continue(const struct inet_diag_msg *it, const void *context)
{
    const struct visitor *visitor = context;
    struct addr bound = bound_address(it);

    visitor->visit(visitor->context, &bound);
    return false;
}

void listening_each(uint8_t protocol, uint16_t port, socket_visitor *visit, void *context)
{
    static const uint8_t families[] = {ADDR_IPV4, ADDR_IPV6};

    for (size_t i = 0; i < sizeof families; i++)
        (void)listening_search(protocol, &(struct addr){.family = families[i], .port = port},
                               visit_and_continue, &(struct visitor){visit, context},
                               &(struct inet_diag_msg){0});
}

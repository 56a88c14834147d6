// SPDX-License-Identifier: Apache-2.0
/* nearby_socket.c - sends and receives datagrams on the local network, by multicast and
 * broadcast */
#include "node/cluster/nearby_socket.h"

#include <arpa/inet.h>
#include <errno.h>
#include <ifaddrs.h>
#include <net/if.h>
#include <netinet/in.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "node/system/datagram.h"
#include "node/system/net.h"

/* Multicast groups for private use: 239.255.0.0/16 is for local networks (RFC 2365), and ff12::/16
 * for temporary groups on one link (RFC 4291). The last six bytes of the IPv6 group spell
 * "aurora". */
static const struct addr group_ipv4 = {
    .family = ADDR_IPV4, .ip = {239, 255, 47, 48}, .port = NEARBY_PORT};
static const struct addr group_ipv6 = {
    .family = ADDR_IPV6,
    .ip = {0xff, 0x12, [10] = 'a', 'u', 'r', 'o', 'r', 'a'},
    .port = NEARBY_PORT,
};
static const struct addr everybody = {
    .family = ADDR_IPV4, .ip = {255, 255, 255, 255}, .port = NEARBY_PORT};

/* --- Opening --- */

static bool set_on(int fd, int level, int option)
{
    int on = 1;

    return setsockopt(fd, level, option, &on, sizeof on) == 0;
}

/* Sets the socket's options. Keeps the default TTL of multicast datagrams, which is 1, so that they
 * do not leave the local network. */
static bool set_options(int fd, bool is_ipv6)
{
    int hops = 1;

    if (!set_on(fd, SOL_SOCKET, SO_REUSEADDR))
        return false;
    if (is_ipv6)
        return set_on(fd, IPPROTO_IPV6, IPV6_V6ONLY) &&
               set_on(fd, IPPROTO_IPV6, IPV6_RECVPKTINFO) &&
               setsockopt(fd, IPPROTO_IPV6, IPV6_UNICAST_HOPS, &hops, sizeof hops) == 0;
    return set_on(fd, SOL_SOCKET, SO_BROADCAST) && set_on(fd, IPPROTO_IP, IP_PKTINFO) &&
           setsockopt(fd, IPPROTO_IP, IP_TTL, &hops, sizeof hops) == 0;
}

/* Binds to the wildcard address, because a socket bound to a specific one receives no
 * broadcasts. */
bool nearby_socket_open(struct nearby_socket *near, const struct addr *bound)
{
    const struct addr any = {.family = bound->family, .port = NEARBY_PORT};
    struct sockaddr_storage name;
    socklen_t len = net_to_system(&any, &name);

    near->fd = socket(name.ss_family, SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (near->fd < 0)
        return false;
    if (set_options(near->fd, bound->family == ADDR_IPV6) &&
        bind(near->fd, (struct sockaddr *)&name, len) == 0)
        return true;
    int error = errno;
    nearby_socket_close(near);
    errno = error;
    return false;
}

void nearby_socket_close(struct nearby_socket *near)
{
    if (near->fd >= 0)
        close(near->fd);
    near->fd = -1;
}

/* --- Interfaces --- */

/* Joins the multicast group on this interface. If the socket is already a member, the call fails
 * harmlessly. */
static void join_group(int fd, const struct nearby_link *link)
{
    if (link->addr.family == ADDR_IPV6) {
        struct ipv6_mreq group = {.ipv6mr_interface = link->interface};

        memcpy(&group.ipv6mr_multiaddr, group_ipv6.ip, sizeof group.ipv6mr_multiaddr);
        (void)setsockopt(fd, IPPROTO_IPV6, IPV6_JOIN_GROUP, &group, sizeof group);
        return;
    }
    struct ip_mreqn group = {.imr_ifindex = (int)link->interface};

    memcpy(&group.imr_multiaddr, group_ipv4.ip, sizeof group.imr_multiaddr);
    (void)setsockopt(fd, IPPROTO_IP, IP_ADD_MEMBERSHIP, &group, sizeof group);
}

static const struct nearby_link *link_of(const struct nearby_socket *near, unsigned interface)
{
    for (size_t i = 0; i < near->link_count; i++) {
        if (near->links[i].interface == interface)
            return &near->links[i];
    }
    return NULL;
}

/* Returns true if the node listens for gossip at this address and other machines can reach it.
 * Excludes IPv6 link-local addresses: they need a scope, which gossip addresses lack. */
static bool is_on_bound(const struct ifaddrs *found, const struct addr *addr,
                        const struct addr *bound)
{
    bool is_link_local =
        addr->family == ADDR_IPV6 && addr->ip[0] == 0xfe && (addr->ip[1] & 0xc0) == 0x80;

    return (found->ifa_flags & IFF_UP) != 0 && (found->ifa_flags & IFF_LOOPBACK) == 0 &&
           addr->family == bound->family && !is_link_local && !net_is_loopback(addr) &&
           (net_is_wildcard(bound) || memcmp(addr->ip, bound->ip, sizeof addr->ip) == 0);
}

void nearby_socket_find_links(struct nearby_socket *near, const struct addr *bound)
{
    struct ifaddrs *all;

    near->link_count = 0;
    if (getifaddrs(&all) != 0)
        return;
    for (struct ifaddrs *found = all; found != NULL; found = found->ifa_next) {
        struct nearby_link link = {.interface = if_nametoindex(found->ifa_name)};

        if (found->ifa_addr == NULL || near->link_count == NEARBY_LINKS_MAX)
            continue;
        link.addr = net_from_system(found->ifa_addr);
        link.addr.port = NEARBY_PORT;
        if (!is_on_bound(found, &link.addr, bound) || link_of(near, link.interface) != NULL)
            continue;
        link.has_multicast = (found->ifa_flags & IFF_MULTICAST) != 0;
        link.has_broadcast =
            link.addr.family == ADDR_IPV4 && (found->ifa_flags & IFF_BROADCAST) != 0;
        if (link.has_multicast)
            join_group(near->fd, &link);
        near->links[near->link_count++] = link;
    }
    freeifaddrs(all);
}

/* --- Sending and receiving --- */

/* Sets the interface and the source address explicitly, because the routing table cannot choose
 * them for a multicast group. */
static void choose_link(struct datagram *datagram, const struct nearby_link *link)
{
    struct cmsghdr *control = (struct cmsghdr *)(void *)datagram->control;
    bool is_ipv6 = link->addr.family == ADDR_IPV6;
    struct in6_pktinfo ipv6 = {.ipi6_ifindex = link->interface};
    struct in_pktinfo ipv4 = {.ipi_ifindex = (int)link->interface};
    size_t size = is_ipv6 ? sizeof ipv6 : sizeof ipv4;

    memcpy(&ipv6.ipi6_addr, link->addr.ip, sizeof ipv6.ipi6_addr);
    memcpy(&ipv4.ipi_spec_dst, link->addr.ip, sizeof ipv4.ipi_spec_dst);
    control->cmsg_level = is_ipv6 ? IPPROTO_IPV6 : IPPROTO_IP;
    control->cmsg_type = is_ipv6 ? IPV6_PKTINFO : IP_PKTINFO;
    control->cmsg_len = CMSG_LEN(size);
    memcpy(CMSG_DATA(control), is_ipv6 ? (void *)&ipv6 : (void *)&ipv4, size);
    datagram->header.msg_control = datagram->control;
    datagram->header.msg_controllen = CMSG_SPACE(size);
}

static bool nearby_send(int fd, const struct addr *to, const struct nearby_link *link,
                        struct span text)
{
    struct datagram datagram = {.part = {(void *)(uintptr_t)text.data, text.len}};

    datagram.header = (struct msghdr){
        .msg_name = &datagram.name,
        .msg_namelen = net_to_system(to, &datagram.name),
        .msg_iov = &datagram.part,
        .msg_iovlen = 1,
    };
    if (link != NULL)
        choose_link(&datagram, link);
    return sendmsg(fd, &datagram.header, MSG_DONTWAIT | MSG_NOSIGNAL) >= 0;
}

bool nearby_socket_ask(const struct nearby_socket *near, const struct nearby_link *link,
                       struct span question)
{
    const struct addr *group = link->addr.family == ADDR_IPV6 ? &group_ipv6 : &group_ipv4;
    bool is_sent = link->has_multicast && nearby_send(near->fd, group, link, question);

    return (link->has_broadcast && nearby_send(near->fd, &everybody, link, question)) || is_sent;
}

static unsigned interface_of(struct msghdr *header)
{
    for (struct cmsghdr *c = CMSG_FIRSTHDR(header); c != NULL; c = CMSG_NXTHDR(header, c)) {
        if (c->cmsg_level == IPPROTO_IP && c->cmsg_type == IP_PKTINFO)
            return (unsigned)((struct in_pktinfo *)(void *)CMSG_DATA(c))->ipi_ifindex;
        if (c->cmsg_level == IPPROTO_IPV6 && c->cmsg_type == IPV6_PKTINFO)
            return ((struct in6_pktinfo *)(void *)CMSG_DATA(c))->ipi6_ifindex;
    }
    return 0;
}

ssize_t nearby_socket_receive(const struct nearby_socket *near, void *room, size_t size,
                              struct addr *from, const struct nearby_link **link)
{
    struct datagram datagram;
    ssize_t len = datagram_receive(&datagram, near->fd, room, size, from);

    *link = len >= 0 ? link_of(near, interface_of(&datagram.header)) : NULL;
    return len;
}

void nearby_socket_answer(const struct nearby_socket *near, const struct addr *to,
                          struct span answer)
{
    /* ignore errors: a node that gets no answer asks again */
    (void)nearby_send(near->fd, to, NULL, answer);
}

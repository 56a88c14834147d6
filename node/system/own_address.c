// SPDX-License-Identifier: Apache-2.0
/* own_address.c - finds the IP addresses at which other machines can reach this one */
#include "node/system/own_address.h"

#include <ifaddrs.h>
#include <linux/rtnetlink.h>
#include <net/if.h>
#include <string.h>
#include <unistd.h>

#include "node/system/net.h"

/* Such an address is only valid together with an interface, which `struct addr` cannot hold. */
static bool is_ipv6_link_local(const struct addr *addr)
{
    return addr->family == ADDR_IPV6 && addr->ip[0] == 0xfe && (addr->ip[1] & 0xc0) == 0x80;
}

/* Connecting a UDP socket sends nothing, but makes the kernel choose a route and a source. */
bool own_address_towards(const struct addr *to, struct addr *out)
{
    struct sockaddr_storage name;
    struct addr target = *to;

    if (target.port == 0)
        target.port = 1;
    socklen_t len = net_to_system(&target, &name);
    int fd = socket(name.ss_family, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    if (fd < 0)
        return false;
    bool is_chosen = connect(fd, (struct sockaddr *)&name, len) == 0;
    len = sizeof name;
    is_chosen = is_chosen && getsockname(fd, (struct sockaddr *)&name, &len) == 0;
    close(fd);
    *out = net_from_system((struct sockaddr *)&name);
    out->port = 0;
    return is_chosen && !net_is_wildcard(out) && !is_ipv6_link_local(out);
}

/* Binding alone proves nothing if ip_nonlocal_bind is set, but connecting needs a real source. */
bool own_address_has_ipv4(const struct addr *addr)
{
    struct sockaddr_storage from, to;
    struct addr ends[2] = {*addr, *addr};

    ends[0].port = 0;
    ends[1].port = 1;
    int fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    if (fd < 0)
        return false;
    bool is_own = bind(fd, (struct sockaddr *)&from, net_to_system(&ends[0], &from)) == 0 &&
                  connect(fd, (struct sockaddr *)&to, net_to_system(&ends[1], &to)) == 0;
    close(fd);
    return is_own;
}

/* Asks for the route to an address that is reserved for documentation (RFC 5737, RFC 3849), so that
 * no more specific route matches. Unlike reading the routing table, this also follows policy
 * routing. */
bool own_address_default(uint8_t family, struct addr *out)
{
    static const struct addr ipv4 = {.family = ADDR_IPV4, .ip = {203, 0, 113, 254}};
    static const struct addr ipv6 = {.family = ADDR_IPV6,
                                     .ip = {0x20, 0x01, 0x0d, 0xb8, 0xff, 0xff, [15] = 0xfe}};

    return own_address_towards(family == ADDR_IPV6 ? &ipv6 : &ipv4, out) && !net_is_loopback(out);
}

size_t own_address_list(const char *interface, uint8_t family, struct addr *out, size_t max)
{
    struct ifaddrs *all;
    size_t count = 0;

    if (getifaddrs(&all) != 0)
        return 0;
    for (const struct ifaddrs *at = all; at != NULL && count < max; at = at->ifa_next) {
        bool is_wanted = interface != NULL
                             ? strcmp(at->ifa_name, interface) == 0
                             : (at->ifa_flags & (IFF_RUNNING | IFF_LOOPBACK)) == IFF_RUNNING;

        if (!is_wanted || at->ifa_addr == NULL)
            continue;
        struct addr addr = net_from_system(at->ifa_addr);
        if (addr.family == family && !is_ipv6_link_local(&addr))
            out[count++] = addr;
    }
    freeifaddrs(all);
    return count;
}

bool own_address_beside(const struct addr *other, struct addr *out)
{
    struct ifaddrs *all;
    bool is_found = false;

    if (getifaddrs(&all) != 0)
        return false;
    for (const struct ifaddrs *at = all; at != NULL && !is_found; at = at->ifa_next) {
        if (at->ifa_addr == NULL || at->ifa_netmask == NULL)
            continue;
        struct addr mask = net_from_system(at->ifa_netmask);
        *out = net_from_system(at->ifa_addr);
        is_found = out->family == other->family && mask.family == other->family &&
                   !net_is_wildcard(&mask) && !is_ipv6_link_local(out);
        for (size_t i = 0; i < sizeof mask.ip; i++)
            is_found = is_found && ((out->ip[i] ^ other->ip[i]) & mask.ip[i]) == 0;
    }
    freeifaddrs(all);
    return is_found;
}

int own_address_watch(void)
{
    const struct sockaddr_nl groups = {.nl_family = AF_NETLINK, .nl_groups = RTMGRP_IPV4_ROUTE};
    int fd = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC | SOCK_NONBLOCK, NETLINK_ROUTE);

    if (fd < 0 || bind(fd, (const struct sockaddr *)&groups, sizeof groups) == 0)
        return fd;
    close(fd);
    return -1;
}

/* Each datagram reports one route. Only its beginning is read. */
bool own_address_has_new_route(int watch)
{
    struct {
        struct nlmsghdr header;
        struct rtmsg route;
    } report;
    bool has_new = false;

    while (watch >= 0 && recv(watch, &report, sizeof report, 0) == (ssize_t)sizeof report)
        has_new |= report.header.nlmsg_type == RTM_NEWROUTE && report.route.rtm_dst_len == 0;
    return has_new;
}

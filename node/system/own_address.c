// SPDX-License-Identifier: Apache-2.0
/* own_address.c - finds the IP addresses at which other machines can reach this one */
#include "node/system/own_address.h"

#include <ifaddrs.h>
#include <linux/rtnetlink.h>
#include <net/if.h>
#include <string.h>
#include <unistd.h>

#include "base/mem.h"
#include "base/span.h"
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

static bool interface_is_connected(const struct ifaddrs *interface)
{
    return (interface->ifa_flags & (IFF_RUNNING | IFF_LOOPBACK)) == IFF_RUNNING;
}

size_t own_address_list(const char *interface, uint8_t family, struct addr *out, size_t max)
{
    struct ifaddrs *all;
    size_t count = 0;

    if (getifaddrs(&all) != 0)
        return 0;
    for (const struct ifaddrs *at = all; at != NULL && count < max; at = at->ifa_next) {
        bool is_wanted =
            interface != NULL ? strcmp(at->ifa_name, interface) == 0 : interface_is_connected(at);

        if (!is_wanted || at->ifa_addr == NULL)
            continue;
        struct addr addr = net_from_system(at->ifa_addr);
        if (addr.family == family && !is_ipv6_link_local(&addr))
            out[count++] = addr;
    }
    freeifaddrs(all);
    return count;
}

bool own_address_interface_ipv6(const struct addr *own, struct addr *out)
{
    struct ifaddrs *all;
    bool is_found = false;

    if (getifaddrs(&all) != 0)
        return false;
    for (const struct ifaddrs *at = all; at != NULL && !is_found; at = at->ifa_next) {
        struct addr addr = at->ifa_addr != NULL ? net_from_system(at->ifa_addr) : (struct addr){0};

        is_found = interface_is_connected(at) && addr_is_same_host(&addr, own) &&
                   own_address_list(at->ifa_name, ADDR_IPV6, out, 1) == 1;
    }
    freeifaddrs(all);
    return is_found;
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

/* Returns the payload of a netlink attribute, which is empty if there is none. */
static struct span attribute_find(struct span all, unsigned type)
{
    struct rtattr head;

    for (size_t at = 0; at + sizeof head <= all.len; at += RTA_ALIGN(head.rta_len)) {
        memcpy(&head, all.data + at, sizeof head);
        if (head.rta_len < sizeof head || at + head.rta_len > all.len)
            break;
        if ((head.rta_type & (unsigned)NLA_TYPE_MASK) == type)
            return span_of(all.data + at + sizeof head, head.rta_len - sizeof head);
    }
    return span_of("", 0);
}

static bool interface_has_kind(struct span attributes, const char *kind)
{
    return span_equal(attribute_find(attribute_find(attributes, IFLA_LINKINFO), IFLA_INFO_KIND),
                      span_of(kind, strlen(kind) + 1));
}

/* Returns true if the interface has ports, and all of them lead to containers or virtual machines.
 * /sys/class/net would be simpler to read, but it may show another network namespace. */
static bool interface_is_local_bridge(uint32_t index)
{
    struct {
        struct nlmsghdr header;
        struct ifinfomsg link;
        struct rtattr filter;
        uint32_t master;
    } request = {.header = {sizeof request, RTM_GETLINK, NLM_F_REQUEST | NLM_F_DUMP, 0, 0},
                 .filter = {RTA_LENGTH(sizeof index), IFLA_MASTER},
                 .master = index};
    const size_t head_bytes = sizeof request.header + sizeof request.link;
    int fd = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC | SOCK_NONBLOCK, NETLINK_ROUTE);
    size_t ports = 0, local_ports = 0;
    struct nlmsghdr header;
    uint8_t reply[16384];

    if (fd < 0)
        return false;
    ssize_t len = send(fd, &request, sizeof request, 0);
    while (len > 0 && (len = recv(fd, reply, sizeof reply, 0)) > 0) {
        for (size_t at = 0; at + head_bytes <= (size_t)len; at += NLMSG_ALIGN(header.nlmsg_len)) {
            memcpy(&header, reply + at, sizeof header);
            if (header.nlmsg_len < head_bytes || at + header.nlmsg_len > (size_t)len)
                break;
            struct span port = span_of(reply + at + head_bytes, header.nlmsg_len - head_bytes);
            ports++;
            local_ports += interface_has_kind(port, "veth") || interface_has_kind(port, "tun");
        }
    }
    close(fd);
    return ports > 0 && local_ports == ports;
}

struct interface_addr *own_address_list_all(size_t *count)
{
    struct ifaddrs *all;
    const char *name = ""; /* an interface's addresses are adjacent, and there may be thousands */
    bool is_bridge = false;
    size_t most = 1;

    *count = 0;
    if (getifaddrs(&all) != 0)
        return NULL;
    for (const struct ifaddrs *at = all; at != NULL; at = at->ifa_next)
        most++;
    struct interface_addr *list = mem_alloc(most * sizeof *list);
    for (const struct ifaddrs *at = all; at != NULL; at = at->ifa_next) {
        if (!interface_is_connected(at) || at->ifa_addr == NULL || at->ifa_netmask == NULL)
            continue;
        struct addr addr = net_from_system(at->ifa_addr), mask = net_from_system(at->ifa_netmask);
        if (addr.family == ADDR_NONE || is_ipv6_link_local(&addr))
            continue;
        if (strcmp(name, at->ifa_name) != 0)
            is_bridge = interface_is_local_bridge(if_nametoindex(at->ifa_name));
        name = at->ifa_name;
        int bits = 0;
        for (size_t i = 0; is_bridge && i < sizeof mask.ip; i++)
            bits += __builtin_popcount(mask.ip[i]);
        list[(*count)++] = (struct interface_addr){addr, (uint8_t)bits};
    }
    freeifaddrs(all);
    return list;
}

bool own_address_is_internal(const struct addr *addr)
{
    struct ifaddrs *all;
    bool is_internal = false;

    if (getifaddrs(&all) != 0)
        return false;
    for (const struct ifaddrs *at = all; at != NULL; at = at->ifa_next) {
        struct addr own = at->ifa_addr != NULL ? net_from_system(at->ifa_addr) : (struct addr){0};

        if (addr_is_same_host(&own, addr))
            is_internal = (at->ifa_flags & IFF_RUNNING) == 0 ||
                          interface_is_local_bridge(if_nametoindex(at->ifa_name));
    }
    freeifaddrs(all);
    return is_internal;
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

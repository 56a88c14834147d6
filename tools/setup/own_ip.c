// SPDX-License-Identifier: Apache-2.0
/* own_ip.c - looks at the IP addresses of this machine */
#include "tools/setup/own_ip.h"

#include <arpa/inet.h>
#include <ifaddrs.h>
#include <netdb.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "gossip/health/placement.h"

bool own_ip_parse(const char *text, char out[INET6_ADDRSTRLEN])
{
    char bare[INET6_ADDRSTRLEN];
    struct in6_addr bytes;
    size_t len = strlen(text), skip = len > 2 && text[0] == '[' && text[len - 1] == ']';
    if (len - 2 * skip >= sizeof bare)
        return false;
    snprintf(bare, sizeof bare, "%.*s", (int)(len - 2 * skip), text + skip);
    int family = own_ip_is_v6(bare) ? AF_INET6 : AF_INET;
    return inet_pton(family, bare, &bytes) == 1 &&
           inet_ntop(family, &bytes, out, INET6_ADDRSTRLEN) != NULL;
}

bool own_ip_of_interface(const char *name, char out[INET6_ADDRSTRLEN])
{
    struct ifaddrs *all;
    bool is_found = false;
    if (getifaddrs(&all) != 0)
        return false;
    for (const struct ifaddrs *at = all; at != NULL && !is_found; at = at->ifa_next)
        is_found = strcmp(at->ifa_name, name) == 0 && at->ifa_addr != NULL &&
                   at->ifa_addr->sa_family == AF_INET &&
                   getnameinfo(at->ifa_addr, sizeof(struct sockaddr_in), out, INET6_ADDRSTRLEN,
                               NULL, 0, NI_NUMERICHOST) == 0;
    freeifaddrs(all);
    return is_found;
}

bool own_ip_is_v6(const char *ip)
{
    return strchr(ip, ':') != NULL;
}

bool own_ip_is_loopback(const char *ip)
{
    return strncmp(ip, "127.", 4) == 0 || strcmp(ip, "::1") == 0;
}

bool own_ip_is_wildcard(const char *ip)
{
    return strcmp(ip, "0.0.0.0") == 0 || strcmp(ip, "::") == 0;
}

bool own_ip_is_public(const char *ip)
{
    if (strncmp(ip, "::ffff:", 7) == 0 && strchr(ip, '.') != NULL) /* IPv4 in IPv6 form */
        ip += 7;
    struct addr addr = {.family = own_ip_is_v6(ip) ? ADDR_IPV6 : ADDR_IPV4};
    return inet_pton(addr.family == ADDR_IPV6 ? AF_INET6 : AF_INET, ip, addr.ip) == 1 &&
           addr_is_routable(&addr) && !placement_is_private(&addr);
}

/* Returns true if the entry has the address `wanted`. If that is NULL, accepts any address of the
 * family that other machines can use. A link-local one ends in %INTERFACE, and never counts. */
static bool own_ip_matches(const struct ifaddrs *at, int family, const char *wanted,
                           char ip[INET6_ADDRSTRLEN])
{
    socklen_t len = family == AF_INET ? sizeof(struct sockaddr_in) : sizeof(struct sockaddr_in6);
    if (at->ifa_addr == NULL || at->ifa_addr->sa_family != family ||
        getnameinfo(at->ifa_addr, len, ip, INET6_ADDRSTRLEN, NULL, 0, NI_NUMERICHOST) != 0)
        return false;
    return wanted != NULL ? strcmp(ip, wanted) == 0
                          : !own_ip_is_loopback(ip) && strchr(ip, '%') == NULL;
}

bool own_ip_interface_is_public(const char *name)
{
    struct ifaddrs *all;
    char ip[INET6_ADDRSTRLEN];
    bool has_address = false, has_public = false;
    if (getifaddrs(&all) != 0)
        return true;
    for (const struct ifaddrs *at = all; at != NULL; at = at->ifa_next) {
        if (strcmp(at->ifa_name, name) != 0 ||
            !(own_ip_matches(at, AF_INET, NULL, ip) || own_ip_matches(at, AF_INET6, NULL, ip)))
            continue;
        has_address = true;
        has_public = has_public || own_ip_is_public(ip);
    }
    freeifaddrs(all);
    return has_public || !has_address;
}

static bool own_ip_find(int family, const char *wanted)
{
    struct ifaddrs *all;
    char ip[INET6_ADDRSTRLEN];
    bool is_found = false;
    if (getifaddrs(&all) != 0)
        return false;
    for (const struct ifaddrs *at = all; at != NULL && !is_found; at = at->ifa_next)
        is_found = own_ip_matches(at, family, wanted, ip);
    freeifaddrs(all);
    return is_found;
}

bool own_ip_interface_v6(const char *ip, char out[INET6_ADDRSTRLEN])
{
    struct ifaddrs *all;
    bool is_found = false;
    if (getifaddrs(&all) != 0)
        return false;
    const struct ifaddrs *own = all;
    while (own != NULL && !own_ip_matches(own, own_ip_is_v6(ip) ? AF_INET6 : AF_INET, ip, out))
        own = own->ifa_next;
    for (const struct ifaddrs *at = all; own != NULL && at != NULL && !is_found; at = at->ifa_next)
        is_found =
            strcmp(at->ifa_name, own->ifa_name) == 0 && own_ip_matches(at, AF_INET6, NULL, out);
    freeifaddrs(all);
    return is_found;
}

bool own_ip_exists(const char *ip)
{
    return own_ip_find(own_ip_is_v6(ip) ? AF_INET6 : AF_INET, ip);
}

static const uint8_t *bytes_of(const struct sockaddr *address)
{
    return address->sa_family == AF_INET6
               ? ((const struct sockaddr_in6 *)address)->sin6_addr.s6_addr
               : (const uint8_t *)&((const struct sockaddr_in *)address)->sin_addr;
}

bool own_ip_is_beside(const char *ip, const char *other)
{
    int family = own_ip_is_v6(ip) ? AF_INET6 : AF_INET;
    size_t len = family == AF_INET6 ? sizeof(struct in6_addr) : sizeof(struct in_addr);
    uint8_t own[sizeof(struct in6_addr)], wanted[sizeof own];
    struct ifaddrs *all;
    bool is_beside = false;
    if (inet_pton(family, ip, own) != 1 || inet_pton(family, other, wanted) != 1 ||
        getifaddrs(&all) != 0)
        return false;
    for (const struct ifaddrs *at = all; at != NULL && !is_beside; at = at->ifa_next) {
        is_beside = at->ifa_addr != NULL && at->ifa_addr->sa_family == family &&
                    at->ifa_netmask != NULL && memcmp(bytes_of(at->ifa_addr), own, len) == 0;
        for (size_t i = 0; i < len && is_beside; i++)
            is_beside = ((own[i] ^ wanted[i]) & bytes_of(at->ifa_netmask)[i]) == 0;
    }
    freeifaddrs(all);
    return is_beside;
}

/* Connecting a UDP socket sends nothing, but makes the kernel choose a source address. The targets
 * are reserved for documentation, so that only the default route matches. */
bool own_ip_default(bool is_v6, char out[INET6_ADDRSTRLEN])
{
    const struct addrinfo hints = {.ai_flags = AI_NUMERICHOST, .ai_socktype = SOCK_DGRAM};
    struct addrinfo *target;
    struct sockaddr_storage own;
    socklen_t len = sizeof own;
    if (getaddrinfo(is_v6 ? "2001:db8:ffff::fe" : "203.0.113.254", "1", &hints, &target) != 0)
        return false;
    int fd = socket(target->ai_family, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    bool is_found = fd >= 0 && connect(fd, target->ai_addr, target->ai_addrlen) == 0 &&
                    getsockname(fd, (struct sockaddr *)&own, &len) == 0 &&
                    getnameinfo((struct sockaddr *)&own, len, out, INET6_ADDRSTRLEN, NULL, 0,
                                NI_NUMERICHOST) == 0;
    if (fd >= 0)
        close(fd);
    freeaddrinfo(target);
    return is_found && !own_ip_is_loopback(out) && !own_ip_is_wildcard(out) &&
           strchr(out, '%') == NULL;
}

const char *own_ip_bind_lines(void)
{
    if (!own_ip_find(AF_INET6, NULL))
        return "bind = 0.0.0.0\n";
    return own_ip_find(AF_INET, NULL) ? "bind = 0.0.0.0\nbind = [::]\n" : "bind = [::]\n";
}

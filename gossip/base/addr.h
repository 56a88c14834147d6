// SPDX-License-Identifier: Apache-2.0
/* addr.h - an IPv4 or IPv6 address with a port. The core uses this instead of <sys/socket.h>. */
#pragma once

#include <stdbool.h>
#include <stdint.h>
#include <string.h>

enum { ADDR_NONE = 0, ADDR_IPV4 = 4, ADDR_IPV6 = 6 };

/* Unused bytes must be zero, so that addresses can be compared with memcmp. */
struct addr {
    uint8_t family; /* ADDR_NONE, ADDR_IPV4 or ADDR_IPV6 */
    uint8_t ip[16]; /* in network byte order; IPv4 uses the first four bytes */
    uint16_t port;  /* in host byte order */
};

static inline bool addr_equal(const struct addr *a, const struct addr *b)
{
    return a->family == b->family && a->port == b->port && memcmp(a->ip, b->ip, sizeof a->ip) == 0;
}

static inline bool addr_among(const struct addr *addr, const struct addr *all, size_t count)
{
    while (count > 0 && !addr_equal(addr, &all[count - 1]))
        count--;
    return count > 0;
}

static inline bool addr_is_same_host(const struct addr *a, const struct addr *b)
{
    return a->family == b->family && memcmp(a->ip, b->ip, sizeof a->ip) == 0;
}

static inline struct addr addr_loopback(uint8_t family, uint16_t port)
{
    return family == ADDR_IPV6 ? (struct addr){family, {[15] = 1}, port}
                               : (struct addr){family, {127, 0, 0, 1}, port};
}

static inline bool addr_is_loopback(const struct addr *addr)
{
    static const uint8_t ipv6[16] = {[15] = 1};

    return addr->family == ADDR_IPV6 ? memcmp(addr->ip, ipv6, sizeof ipv6) == 0
                                     : addr->ip[0] == 127;
}

/* Returns true for a unicast address that can leave its link: not a loopback, link-local or
 * unspecified one, nor an IPv4 address in IPv6 form. */
static inline bool addr_is_routable(const struct addr *addr)
{
    const uint8_t *ip = addr->ip;

    if (addr->family == ADDR_IPV6) /* global unicast (2000::/3) or unique local (fc00::/7) */
        return (ip[0] & 0xe0) == 0x20 || (ip[0] & 0xfe) == 0xfc;
    return addr->family == ADDR_IPV4 && ip[0] != 0 && ip[0] != 127 && ip[0] < 224 &&
           !(ip[0] == 169 && ip[1] == 254);
}

/* An address of one of this machine's interfaces. */
struct interface_addr {
    struct addr addr;
    uint8_t bridge_bits; /* on a container bridge, the length of the network's prefix, or else 0 */
};

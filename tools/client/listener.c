// SPDX-License-Identifier: Apache-2.0
/* listener.c - finds out which user's process listens on a TCP port of this machine */
#include "tools/client/listener.h"

#include <arpa/inet.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* All addresses are compared as IPv6. These are ::ffff:0.0.0.0 and ::ffff:127.0.0.1. */
static const struct in6_addr any_ipv4 = {.s6_addr = {[10] = 0xff, 0xff}};
static const struct in6_addr loopback_ipv4 = {.s6_addr = {[10] = 0xff, 0xff, 127, 0, 0, 1}};

/* Parses the address, and replaces a wildcard with loopback, as connect(2) does. */
static bool address_read(const char *text, struct in6_addr *address)
{
    *address = any_ipv4;
    if (inet_pton(AF_INET, text, address->s6_addr + 12) != 1 &&
        inet_pton(AF_INET6, text, address) != 1)
        return false;
    if (IN6_ARE_ADDR_EQUAL(address, &any_ipv4))
        *address = loopback_ipv4;
    else if (IN6_IS_ADDR_UNSPECIFIED(address))
        *address = in6addr_loopback;
    return true;
}

bool listener_is_loopback(const char *text)
{
    struct in6_addr address;
    return address_read(text, &address) &&
           (IN6_IS_ADDR_LOOPBACK(&address) ||
            (IN6_IS_ADDR_V4MAPPED(&address) && address.s6_addr[12] == 127));
}

/* Parses an address of /proc/net/tcp or tcp6: one or four 32-bit words in the host's byte order. */
static struct in6_addr table_address(const char *digits)
{
    struct in6_addr address = any_ipv4;
    size_t count = strlen(digits) / 8;
    for (size_t i = 0; i < count; i++) {
        char word[9] = "";
        memcpy(word, digits + 8 * i, 8);
        address.s6_addr32[4 - count + i] = (uint32_t)strtoul(word, NULL, 16);
    }
    return address;
}

/* Returns how specifically a socket's address matches, or 0 if it does not. The kernel hands a
 * connection to the most specific socket. */
static int match_rank(const struct in6_addr *bound, const struct in6_addr *wanted)
{
    if (IN6_ARE_ADDR_EQUAL(bound, wanted))
        return 3;
    if (IN6_ARE_ADDR_EQUAL(bound, &any_ipv4))
        return IN6_IS_ADDR_V4MAPPED(wanted) ? 2 : 0;
    return IN6_IS_ADDR_UNSPECIFIED(bound) ? 1 : 0;
}

struct listener {
    int rank; /* from match_rank; 0 if none was found */
    uid_t user;
    uint64_t inode_sum;    /* of all sockets on the port */
    socket_visitor *visit; /* gets each of those sockets; may be NULL */
    void *context;
};

/* If `wanted` is NULL, any address matches. Stops at the first socket that does not listen: the
 * kernel lists listening sockets first, and a busy machine has thousands of others. */
static void table_search(const char *path, const struct in6_addr *wanted, unsigned port,
                         struct listener *best)
{
    char line[256], digits[33], port_text[5], state[3], owner[11], inode[21];
    FILE *table = fopen(path, "re");
    while (table != NULL && fgets(line, sizeof line, table) != NULL) {
        if (sscanf(line, "%*s %32[0-9A-F]:%4s %*s %2s %*s %*s %*s %10s %*s %20s", digits, port_text,
                   state, owner, inode) != 5)
            continue;
        if (strtoul(state, NULL, 16) != TCP_LISTEN)
            break;
        struct in6_addr bound = table_address(digits);
        int rank = wanted != NULL ? match_rank(&bound, wanted) : 1;
        if (strtoul(port_text, NULL, 16) != port)
            continue;
        best->inode_sum += strtoull(inode, NULL, 10);
        if (rank > best->rank) {
            best->rank = rank;
            best->user = (uid_t)strtoul(owner, NULL, 10);
        }
        struct addr addr = {.family = ADDR_IPV6, .port = (uint16_t)port};
        memcpy(addr.ip, &bound, sizeof addr.ip);
        if (best->visit != NULL)
            best->visit(best->context, &addr);
    }
    if (table != NULL)
        fclose(table);
}

bool listener_user(const char *address, unsigned port, uid_t *user)
{
    struct in6_addr wanted;
    struct listener best = {0};
    if (!address_read(address, &wanted))
        return false;
    table_search("/proc/net/tcp", &wanted, port, &best);
    if (best.rank < 3)
        table_search("/proc/net/tcp6", &wanted, port, &best);
    if (best.rank > 0)
        *user = best.user;
    return best.rank > 0;
}

static struct listener port_search(unsigned port, socket_visitor *visit, void *context)
{
    struct listener found = {.visit = visit, .context = context};
    table_search("/proc/net/tcp", NULL, port, &found);
    table_search("/proc/net/tcp6", NULL, port, &found);
    return found;
}

uint64_t listener_fingerprint(unsigned port)
{
    return port_search(port, NULL, NULL).inode_sum;
}

void listener_each(uint16_t port, socket_visitor *visit, void *context)
{
    (void)port_search(port, visit, context);
}

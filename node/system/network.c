// SPDX-License-Identifier: Apache-2.0
/* network.c - parses IP networks, and checks whether they contain an address */
#include "node/system/network.h"

#include <stdint.h>
#include <string.h>

#include "base/digits.h"
#include "base/span.h"
#include "node/system/net.h"

#define MAPPED_BITS 96 /* length of the prefix ::ffff:0:0/96, which marks IPv4-mapped addresses */

static bool is_mapped(const struct addr *addr)
{
    static const uint8_t prefix[MAPPED_BITS / 8] = {[10] = 0xff, [11] = 0xff};

    return addr->family == ADDR_IPV6 && memcmp(addr->ip, prefix, sizeof prefix) == 0;
}

void network_plain(struct addr *addr)
{
    struct addr plain = {.family = ADDR_IPV4, .port = addr->port};

    if (!is_mapped(addr))
        return;
    memcpy(plain.ip, addr->ip + MAPPED_BITS / 8, 4);
    *addr = plain;
}

bool network_parse(const char *text, struct network *network)
{
    size_t len = strcspn(text, "/");
    char host[NET_TEXT_BYTES];
    uint64_t bits;

    if (len == 0 || len >= sizeof host)
        return false;
    memcpy(host, text, len);
    host[len] = '\0';
    if (!net_parse(host, 0, &network->base) || network->base.port != 0)
        return false;
    network->bits = network->base.family == ADDR_IPV6 ? 128 : 32;
    if (text[len] == '/') {
        if (!digits_read(span_of_text(text + len + 1), network->bits, &bits))
            return false;
        network->bits = (unsigned)bits;
    }
    if (is_mapped(&network->base) && network->bits >= MAPPED_BITS) {
        network->bits -= MAPPED_BITS;
        network_plain(&network->base);
    }
    return true;
}

static bool is_in(const struct network *network, const struct addr *addr)
{
    size_t whole = network->bits / 8, rest = network->bits % 8;
    uint8_t mask = (uint8_t)(0xff00u >> rest);

    /* Fast path: the first byte is enough to rule out most networks. This matters, because each
     * request may be compared with hundreds of them. */
    if (network->base.family != addr->family || (whole > 0 && network->base.ip[0] != addr->ip[0]))
        return false;
    return memcmp(network->base.ip, addr->ip, whole) == 0 &&
           (rest == 0 || ((network->base.ip[whole] ^ addr->ip[whole]) & mask) == 0);
}

bool network_has(const struct network *list, size_t count, const struct addr *addr)
{
    for (size_t i = 0; i < count; i++)
        if (is_in(&list[i], addr))
            return true;
    return false;
}

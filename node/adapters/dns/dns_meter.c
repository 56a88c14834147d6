// SPDX-License-Identifier: Apache-2.0
/* dns_meter.c - limits how many bytes per second each client gets over UDP */
#include "node/adapters/dns/dns_meter.h"

#include <string.h>

#include "node/system/net.h"

#define IPV4_NETWORK_BYTES 3
#define IPV6_NETWORK_BYTES 6

static uint32_t *bytes_of(struct meter *meter, const struct addr *addr, uint64_t now_ms)
{
    struct addr client = net_client_of(addr);

    return meter_of(meter, client.ip, sizeof client.ip, now_ms);
}

static uint32_t *bytes_of_network(struct meter *meter, const struct addr *addr, uint64_t now_ms)
{
    uint8_t network[IPV6_NETWORK_BYTES] = {0};

    memcpy(network, addr->ip, addr->family == ADDR_IPV4 ? IPV4_NETWORK_BYTES : IPV6_NETWORK_BYTES);
    return meter_of(meter, network, sizeof network, now_ms);
}

static enum dns_share share_left(uint32_t bytes, uint32_t times)
{
    if (bytes < times * DNS_WHOLE_BYTES_PER_S)
        return DNS_WHOLE;
    return bytes < times * DNS_BYTES_PER_S ? DNS_CUT : DNS_SILENCE;
}

enum dns_share dns_meter_ask(struct meter *meter, const struct addr *addr, uint64_t now_ms)
{
    if (net_is_loopback(addr))
        return DNS_WHOLE;
    enum dns_share own = share_left(*bytes_of(meter, addr, now_ms), 1);
    enum dns_share network = share_left(*bytes_of_network(meter, addr, now_ms), DNS_NETWORK_SHARE);
    return network > own ? network : own;
}

void dns_meter_add(struct meter *meter, const struct addr *addr, size_t bytes, uint64_t now_ms)
{
    if (net_is_loopback(addr))
        return;
    *bytes_of(meter, addr, now_ms) += (uint32_t)bytes;
    *bytes_of_network(meter, addr, now_ms) += (uint32_t)bytes;
}

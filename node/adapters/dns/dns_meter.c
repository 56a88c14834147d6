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

bool dns_meter_has_room(struct meter *meter, const struct addr *addr, uint32_t limit_bytes,
                        uint64_t now_ms)
{
    return *bytes_of(meter, addr, now_ms) < limit_bytes &&
           *bytes_of_network(meter, addr, now_ms) < DNS_NETWORK_SHARE * limit_bytes;
}

void dns_meter_add(struct meter *meter, const struct addr *addr, size_t bytes, uint64_t now_ms)
{
    *bytes_of(meter, addr, now_ms) += (uint32_t)bytes;
    *bytes_of_network(meter, addr, now_ms) += (uint32_t)bytes;
}

// SPDX-License-Identifier: Apache-2.0
/* advertised.c - determines the addresses that this node advertises to other nodes and clients */
#include "node/daemon/config/advertised.h"

#include <stdio.h>

#include "node/system/net.h"

void advertised_gossip(const struct node_config *config, const struct addr *bound, size_t count,
                       struct addr *out)
{
    for (size_t i = 0; i < count; i++) {
        const struct addr *named =
            net_of_family(config->advertise, config->advertise_count, bound[i].family);

        out[i] = named != NULL ? *named : bound[i];
        if (out[i].port == 0)
            out[i].port = bound[i].port;
    }
}

bool advertised_is_open(const struct addr *addr)
{
    return net_is_wildcard(addr) || (!net_is_loopback(addr) && net_is_own(addr));
}

const struct addr *advertised_http(const struct addr *http, size_t count)
{
    for (size_t i = 0; i < count; i++)
        if (advertised_is_open(&http[i]))
            return &http[i];
    return &http[0];
}

void advertised_http_url(const struct node_config *config, const struct addr *http,
                         const struct addr *gossip, size_t gossip_count,
                         char out[NODE_URL_MAX_BYTES + 1])
{
    struct addr addr = *http;
    char text[NET_TEXT_BYTES];

    if (net_is_wildcard(&addr)) {
        const struct addr *other = net_of_family(gossip, gossip_count, addr.family);

        addr = other != NULL ? *other : gossip[0];
        addr.port = http->port;
    }
    if (config->http_url[0] != '\0')
        snprintf(out, NODE_URL_MAX_BYTES + 1, "%s", config->http_url);
    else
        snprintf(out, NODE_URL_MAX_BYTES + 1, "http%s://%s", config->tls_cert[0] != '\0' ? "s" : "",
                 net_text(&addr, text));
}

size_t advertised_stun(const struct addr *bound, size_t count, const struct addr *gossip,
                       size_t gossip_count, struct addr *out)
{
    size_t found = 0;

    for (size_t i = 0; i < count; i++) {
        const struct addr *addr = &bound[i];

        if (net_is_wildcard(addr))
            addr = net_of_family(gossip, gossip_count, addr->family);
        if (addr == NULL)
            continue;
        out[found] = *addr;
        out[found++].port = bound[i].port;
    }
    return found;
}

// SPDX-License-Identifier: Apache-2.0
/* endpoint.c - parses an address or host name with an optional port, such as a seed */
#include <stdio.h>
#include <string.h>

#include "base/digits.h"
#include "node/daemon/config/config.h"
#include "node/system/net.h"

static bool is_host_name(const char *text, size_t len)
{
    static const char allowed[] =
        "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-._";

    return len > 0 && len <= CONFIG_HOST_MAX_BYTES && text[0] != '-' &&
           strspn(text, allowed) >= len;
}

bool config_parse_endpoint(const char *text, struct config_endpoint *endpoint)
{
    struct addr addr;
    uint64_t port = CONFIG_GOSSIP_PORT;
    char host[NET_TEXT_BYTES];
    const char *colon = strchr(text, ':');
    size_t len = colon != NULL ? (size_t)(colon - text) : strlen(text);

    if (net_parse(text, CONFIG_GOSSIP_PORT, &addr)) {
        snprintf(endpoint->host, sizeof endpoint->host, "%s", net_host_text(&addr, host));
        endpoint->port = addr.port;
        return addr.port != 0;
    }
    /* Treat an invalid address such as "10.0.0.300" as a typo, not as a host name. */
    if (!is_host_name(text, len) || strspn(text, "0123456789.") >= len)
        return false;
    if (colon != NULL && (!digits_read(span_of_text(colon + 1), UINT16_MAX, &port) || port == 0))
        return false;
    memcpy(endpoint->host, text, len);
    endpoint->host[len] = '\0';
    endpoint->port = (uint16_t)port;
    return true;
}

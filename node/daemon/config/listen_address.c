// SPDX-License-Identifier: Apache-2.0
/* listen_address.c - parses the options that name an address to listen on */
#include "node/daemon/config/listen_address.h"

#include <net/if.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "base/digits.h"
#include "node/daemon/config/interfaces.h"

bool listen_address_parse(const char *value, uint16_t port, const struct addr *before,
                          struct addr *out)
{
    static const struct addr loopback = {.family = ADDR_IPV4, .ip = {127, 0, 0, 1}};
    char host[IF_NAMESIZE];
    size_t len = strspn(value, "0123456789") == strlen(value) ? 0 : strcspn(value, ":");
    uint64_t number = port;

    if (net_parse(value, port, out))
        return true;
    if (len >= sizeof host ||
        ((len == 0 || value[len] != '\0') &&
         !digits_read(span_of_text(value + len + (value[len] == ':')), UINT16_MAX, &number)))
        return false;
    snprintf(host, sizeof host, "%.*s", (int)len, value);
    if (len == 0 && before->family != ADDR_NONE)
        *out = *before;
    else if (len == 0 || strcasecmp(host, "localhost") == 0)
        *out = loopback;
    else if (!interfaces_parse(host, out))
        return false;
    out->port = (uint16_t)number;
    return true;
}

bool listen_address_add(struct addr *list, size_t *count, uint16_t port, const char *value,
                        bool is_first)
{
    struct addr addr;

    if (!listen_address_parse(value, port, &list[0], &addr))
        return false;
    if (is_first)
        *count = 0;
    if (*count == NODE_ADDRESSES_MAX ||
        (addr.family != ADDR_INTERFACE && net_of_family(list, *count, addr.family) != NULL))
        return false;
    list[(*count)++] = addr;
    return true;
}

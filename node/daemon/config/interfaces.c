// SPDX-License-Identifier: Apache-2.0
/* interfaces.c - turns the interface names in --bind, --http, --stun and --dns into addresses */
#include "node/daemon/config/interfaces.h"

#include <ctype.h>
#include <net/if.h>
#include <stdio.h>

#include "node/system/net.h"
#include "node/system/own_address.h"

bool interfaces_parse(const char *name, struct addr *out)
{
    const char *rest = name;

    *out = (struct addr){.family = ADDR_INTERFACE};
    (void)snprintf((char *)out->ip, sizeof out->ip, "%s", name);
    while (isalnum((unsigned char)*rest) || *rest == '-' || *rest == '_')
        rest++;
    rest += strspn(rest, ".0123456789"); /* a VLAN, such as eth0.100 */
    return (isalpha((unsigned char)name[0]) && *rest == '\0') || if_nametoindex(name) != 0;
}

/* Returns the interface's best address, or ADDR_NONE. A new IPv6 address is listed before it can be
 * used, while the kernel checks it for duplicates. */
static struct addr interface_address(const struct config_interface *interface)
{
    struct addr addr;

    if (interface->family != ADDR_IPV6 &&
        own_address_list(interface->name, ADDR_IPV4, &addr, 1) == 1)
        return addr;
    if (interface->family != ADDR_IPV4 &&
        own_address_list(interface->name, ADDR_IPV6, &addr, 1) == 1 && net_is_own(&addr))
        return addr;
    return (struct addr){.family = ADDR_NONE};
}

/* Returns the family that the other addresses leave for an interface, or ADDR_NONE for either. */
static uint8_t family_required(const struct node_config *config, const struct addr *list,
                               size_t count)
{
    if (list == config->http)
        return ADDR_NONE;
    if (net_of_family(list, count, ADDR_IPV4) != NULL)
        return ADDR_IPV6;
    if (net_of_family(list, count, ADDR_IPV6) != NULL)
        return ADDR_IPV4;
    return list == config->bind && count == 1 && config->advertise_count == 1
               ? config->advertise[0].family
               : ADDR_NONE;
}

static void interfaces_resolve_list(struct node_config *config, const char *option,
                                    struct addr *list, size_t *count)
{
    size_t kept_count = 0;

    for (size_t i = 0; i < *count; i++) {
        struct addr addr = list[i];

        if (addr.family == ADDR_INTERFACE) {
            struct config_interface *interface = &config->interfaces[config->interface_count++];

            interface->option = option;
            memcpy(interface->name, addr.ip, sizeof interface->name);
            interface->family = family_required(config, list, *count);
            interface->is_required = list == config->bind || (list == config->http && i == 0);
            addr = interface->addr = interface_address(interface);
            /* --check and --settings go on, and need an address in these two lists. */
            if (addr.family == ADDR_NONE && interface->is_required)
                (void)net_parse(interface->family == ADDR_IPV6 ? "[::1]" : "127.0.0.1", 0, &addr);
            addr.port = list[i].port;
        }
        if (addr.family != ADDR_NONE && !addr_among(&addr, list, kept_count))
            list[kept_count++] = addr;
    }
    *count = kept_count;
}

void interfaces_resolve(struct node_config *config)
{
    interfaces_resolve_list(config, "--bind", config->bind, &config->bind_count);
    interfaces_resolve_list(config, "--http", config->http, &config->http_count);
    interfaces_resolve_list(config, "--stun", config->stun, &config->stun_count);
    interfaces_resolve_list(config, "--dns", config->dns, &config->dns_count);
}

/* A socket works again when its address returns, so an address that is only gone changes nothing.
 * IPv4 replaces IPv6, which an interface often gets first, but not the other way round. */
bool interfaces_has_changed(const struct config_interface *interface)
{
    const struct addr *was = &interface->addr;

    if (was->family == ADDR_IPV4 && net_is_own(was))
        return false;
    struct addr now = interface_address(interface);
    if (now.family == ADDR_NONE || addr_equal(&now, was))
        return false;
    return now.family == ADDR_IPV4 || was->family == ADDR_NONE ||
           (was->family == ADDR_IPV6 && !net_is_own(was));
}

// SPDX-License-Identifier: Apache-2.0
/* placement.c - where a peer is listed and checked, and whether its check can move to other nodes
 */
#include "gossip/health/placement.h"

static bool machine_has(const struct machine *machine, const struct addr *addr)
{
    struct addr source;
    if (addr->family == ADDR_NONE || addr_is_loopback(addr))
        return addr->family != ADDR_NONE;
    if (machine->has != NULL)
        return machine->has(addr);
    return machine->source_of(machine->context, addr, &source) && addr_is_same_host(&source, addr);
}

/* Takes the first advertised address that belongs to this machine. That skips a router's address,
 * which may forward only the node's port. */
static bool take_advertised(const struct machine *machine, bool must_listen, bool is_udp,
                            struct addr *listed)
{
    for (size_t i = 0; i < machine->advertised_count; i++) {
        struct addr addr = machine->advertised[i];
        addr.port = listed->port;
        if (!addr_is_loopback(&addr) && machine_has(machine, &addr) &&
            (!must_listen || machine->listens_at(machine->context, is_udp, &addr))) {
            *listed = addr;
            return true;
        }
    }
    return false;
}

/* Keeps the address if its port is open, and otherwise takes one at which it is. */
static bool take_open_port(const struct machine *machine, bool is_udp, struct addr *addr)
{
    struct addr found = *addr;
    if (machine_has(machine, addr) && machine->listens_at(machine->context, is_udp, addr))
        return true;
    if (!machine->find_listener(machine->context, is_udp, &found) || !machine_has(machine, &found))
        return false;
    *addr = found;
    return true;
}

/* TCP comes first, because most clients use it. */
bool placement_choose_address(const struct machine *machine, struct addr *listed)
{
    for (int is_udp = 0; listed->port > 0 && is_udp <= 1; is_udp++)
        if (take_advertised(machine, true, is_udp, listed) ||
            take_open_port(machine, is_udp, listed))
            return true;
    if (listed->port == 0 || !machine_has(machine, listed))
        (void)take_advertised(machine, false, false, listed);
    return false;
}

void placement_choose_target(const struct machine *machine, const struct addr *listed,
                             struct addr *target)
{
    struct addr wanted = *listed;
    wanted.port = target->port;
    if (target->port == listed->port || machine->listens_at(machine->context, false, &wanted) ||
        (!take_open_port(machine, false, target) && !machine_has(machine, target)))
        *target = wanted;
}

/* The ranges that many networks use at once: RFC 1918, RFC 6598 and RFC 4193. */
static bool addr_is_private(const struct addr *addr)
{
    const uint8_t *ip = addr->ip;
    if (addr->family == ADDR_IPV6)
        return (ip[0] & 0xfe) == 0xfc;
    return ip[0] == 10 || (ip[0] == 172 && (ip[1] & 0xf0) == 16) ||
           (ip[0] == 192 && ip[1] == 168) || (ip[0] == 100 && (ip[1] & 0xc0) == 64);
}

/* A private address is shared if it is on the network over which the nodes reach each other. A
 * container bridge is not, and neither is the network behind a NAT. */
bool placement_is_shared(const struct machine *machine, const struct addr *addr)
{
    struct addr source;
    if (!addr_is_routable(addr))
        return false;
    /* Nodes that advertise a loopback address are all on one machine. */
    if (!addr_is_private(addr) || addr_is_loopback(&machine->advertised[0]))
        return true;
    if (!machine_has(machine, &machine->advertised[0]))
        return false;
    if (!machine->source_of(machine->context, addr, &source))
        return true; /* a local network would have a route, so let other nodes try */
    for (size_t i = 0; i < machine->advertised_count; i++)
        if (addr_is_same_host(&source, &machine->advertised[i]))
            return true;
    return false;
}

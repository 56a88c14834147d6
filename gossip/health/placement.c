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

struct socket_choice {
    const struct machine *machine;
    struct addr best; /* or ADDR_NONE */
};

/* Many networks have IPv6 without a default route. Other nodes can then reach an address on the
 * interface over which they reach this node. */
static bool wildcard_address(const struct machine *machine, uint8_t family, struct addr *addr)
{
    if (machine->default_address(family, addr) && addr_is_routable(addr))
        return true;
    if (family != ADDR_IPV6 || machine->interface_ipv6 == NULL)
        return false;
    for (size_t i = 0; i < machine->advertised_count; i++)
        if (!addr_is_loopback(&machine->advertised[i]) &&
            machine->interface_ipv6(&machine->advertised[i], addr) && machine_has(machine, addr))
            return true;
    return false;
}

/* Returns an address at which clients reach a socket. Java binds IPv4 addresses in IPv6 form. */
static struct addr socket_address(const struct machine *machine, struct addr bound)
{
    static const uint8_t mapped[12] = {[10] = 0xff, 0xff};
    const uint8_t *ip = bound.ip;
    if (bound.family == ADDR_IPV6 && memcmp(ip, mapped, sizeof mapped) == 0)
        bound = (struct addr){ADDR_IPV4, {ip[12], ip[13], ip[14], ip[15]}, bound.port};
    struct addr addr = {.family = bound.family};
    if (!addr_is_same_host(&bound, &addr))
        return bound;
    if (!wildcard_address(machine, bound.family, &addr))
        addr = addr_loopback(bound.family, 0);
    addr.port = bound.port;
    return addr;
}

/* Loopback ranks above a container bridge, because other nodes know not to offer it. */
static int address_rank(const struct machine *machine, const struct addr *addr)
{
    if (addr_is_loopback(addr))
        return 1;
    bool is_internal = machine->is_internal != NULL && machine->is_internal(addr);
    return addr_is_routable(addr) && !is_internal ? 2 : 0;
}

static void socket_consider(void *context, const struct addr *bound)
{
    struct socket_choice *choice = context;
    const struct machine *machine = choice->machine;
    struct addr addr = socket_address(machine, *bound);
    if (!addr_equal(&addr, &choice->best) && machine_has(machine, &addr) &&
        (choice->best.family == ADDR_NONE ||
         address_rank(machine, &addr) > address_rank(machine, &choice->best)))
        choice->best = addr;
}

/* Takes the best address at which the port is open. Keeps the present one if its port is open,
 * unless `must_be_reachable` is set and it is a loopback address. */
static bool take_open_port(const struct machine *machine, bool is_udp, bool must_be_reachable,
                           struct addr *addr)
{
    struct socket_choice choice = {.machine = machine};
    if (machine_has(machine, addr) && machine->listens_at(machine->context, is_udp, addr))
        choice.best = *addr;
    if (choice.best.family == ADDR_NONE || (must_be_reachable && addr_is_loopback(addr)))
        machine->each_socket(machine->context, is_udp, addr->port, socket_consider, &choice);
    if (choice.best.family != ADDR_NONE)
        *addr = choice.best;
    return choice.best.family != ADDR_NONE;
}

/* A service is listed at the best address at which its port is open: an advertised one, then one
 * that other machines can reach, then loopback. TCP comes first, because most clients use it. */
bool placement_choose_address(const struct machine *machine, struct addr *listed)
{
    for (int is_udp = 0; listed->port > 0 && is_udp <= 1; is_udp++)
        if (take_advertised(machine, true, is_udp, listed) ||
            take_open_port(machine, is_udp, true, listed))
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
        (!take_open_port(machine, false, false, target) && !machine_has(machine, target)))
        *target = wanted;
}

bool placement_is_private(const struct addr *addr)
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
    if (!placement_is_private(addr) || addr_is_loopback(&machine->advertised[0]))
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

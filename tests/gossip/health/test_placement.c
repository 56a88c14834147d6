// SPDX-License-Identifier: Apache-2.0
/* test_placement.c - the choice among a port's sockets, for every combination and order of them */
#include <criterion/criterion.h>

#include "gossip/gossip.h"

#define PORT 5432
#define V4(...)                        \
    {                                  \
        ADDR_IPV4, {__VA_ARGS__}, PORT \
    }
#define V6(...)                        \
    {                                  \
        ADDR_IPV6, {__VA_ARGS__}, PORT \
    }

static const struct addr advertised = V4(10, 0, 0, 1), bridge = V4(172, 17, 0, 1);
static const struct addr default_ipv6 = V6(0xfd, [15] = 1);

/* What each socket is bound to, where clients reach it, and how much use that address is. */
static const struct {
    struct addr bound, reached;
    enum { NOBODY, CONTAINERS, THIS_MACHINE, OTHER_MACHINES, ALL_MEMBERS } use;
} sockets[] = {
    {V4(0), V4(10, 0, 0, 1), ALL_MEMBERS},
    {V4(10, 0, 0, 1), V4(10, 0, 0, 1), ALL_MEMBERS},
    {V4(10, 0, 1, 1), V4(10, 0, 1, 1), OTHER_MACHINES},
    {V6([10] = 0xff, 0xff, 10, 0, 2, 1), V4(10, 0, 2, 1), OTHER_MACHINES},
    {V6(0), V6(0xfd, [15] = 1), OTHER_MACHINES},
    {V4(127, 0, 0, 1), V4(127, 0, 0, 1), THIS_MACHINE},
    {V4(127, 0, 1, 1), V4(127, 0, 1, 1), THIS_MACHINE},
    {V6([15] = 1), V6([15] = 1), THIS_MACHINE},
    {V4(172, 17, 0, 1), V4(172, 17, 0, 1), CONTAINERS},
    {V4(192, 0, 2, 1), V4(192, 0, 2, 1), NOBODY}, /* the machine has lost this address */
};
#define SOCKET_COUNT (sizeof sockets / sizeof *sockets)

struct port {
    unsigned open; /* a bit for each of `sockets` */
    size_t first;  /* which of them the kernel lists first */
};

/* Returns the use of the best open socket at this address, or at any if it is NULL. */
static int port_use(const struct port *port, const struct addr *addr)
{
    int best = NOBODY;
    for (size_t i = 0; i < SOCKET_COUNT; i++)
        if ((port->open >> i & 1) && (addr == NULL || addr_equal(addr, &sockets[i].reached)) &&
            (int)sockets[i].use > best)
            best = (int)sockets[i].use;
    return best;
}

static bool listens_at(void *context, bool is_udp, const struct addr *addr)
{
    return !is_udp && port_use(context, addr) != NOBODY;
}

static void each_socket(void *context, bool is_udp, uint16_t number, socket_visitor *visit,
                        void *visit_context)
{
    const struct port *port = context;
    cr_assert_eq(number, PORT);
    for (size_t k = 0; k < SOCKET_COUNT && !is_udp; k++) {
        size_t i = (port->first + k) % SOCKET_COUNT;
        if (port->open >> i & 1)
            visit(visit_context, &sockets[i].bound);
    }
}

static bool default_address(uint8_t family, struct addr *addr)
{
    *addr = family == ADDR_IPV6 ? default_ipv6 : advertised;
    addr->port = 0;
    return true;
}

static bool is_internal(const struct addr *addr)
{
    return addr_is_same_host(addr, &bridge);
}

static bool has(const struct addr *addr)
{
    return port_use(&(struct port){.open = ~0u}, addr) != NOBODY;
}

static void assert_best_is_chosen(struct port port, struct addr listed)
{
    const struct machine machine = {.advertised = &advertised,
                                    .advertised_count = 1,
                                    .context = &port,
                                    .listens_at = listens_at,
                                    .each_socket = each_socket,
                                    .default_address = default_address,
                                    .is_internal = is_internal,
                                    .has = has};
    bool is_open = placement_choose_address(&machine, &listed);
    struct addr again = listed;

    port.first++;
    (void)placement_choose_address(&machine, &again);
    if (is_open != (port_use(&port, NULL) != NOBODY) ||
        port_use(&port, &listed) != port_use(&port, NULL) || !addr_equal(&again, &listed))
        cr_assert_fail("sockets %#x, beginning with number %zu", port.open, port.first - 1);
}

Test(placement, service_is_listed_at_the_best_of_its_addresses_and_stays_there)
{
    for (unsigned open = 0; open < 1u << SOCKET_COUNT; open++)
        for (size_t first = 0; first < SOCKET_COUNT; first++) {
            assert_best_is_chosen((struct port){open, first}, (struct addr){.port = PORT});
            assert_best_is_chosen((struct port){open, first}, addr_loopback(ADDR_IPV4, PORT));
        }
}

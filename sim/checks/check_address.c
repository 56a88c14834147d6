// SPDX-License-Identifier: Apache-2.0
/* check_address.c - invariant I13: a node sends no more bytes to an unverified address than it has
 * received from it
 *
 * An address counts as verified once its owner has sent something after the node first wrote to it.
 * Packets that a Byzantine node forged in the owner's name do not count. It is also verified by an
 * ACK that echoes the random number of a PING sent there, wherever the ACK comes from: the owner
 * may have forwarded the PING (compare RFC 9000, section 8.2.3).
 *
 * The check ignores the addresses of the world's own nodes, those advertised in an ALIVE, and those
 * that another node has verified, since nodes may pass on verified addresses. */
#include "sim/checks/checks_impl.h"

#include "sim/base/memory.h"

#include <inttypes.h>

static uint64_t number_of(const struct addr *addr)
{
    uint64_t number = addr->port;

    for (size_t i = 0; i < sizeof(addr->ip); i++)
        number = number * 257 + addr->ip[i];
    return number << 8 | (uint64_t)addr->family;
}

/* Returns true if this is a node's original address, which it advertises in its ALIVE message. */
static bool is_of_node(const struct world *world, const struct addr *addr)
{
    return address_owner(addr) < world->options.nodes;
}

void check_address_told(struct world *world, const struct addr *addr)
{
    map_put(&world->checks->named, number_of(addr), 0, 0);
}

void check_address_named(struct world *world, const struct alive *alive)
{
    for (size_t i = 0; i < alive->address_count; i++)
        check_address_told(world, &alive->addresses[i]);
}

/* Returns the byte counter for an address in the node's current epoch. A restarted node must verify
 * addresses again. */
static uint64_t *sum_of(struct map *sums, const struct world *world, size_t node,
                        const struct addr *addr)
{
    return map_put(sums, number_of(addr), node, world->nodes[node].lives);
}

static bool is_named(const struct checks *checks, const struct addr *addr)
{
    return map_find(&checks->named, number_of(addr), 0, 0) != NULL;
}

static void prove(struct world *world, size_t node, uint64_t addr_number)
{
    map_put(&world->checks->proved, addr_number, node, world->nodes[node].lives);
    map_put(&world->checks->proved_to_some, addr_number, 0, 0);
}

bool check_address_is_unverified(const struct world *world, const struct addr *addr)
{
    return !is_of_node(world, addr) && !is_named(world->checks, addr) &&
           map_find(&world->checks->proved_to_some, number_of(addr), 0, 0) == NULL;
}

void check_address_ping(struct world *world, size_t node, const struct addr *to, uint64_t receiver,
                        uint64_t random)
{
    *map_put(&world->checks->challenges, random, node, receiver) = number_of(to);
    world->checks->nodes[node].has_challenges = true;
}

bool check_address_awaits_ack(const struct world *world, size_t node)
{
    return world->checks->nodes[node].has_challenges;
}

void check_address_ack(struct world *world, size_t node, uint64_t sender, uint64_t random)
{
    const uint64_t *addr_number = map_find(&world->checks->challenges, random, node, sender);

    if (addr_number != NULL)
        prove(world, node, *addr_number);
}

/* Postpones the check of a packet to an unverified address until the end of the second. The node
 * may have the address from an ALIVE message, which the checker sees only when the node reports the
 * member. */
static void suspect(struct world *world, size_t node, const struct addr *to, uint64_t sent,
                    uint64_t came)
{
    struct checks *checks = world->checks;

    checks->suspects = memory_grow(checks->suspects, &checks->suspect_capacity,
                                   checks->suspect_count, sizeof(*checks->suspects));
    checks->suspects[checks->suspect_count++] = (struct suspect){node, *to, sent, came};
}

/* Returns true if the owner of this address has sent something since the node first wrote to it.
 * The answer may come from elsewhere, because a NAT can change the address in between. */
static bool has_answered(struct world *world, size_t node, const struct addr *to)
{
    struct checks *checks = world->checks;
    uint64_t lives = world->nodes[node].lives;
    uint32_t owner = address_find(&world->addresses, to, world->now_us);
    uint64_t *asked_us = map_put(&checks->asked_at, number_of(to), node, lives);
    uint64_t *asked = map_put(&checks->asked_of, number_of(to), node, lives);

    if (*asked_us == 0)
        *asked_us = world->now_us;
    if (owner != ADDRESS_NOBODY)
        *asked = owner + 1;
    if (*asked == 0)
        return false;
    const uint64_t *heard_us = checks->nodes[node].heard_us;
    return heard_us != NULL && heard_us[*asked - 1] > *asked_us;
}

void check_address_out(struct world *world, size_t node, const struct addr *to, size_t len)
{
    struct checks *checks = world->checks;

    if (is_of_node(world, to) || is_named(checks, to))
        return;
    uint64_t lives = world->nodes[node].lives;
    if (has_answered(world, node, to))
        prove(world, node, number_of(to));
    const uint64_t *proved = map_find(&checks->proved, number_of(to), node, lives);
    uint64_t *sent = sum_of(&checks->sent_to, world, node, to);
    *sent += len;
    uint64_t came = *sum_of(&checks->came_from, world, node, to);
    check_asked(world, I13);
    if (proved == NULL && *sent > came &&
        map_find(&checks->proved_to_some, number_of(to), 0, 0) == NULL)
        suspect(world, node, to, *sent, came);
}

void check_address_second(struct world *world)
{
    struct checks *checks = world->checks;

    for (size_t i = 0; i < checks->suspect_count; i++) {
        const struct suspect *it = &checks->suspects[i];
        const uint8_t *ip = it->to.ip;

        if (!is_named(checks, &it->to))
            check_failed(
                world, it->node, I13,
                "sent %" PRIu64
                " bytes to the unverified address %u.%u.%u.%u:%u, but received only %" PRIu64
                " from it",
                it->sent, ip[0], ip[1], ip[2], ip[3], it->to.port, it->came);
    }
    checks->suspect_count = 0;
}

static uint64_t *heard_from(const struct world *world, size_t node, size_t sender)
{
    struct node_checks *checks = &world->checks->nodes[node];

    if (checks->heard_us == NULL)
        checks->heard_us = memory_new(world->options.nodes, sizeof(*checks->heard_us));
    return &checks->heard_us[sender];
}

void check_address_in(struct world *world, size_t node, const struct addr *from, size_t sender,
                      size_t len)
{
    struct checks *checks = world->checks;

    if (sender != SIZE_MAX && world->addresses.all != NULL)
        *heard_from(world, node, sender) = world->now_us;
    if (is_of_node(world, from))
        return;
    *sum_of(&checks->came_from, world, node, from) += len;
    if (sender != SIZE_MAX &&
        map_find(&checks->sent_to, number_of(from), node, world->nodes[node].lives) != NULL)
        prove(world, node, number_of(from));
}

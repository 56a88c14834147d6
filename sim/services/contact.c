// SPDX-License-Identifier: Apache-2.0
/* contact.c - which nodes have been able to talk to each other, and to check a service
 *
 * world_had_fault is too coarse for this: isolating one node counts as a fault of all, and so would
 * excuse the nodes that must take over. Wrong clocks and failing disks are no excuse here either.
 */
#include "sim/checks/checks_impl.h"
#include "sim/services/services_impl.h"

static bool node_is_impaired(const struct services *services, size_t index)
{
    const struct world *world = services->world;
    const struct node *node = &world->nodes[index];
    const struct node_loss *loss = world->network.node_loss;

    return !world_is_present(world, index) || node->service_us > 0 || !node->seen.is_synced ||
           (loss != NULL && loss[index].egress + loss[index].ingress > 0) ||
           address_find(&world->addresses, &node->advertised, world->now_us) != index;
}

/* Returns how many other nodes this one cannot exchange packets with. */
static size_t cuts_record(struct services *services, size_t node)
{
    const struct network *network = &services->world->network;
    size_t count = 0;

    for (size_t i = 0; i < services->nodes && network_is_bad_at(network, node); i++) {
        if (i == node || (!network_is_cut(network, node, i) && !network_is_cut(network, i, node)))
            continue;
        services->cut_us[node * services->nodes + i] = services->world->now_us;
        services->cut_us[i * services->nodes + node] = services->world->now_us;
        count++;
    }
    return count;
}

void contact_step(struct services *services)
{
    const struct world *world = services->world;
    bool is_mild = calm_is_mild(world, UINT64_MAX);

    for (size_t i = 0; i < services->nodes; i++) {
        struct service_host *host = &services->hosts[i];

        host->is_isolated = services->nodes > 1 && cuts_record(services, i) == services->nodes - 1;
        if (!is_mild || node_is_impaired(services, i))
            host->impaired_us = world->now_us;
        if (host->has_no_route || (host->is_isolated && !services->ignores_partitions))
            host->unrouted_us = world->now_us;
        if (world_is_present(world, i) && !host->is_isolated)
            host->audible_us = world->now_us;
    }
}

static bool is_long_ago(const struct services *services, uint64_t at_us)
{
    return at_us + BOUND_STEADY_US <= services->world->now_us;
}

/* Nodes take a while to find each other after a long partition, which invariant I6 limits. */
static bool is_steady_towards(const struct services *services, size_t node, size_t other)
{
    const struct node *nodes = services->world->nodes;
    const struct seen_member *member = observe_member(&nodes[node].seen, nodes[other].number);

    return is_long_ago(services, services->hosts[node].impaired_us) &&
           (node == other ||
            (member->state == MEMBER_ALIVE && member->epoch == nodes[other].epoch &&
             is_long_ago(services, member->since_us)));
}

bool contact_is_steady(const struct services *services, size_t node, size_t other)
{
    return is_long_ago(services, services->cut_us[node * services->nodes + other]) &&
           is_steady_towards(services, node, other) && is_steady_towards(services, other, node);
}

bool contact_can_check(const struct service *service, size_t node)
{
    const struct services *services = service->services;
    size_t host = service->options.node;
    bool has_route = is_long_ago(services, services->hosts[node].unrouted_us);

    if (service->options.binding == BIND_REMOTE)
        return has_route;
    return node == host ||
           (service->options.binding == BIND_ANY && has_route && !service->options.rejects_trials &&
            (services->ignores_partitions ||
             is_long_ago(services, services->cut_us[node * services->nodes + host])));
}

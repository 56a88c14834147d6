// SPDX-License-Identifier: Apache-2.0
/* cluster_fault.c - faults that a scenario can cause and end */
#include "sim/cluster/cluster.h"

#include "sim/base/memory.h"
#include "sim/checks/checks.h"
#include "sim/checks/model.h"
#include "sim/cluster/cluster_impl.h"
#include "sim/cluster/flap.h"
#include "sim/world/narrate.h"

#include <assert.h>

static void trace_fault(struct cluster *cluster, size_t node, uint64_t what, uint64_t value)
{
    struct world *world = cluster->world;

    trace_add(&world->trace, TRACE_FAULT, world->now_us, node, what, value, 0);
}

void cluster_cut(struct cluster *cluster, struct node_set a, struct node_set b)
{
    network_cut(&cluster->world->network, &a, &b);
    network_cut(&cluster->world->network, &b, &a);
    world_note_cut_faults(cluster->world);
    narrate_cut(cluster->world, false, &a, &b);
}

void cluster_cut_one_way(struct cluster *cluster, struct node_set from, struct node_set to)
{
    network_cut(&cluster->world->network, &from, &to);
    world_note_cut_faults(cluster->world);
    narrate_cut(cluster->world, true, &from, &to);
}

void cluster_isolate(struct cluster *cluster, size_t node)
{
    cluster_cut(cluster, NODES(node), NODES_RANGE(0, cluster_nodes(cluster)));
}

void cluster_leave_hubs(struct cluster *cluster, struct node_set hubs)
{
    struct node_set spokes = {{0}};

    for (size_t i = 0; i < cluster_nodes(cluster); i++)
        if (!node_set_has(&hubs, i))
            node_set_add(&spokes, i);
    cluster_cut(cluster, spokes, spokes);
}

void cluster_uncut(struct cluster *cluster)
{
    world_note_cut_faults(cluster->world);
    links_clear(&cluster->world->network.cut);
    trace_fault(cluster, SIZE_MAX, 'c', 0);
}

void cluster_heal(struct cluster *cluster)
{
    flaps_end(cluster->world);
    network_heal(&cluster->world->network);
    trace_fault(cluster, SIZE_MAX, 'h', 0);
}

/* Writes the network's faults to the trace text. The trace hash only records that the faults
 * changed, because it covers their effects anyway. */
static void trace_faults(struct world *world)
{
    const struct network_faults *faults = &world->network.faults;

    trace_take(&world->trace, TRACE_FAULT, world->now_us, SIZE_MAX, 'f', 0, 0);
    if (world->trace.file != NULL)
        trace_say(&world->trace, world->now_us, SIZE_MAX,
                  "fault network conditions changed: loss=%g latency_us=%u "
                  "jitter_us=%u duplicate=%g reorder=%g flip=%g",
                  faults->loss, faults->latency_us, faults->jitter_us, faults->duplicate,
                  faults->reorder, faults->flip);
}

void cluster_set_faults(struct cluster *cluster, const struct network_faults *faults)
{
    struct network_faults none = {
        .latency_us = cluster->world->network.faults.latency_us,
        .latency_sigma = cluster->world->network.faults.latency_sigma,
        .regions = cluster->world->network.faults.regions,
        .far_us = cluster->world->network.faults.far_us,
        .hides_refusals = cluster->world->network.faults.hides_refusals,
    };
    bool was_bad = network_is_bad(&cluster->world->network);

    cluster->world->network.faults = faults != NULL ? *faults : none;
    if (was_bad || network_is_bad(&cluster->world->network))
        world_note_fault(cluster->world, SIZE_MAX);
    trace_faults(cluster->world);
}

struct network_faults cluster_faults(const struct cluster *cluster)
{
    return cluster->world->network.faults;
}

void cluster_set_clock(struct cluster *cluster, size_t node, int64_t skew_ms)
{
    model_request_on_clock(cluster->world, node);
    cluster->world->nodes[node].skew_ms = skew_ms;
    model_request_on_clock(cluster->world, node);
    if (skew_ms != 0)
        checks_on_clock(cluster->world, node);
    world_fault(cluster->world, node, 'w', (uint64_t)skew_ms);
}

void cluster_set_node_loss(struct cluster *cluster, size_t node, double egress, double ingress)
{
    network_set_node_loss(&cluster->world->network, node, (struct node_loss){egress, ingress});
    world_fault(cluster->world, node, 'l',
                (uint64_t)(egress * 1000) << 32 | (uint64_t)(ingress * 1000));
}

/* --- Addresses --- */

void cluster_rebind_late(struct cluster *cluster, size_t index, uint64_t old_ms)
{
    struct world *world = cluster->world;
    struct node *node = &world->nodes[index];

    node->source = address_rebind(&world->addresses, node->source, (uint32_t)index,
                                  world->now_us + old_ms * 1000);
    world_fault(world, index, 'n', node->source);
}

void cluster_rebind(struct cluster *cluster, size_t node)
{
    cluster_rebind_late(cluster, node, 0);
}

void cluster_add_nat(struct cluster *cluster, size_t index)
{
    struct node *node = &cluster->world->nodes[index];

    if (node->spoken_us == NULL)
        node->spoken_us = memory_new(cluster_nodes(cluster), sizeof(*node->spoken_us));
    cluster_rebind(cluster, index);
}

/* Returns the source address of the node's packets, which an operator would pass to `aurora join`
 * on another node. */
static struct addr told_address(struct cluster *cluster, size_t node)
{
    struct world *world = cluster->world;
    struct addr addr = address_at(&world->addresses, world->nodes[node].source);

    check_address_told(world, &addr);
    return addr;
}

void cluster_join(struct cluster *cluster, size_t node, size_t other)
{
    struct addr addr = told_address(cluster, other);

    gossip_join(cluster_core(cluster, node), cluster_time(cluster, node), &addr, 1);
    cluster_drain(cluster, node);
}

void cluster_set_seed(struct cluster *cluster, size_t node, size_t other)
{
    struct addr addr = told_address(cluster, other);

    gossip_set_seeds(cluster_core(cluster, node), &addr, 1);
    cluster_drain(cluster, node);
}

void cluster_swap_addresses(struct cluster *cluster, size_t a, size_t b)
{
    struct world *world = cluster->world;
    struct node *one = &world->nodes[a], *other = &world->nodes[b];
    struct addr addr = one->addr;
    uint32_t source = one->source;

    address_swap(&world->addresses, one->source, other->source);
    one->source = other->source;
    one->addr = other->addr;
    other->source = source;
    other->addr = addr;
    world_fault(world, a, 'a', b);
    world_note_fault(world, b);
}

/* --- Healing --- */

static void heal_node(struct cluster *cluster, struct node *node)
{
    struct world *world = cluster->world;
    size_t index = node->index;
    uint32_t own = address_restore(&world->addresses, &node->addr, (uint32_t)index);

    if (node->source != own) {
        world_note_fault(world, index);
        node->source = own;
    }
    free(node->spoken_us);
    node->spoken_us = NULL;
    if (node->service_us > 0)
        cluster_slow(cluster, index, 0);
    if (node->clock.drift_ppm != 0)
        cluster_set_drift(cluster, index, 0);
    if (node->drive.faults.is_full || node->drive.faults.delay_ms > 0)
        cluster_set_disk(cluster, index, (struct disk_faults){0});
    if (node->skew_ms != 0)
        cluster_set_clock(cluster, index, 0);
    cluster_resume(cluster, index);
    cluster_unblock(cluster, index);
}

void cluster_heal_all(struct cluster *cluster)
{
    struct world *world = cluster->world;

    trace_fault(cluster, SIZE_MAX, 'H', 0);
    /* End partitions first: heal_node releases the packets that blocked nodes have queued, and a
     * partition would drop them. */
    cluster_heal(cluster);
    cluster_set_faults(cluster, NULL);
    for (size_t i = 0; i < world->options.nodes; i++) {
        if (world->network.node_loss != NULL)
            cluster_set_node_loss(cluster, i, 0, 0);
        heal_node(cluster, &world->nodes[i]);
    }
    checks_on_heal(world);
}

// SPDX-License-Identifier: Apache-2.0
/* cluster_machine.c - faults of a node's machine: it is paused, blocked or slow, its disk fails, or
 * its clocks are wrong */
#include "sim/cluster/cluster_impl.h"

#include "sim/checks/model.h"
#include "sim/host/drive.h"
#include "sim/host/host.h"
#include "sim/host/work.h"

#include <assert.h>

void cluster_pause(struct cluster *cluster, size_t index)
{
    struct world *world = cluster->world;
    struct node *node = &world->nodes[index];

    assert(node->core != NULL);
    world_fault(world, index, 'p', 0);
    node->is_paused = true;
    host_drop_work(world, node);
    if (node->deadline.place)
        heap_remove(&world->heap, &node->deadline);
}

/* Delivers the packets that waited in the node's socket, in order. */
static void release_inbound(struct world *world, struct node *node)
{
    struct packet *packet;

    while ((packet = packet_queue_pop(&node->inbound)) != NULL)
        heap_insert(&world->heap, &packet->entry, world->now_us);
}

void cluster_resume(struct cluster *cluster, size_t index)
{
    struct world *world = cluster->world;
    struct node *node = &world->nodes[index];

    if (node->core == NULL || !node->is_paused)
        return;
    world_fault(world, index, 'r', 0);
    node->is_paused = false;
    if (node->resume.place)
        heap_remove(&world->heap, &node->resume);
    /* Choose at random, because a real event loop may handle either its timers or its socket
     * first. */
    bool are_timers_first = random_chance(&world->random, 0.5);
    if (are_timers_first)
        host_drain(world, index);
    if (!node->is_blocked)
        release_inbound(world, node);
    if (!are_timers_first && node->core != NULL)
        host_drain(world, index);
}

void cluster_stall(struct cluster *cluster, size_t index, uint64_t ms)
{
    struct world *world = cluster->world;
    struct node *node = &world->nodes[index];

    cluster_pause(cluster, index);
    if (node->resume.place)
        heap_remove(&world->heap, &node->resume);
    node->resume.kind = HEAP_RESUME;
    heap_insert(&world->heap, &node->resume, world->now_us + ms * 1000);
}

void cluster_block(struct cluster *cluster, size_t index)
{
    struct world *world = cluster->world;

    assert(world->nodes[index].core != NULL);
    world_fault(world, index, 'b', 0);
    world->nodes[index].is_blocked = true;
}

void cluster_unblock(struct cluster *cluster, size_t index)
{
    struct world *world = cluster->world;
    struct node *node = &world->nodes[index];
    struct packet *packet;

    if (node->core == NULL || !node->is_blocked)
        return;
    world_fault(world, index, 'u', 0);
    node->is_blocked = false;
    while ((packet = packet_queue_pop(&node->outbound)) != NULL)
        host_send(world, packet);
    if (!node->is_paused)
        release_inbound(world, node);
}

/* Handles everything that waited for the slow CPU. */
static void catch_up(struct world *world, struct node *node)
{
    host_drop_work(world, node);
    if (!node->is_paused && !node->is_blocked)
        release_inbound(world, node);
    host_drain(world, node->index);
}

void cluster_slow(struct cluster *cluster, size_t index, uint32_t service_us)
{
    struct world *world = cluster->world;
    struct node *node = &world->nodes[index];

    world_fault(world, index, 's', service_us);
    node->service_us = service_us;
    if (service_us == 0 && node->core != NULL)
        catch_up(world, node);
}

/* Resets the node's CPU time counter when the limit takes effect, so that earlier work is not
 * charged. */
void cluster_set_processor(struct cluster *cluster, size_t index, double processor)
{
    struct world *world = cluster->world;
    struct node *node = &world->nodes[index];
    bool was_limited = node->processor > 0;

    trace_add(&world->trace, TRACE_FAULT, world->now_us, index, 'm', (uint64_t)(processor * 1000),
              0);
    node->processor = processor;
    if (node->core == NULL)
        return;
    if (!was_limited && processor > 0)
        work_take_us(node);
    if (was_limited && processor <= 0) {
        node->busy_us = 0;
        catch_up(world, node);
    }
}

void cluster_set_disk(struct cluster *cluster, size_t index, struct disk_faults faults)
{
    struct world *world = cluster->world;

    trace_add(&world->trace, TRACE_FAULT, world->now_us, index, faults.is_full ? 'F' : 'D',
              faults.delay_ms, 0);
    drive_set_faults(world, &world->nodes[index], faults);
}

void cluster_power_cut(struct cluster *cluster, size_t index)
{
    struct world *world = cluster->world;

    trace_add(&world->trace, TRACE_FAULT, world->now_us, index, 'P', 0, 0);
    model_power_cut(world);
    disk_save_members(&world->nodes[index].disk, world->nodes[index].core);
    host_end(world, index, false);
}

void cluster_set_drift(struct cluster *cluster, size_t index, int32_t ppm)
{
    struct world *world = cluster->world;
    struct node *node = &world->nodes[index];

    world_fault(world, index, 'd', (uint64_t)(int64_t)ppm);
    clock_set_drift(&node->clock, world->now_us, ppm);
    if (node->core != NULL)
        host_drain(world, index);
}

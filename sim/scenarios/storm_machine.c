// SPDX-License-Identifier: Apache-2.0
/* storm_machine.c - faults that endanger saved data: replaced nodes, outages and failing disks */
#include "sim/scenarios/storm_impl.h"

enum { DISK_DELAY_MAX_MS = 2 * DISK_TIMEOUT_MS };

/* Runs `aurora forget` on all nodes, for this member and for those that were replaced before. A
 * node refuses that while it considers the member alive. */
static void forget_everywhere(struct storm *storm, uint64_t replaced)
{
    struct world *world = storm->world;

    for (size_t i = 0; i < world->tags.count; i++) {
        uint64_t tag = 0;

        memcpy(&tag, intern_name(&world->tags, i).data, sizeof(tag));
        bool is_used = false;
        for (size_t node = 0; node < storm->nodes; node++)
            is_used |= world->nodes[node].tag == tag && tag != replaced;
        for (size_t node = 0; node < storm->nodes && !is_used; node++) {
            if (!storm_can_act(storm, node))
                continue;
            gossip_forget(world->nodes[node].core, world_time(world, node), tag, UINT64_MAX);
            cluster_drain(storm->cluster, node);
        }
    }
}

bool storm_machine_retire(struct storm *storm, struct fault *fault, struct random *random)
{
    fault->node = storm_pick(storm, random);
    if (fault->node == SIZE_MAX)
        return false;
    if (random_chance(random, 0.3))
        cluster_crash(storm->cluster, fault->node);
    else
        cluster_leave(storm->cluster, fault->node);
    return true;
}

void storm_machine_replace(struct storm *storm, struct fault *fault)
{
    if (cluster_is_running(storm->cluster, fault->node) || storm->is_copy[fault->node])
        return;
    forget_everywhere(storm, cluster_tag(storm->cluster, fault->node));
    cluster_restart(storm->cluster, fault->node, DISK_NONE);
}

bool storm_machine_cut_power(struct storm *storm, struct fault *fault, struct random *random)
{
    fault->node = storm_pick(storm, random);
    if (fault->node == SIZE_MAX)
        return false;
    cluster_power_cut(storm->cluster, fault->node);
    return true;
}

bool storm_machine_crash_all(struct storm *storm, struct fault *fault, struct random *random)
{
    bool has_power = random_chance(random, 0.7);

    for (size_t i = 0; i < storm->nodes; i++) {
        if (!cluster_is_running(storm->cluster, i))
            continue;
        node_set_add(&fault->from, i);
        if (has_power)
            cluster_crash(storm->cluster, i);
        else
            cluster_power_cut(storm->cluster, i);
    }
    return true;
}

void storm_machine_start_all(struct storm *storm, struct fault *fault)
{
    for (size_t i = 0; i < storm->nodes; i++)
        if (node_set_has(&fault->from, i) && !cluster_is_running(storm->cluster, i) &&
            !storm->is_copy[i])
            cluster_start(storm->cluster, i);
}

bool storm_machine_break_disk(struct storm *storm, struct fault *fault, struct random *random)
{
    struct disk_faults faults = {.is_full = fault->source->kind->setting == SET_DISK_FULL};

    if (!faults.is_full)
        faults.delay_ms = 1 + (uint32_t)random_below(random, DISK_DELAY_MAX_MS);
    fault->node = random_below(random, storm->nodes);
    cluster_set_disk(storm->cluster, fault->node, faults);
    return true;
}

void storm_machine_repair_disk(struct storm *storm, struct fault *fault)
{
    cluster_set_disk(storm->cluster, fault->node, (struct disk_faults){0});
}

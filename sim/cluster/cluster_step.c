// SPDX-License-Identifier: Apache-2.0
/* cluster_step.c - processes the next event of a world */
#include "sim/cluster/cluster_impl.h"

#include "sim/checks/checks.h"
#include "sim/cluster/flap.h"
#include "sim/host/drive.h"
#include "sim/host/host.h"

#include <assert.h>

enum {
    SECOND_US = 1000 * 1000,
    SWEEP_US = 10 * SECOND_US,
    CLOCK_STEPS = 1024, /* steps between updates of the progress display; a power of two */
};

#define NODE_OF(entry, field) \
    ((struct node *)(void *)((char *)(entry)-offsetof(struct node, field)))

static void entry_happen(struct cluster *cluster, struct heap_entry *entry)
{
    struct world *world = cluster->world;

    switch (entry->kind) {
    case HEAP_PACKET: host_deliver(world, (struct packet *)entry); break;
    case HEAP_DEADLINE: host_wake(world, NODE_OF(entry, deadline)); break;
    case HEAP_SERVED: host_finish(world, NODE_OF(entry, served)); break;
    case HEAP_RESUME: cluster_resume(cluster, NODE_OF(entry, resume)->index); break;
    case HEAP_DISK:
        if (drive_on_due(world, NODE_OF(entry, drive.due)))
            host_drain(world, NODE_OF(entry, drive.due)->index);
        break;
    case HEAP_GUEST: world->guest->on_due(world->guest, entry); break;
    case HEAP_FLAP: flap_step(world, (struct flap *)entry); break;
    case HEAP_CLIENT: client_beat(cluster, (struct client *)entry); break;
    }
}

/* Does the periodic work: checks, progress and cleanup. */
static void pass_time(struct world *world)
{
    if (world->now_us >= world->second_us + SECOND_US) {
        world->second_us = world->now_us / SECOND_US * SECOND_US;
        checks_on_second(world);
    }
    if (world->steps % CLOCK_STEPS == 0 && world->options.clock_us != NULL)
        *world->options.clock_us = world->now_us;
    if (world->now_us >= world->sweep_us && world->store != NULL) {
        blob_store_sweep(world->store);
        world->sweep_us = world->now_us + SWEEP_US;
    }
}

bool cluster_step(struct cluster *cluster, uint64_t limit_us)
{
    struct world *world = cluster->world;
    uint64_t next_us = heap_next_us(&world->heap);

    assert(next_us >= world->now_us);
    if (next_us > limit_us) {
        world->now_us = limit_us > world->now_us ? limit_us : world->now_us;
        return false;
    }
    world->now_us = next_us;
    world->steps++;
    pass_time(world);
    entry_happen(cluster, heap_pop(&world->heap));
    return true;
}

void cluster_run_for(struct cluster *cluster, uint64_t ms)
{
    uint64_t limit_us = cluster->world->now_us + ms * 1000;

    while (cluster_step(cluster, limit_us))
        continue;
}

// SPDX-License-Identifier: Apache-2.0
/* life.c - starts nodes: creates their cores, with the data on their disks and their seeds */
#include "sim/host/life.h"

#include "sim/checks/checks.h"
#include "sim/checks/model.h"
#include "sim/host/drive.h"
#include "sim/host/host.h"

#include <assert.h>
#include <stdio.h>

static void make_identity(struct world *world, struct node *node)
{
    struct random random = random_stream(world->options.seed, 'k' + (node->index << 8));
    uint8_t seed[KEY_SEED_BYTES];

    random.state ^= node->lives << 32;
    random_fill(&random, seed, sizeof(seed));
    key_pair_from_seed(seed, &node->identity);
    node->tag = node_tag(&node->identity.public);
    node->number = intern_add(&world->tags, span_of(&node->tag, sizeof(node->tag)));
    node->name = node->index;
}

static void load_disk(struct world *world, struct node *node, enum disk disk)
{
    if (disk == DISK_OLD)
        disk_copy(&node->disk, &node->old_disk);
    if (disk == DISK_KEY_ONLY || disk == DISK_NONE)
        disk_clear(&node->disk);
    if (disk == DISK_TORN)
        disk_tear(&node->disk, &world->fault_random);
    if (node->tag == 0 || disk == DISK_NONE)
        make_identity(world, node);
    world_claim_tag(world, node);
}

/* Uses the first nodes of the node's own cluster as seeds. */
static void configure_seeds(const struct world *world, const struct node *node,
                            struct gossip_config *config)
{
    bool is_foreign = world_is_foreign(world, node->index);
    size_t first = is_foreign ? world->options.nodes - world->options.foreign : 0;
    size_t end = is_foreign ? world->options.nodes : world->options.nodes - world->options.foreign;
    size_t seeds = world->options.seeds < SEEDS_MAX ? world->options.seeds : SEEDS_MAX;

    config->seed_count = 0;
    for (size_t i = first; i < end && i < first + seeds; i++)
        if (i != node->index)
            config->seeds[config->seed_count++] = address_of_node(i);
}

static const char *zone_of(const struct world *world, const struct node *node)
{
    static const char *const zones[] = {"east", "west", "north", "south"};
    size_t regions = world->network.faults.regions;

    if (world->network.sites != NULL)
        return world->network.sites->zone[site_of(world->network.sites, node->index)];
    assert(regions <= sizeof zones / sizeof zones[0]);
    return regions == 0 ? "" : zones[node->index % regions];
}

static void configure(struct world *world, struct node *node, struct gossip_config *config)
{
    struct random random = random_stream(world->options.seed, 's' + (node->index << 8));
    bool is_foreign = world_is_foreign(world, node->index);

    *config = world->config;
    config->cluster = is_foreign ? world->foreign_cluster : world->cluster;
    config->zone = zone_of(world, node);
    config->http_url = "";
    config->release = "";
    config->protocol_version += node->is_later;
    node->advertised = node->addr;
    config->addresses[0] = node->addr;
    config->address_count = 1;
    config->identity = node->identity;
    config->keyring = is_foreign ? world->foreign_keyring : world->keyring;
    random.state ^= node->lives << 32;
    random_fill(&random, config->seed, sizeof(config->seed));
    config->epoch = node->epoch;
    config->running_wall_ms = node->disk.running_wall_ms;
    config->unsynced_ms = node->disk.has_lost_power ? SAVE_LAZY_MS : 0;
    configure_seeds(world, node, config);
    config->store = world->store;
}

void node_start(struct world *world, size_t index, enum disk disk)
{
    struct node *node = &world->nodes[index];
    struct gossip_time time = world_time(world, index);
    struct gossip_config config;
    char name[24];

    assert(node->core == NULL);
    load_disk(world, node, disk);
    node->lives++;
    node->epoch = time.wall_ms / 1000;
    if (node->epoch <= node->disk.epoch)
        node->epoch = node->disk.epoch + 1;
    node->disk.epoch = node->epoch;
    node->started_us = world->now_us;
    node->is_paused = node->is_blocked = node->is_powered_off = false;
    node->started_with = disk;
    node->spent_us = node->busy_us = 0;
    observe_free(&node->seen);
    checks_on_start(world, index, disk);
    trace_add(&world->trace, TRACE_START, world->now_us, index, node->tag, node->epoch, disk);

    configure(world, node, &config);
    snprintf(name, sizeof(name), "n%zu", node->name);
    config.name = name;
    config.maintenance.is_on = node->is_in_maintenance;
    node->core = gossip_new(&config, time);
    if (!world->options.has_no_memo)
        gossip_share_sealed(node->core, &world->sealed);
    node->disk.running_wall_ms = time.wall_ms;
    saving_init(&node->drive.saving, node->core);
    disk_restore(&node->disk, node->core);
    world->running++;
    host_drain(world, index);
}

void node_start_copy(struct world *world, size_t from, size_t to)
{
    struct node *original = &world->nodes[from], *copy = &world->nodes[to];

    assert(copy->core == NULL && original->tag != 0);
    drive_copy(world, original, &copy->disk);
    copy->identity = original->identity;
    copy->tag = original->tag;
    copy->number = original->number;
    copy->name = original->name;
    world->copies++;
    world_fault(world, to, 'k', from);
    world_note_fault(world, from);
    model_start(world, to, DISK_NONE); /* the copy has replaced all that this node had saved */
    node_start(world, to, DISK_LATEST);
}

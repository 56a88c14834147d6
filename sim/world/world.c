// SPDX-License-Identifier: Apache-2.0
/* world.c - creates a world and answers questions about it */
#include "sim/world/world.h"

#include "sim/base/memory.h"

#include <assert.h>
#include <inttypes.h>
#include <stdio.h>

/* --- Creating and freeing --- */

static void make_nodes(struct world *world)
{
    struct random random = random_stream(world->options.seed, 'p');

    world->nodes = memory_new(world->options.nodes, sizeof(*world->nodes));
    for (size_t i = 0; i < world->options.nodes; i++) {
        world->nodes[i].index = i;
        world->nodes[i].addr = address_of_node(i);
        world->nodes[i].source = (uint32_t)i;
        world->nodes[i].name = i;
        world->nodes[i].processor = world->options.processor;
        world->nodes[i].deadline.kind = HEAP_DEADLINE;
        world->nodes[i].served.kind = HEAP_SERVED;
        world->nodes[i].clock.local_us = random_below(&random, 1000);
    }
}

static void make_keyring(struct random *random, const char *cluster, struct seal_keyring *keyring)
{
    uint8_t key[SEAL_KEY_BYTES];

    random_fill(random, key, sizeof(key));
    seal_keyring_init(keyring, cluster);
    seal_keyring_add(keyring, key);
}

static void make_clusters(struct world *world)
{
    struct random random = random_stream(world->options.seed, 'c');

    snprintf(world->cluster, sizeof(world->cluster), "%s", world->options.cluster);
    snprintf(world->foreign_cluster, sizeof(world->foreign_cluster), "not %.*s",
             CLUSTER_NAME_MAX_BYTES - 4, world->options.cluster);
    make_keyring(&random, world->cluster, &world->keyring);
    make_keyring(&random, world->foreign_cluster, &world->foreign_keyring);
}

struct world *world_new(const struct world_options *options)
{
    struct world *world = memory_new(1, sizeof(*world));

    assert(options->nodes > 0 && options->nodes <= NODES_MAX);
    if (!key_library_init())
        abort();
    world->options = *options;
    world->heard_from = SIZE_MAX;
    if (options->config != NULL)
        world->config = *options->config;
    else
        gossip_config_defaults(&world->config);
    assert(options->foreign < options->nodes);
    world->addresses.nodes = options->nodes;
    if (!trace_open(&world->trace, options->trace))
        fprintf(stderr, "cannot write the trace to %s\n", options->trace);
    if (world->trace.file != NULL)
        fprintf(world->trace.file, "# world of %zu nodes, seed %" PRIu64 "\n", options->nodes,
                options->seed);
    network_init(&world->network, options->nodes, &options->faults,
                 options->network_seed ? options->network_seed : options->seed);
    world->random = random_stream(options->seed, 'w');
    world->fault_random = random_stream(options->seed, 'f');
    world->store = options->has_no_memo ? NULL : blob_store_new();
    make_clusters(world);
    make_nodes(world);
    return world;
}

void world_free(struct world *world)
{
    struct heap_entry *entry;

    for (size_t i = 0; i < world->options.nodes; i++) {
        assert(world->nodes[i].core == NULL);
        disk_clear(&world->nodes[i].disk);
        disk_clear(&world->nodes[i].old_disk);
        observe_free(&world->nodes[i].seen);
        free(world->nodes[i].spoken_us);
        free(world->nodes[i].withheld_from);
    }
    while ((entry = heap_pop(&world->heap)) != NULL)
        if (entry->kind == HEAP_PACKET)
            packet_free(&world->packets, (struct packet *)entry);
    heap_free(&world->heap);
    packet_pool_free(&world->packets);
    network_free(&world->network);
    address_book_free(&world->addresses);
    trace_close(&world->trace);
    if (world->store != NULL)
        blob_store_free(world->store);
    intern_free(&world->tags);
    intern_free(&world->peer_ids);
    map_free(&world->connected);
    free(world->node_of_number);
    free(world->answers);
    free(world->strangers.all);
    free(world->capture);
    if (world->recording != NULL)
        free(world->recording->all);
    free(world->recording);
    free(world->nodes);
    free(world);
}

/* --- Queries --- */

struct gossip_time world_time(const struct world *world, size_t index)
{
    const struct node *node = &world->nodes[index];
    uint64_t us = clock_us(&node->clock, world->now_us), ms = us / 1000;

    return (struct gossip_time){WORLD_MONO_MS + ms, WORLD_WALL_MS + ms + (uint64_t)node->skew_ms,
                                (uint32_t)(us % 1000)};
}

bool world_is_present(const struct world *world, size_t node)
{
    const struct node *it = &world->nodes[node];

    return it->core != NULL && !it->is_paused && !it->is_blocked;
}

bool world_is_served(const struct node *node)
{
    return node->service_us > 0 || node->processor > 0;
}

size_t world_node_of_tag(const struct world *world, uint64_t tag)
{
    size_t number = intern_find(&world->tags, span_of(&tag, sizeof(tag)));

    if (number >= world->node_of_number_capacity || world->node_of_number[number] == 0)
        return SIZE_MAX;
    return world->node_of_number[number] - 1;
}

size_t world_peer_of(struct world *world, const struct blob *blob)
{
    struct record record;

    if (blob == NULL || !statement_read_record(blob_span(blob), &record))
        return INTERN_NONE;
    return intern_add(&world->peer_ids, record.peer.peer_id);
}

void world_claim_tag(struct world *world, const struct node *node)
{
    world->node_of_number = memory_grow(world->node_of_number, &world->node_of_number_capacity,
                                        node->number, sizeof(*world->node_of_number));
    world->node_of_number[node->number] = node->index + 1;
}

uint64_t world_request(struct world *world)
{
    uint64_t request = ++world->requests;

    world->answers =
        memory_grow(world->answers, &world->answer_capacity, request, sizeof(*world->answers));
    trace_take(&world->trace, TRACE_COMMAND, world->now_us, SIZE_MAX, request, 0, 0);
    return request;
}

static uint64_t connection_to(const struct world *world, size_t node)
{
    return (uint64_t)node << 32 | (uint32_t)world->nodes[node].lives;
}

void world_connect(struct world *world, size_t peer, size_t node)
{
    *map_put(&world->connected, peer, 0, 0) = connection_to(world, node);
}

void world_disconnect(struct world *world, size_t peer)
{
    *map_put(&world->connected, peer, 0, 0) = UINT64_MAX;
}

bool world_is_connected(const struct world *world, size_t peer, size_t node)
{
    const uint64_t *connection = map_find(&world->connected, peer, 0, 0);

    return connection != NULL && *connection == connection_to(world, node);
}

/* --- Faults --- */

/* Records the time of a fault. 0 means "never", so a fault at time 0 is recorded as 1. */
void world_note_fault(struct world *world, size_t node)
{
    uint64_t *last_fault_us =
        node == SIZE_MAX ? &world->last_fault_us : &world->nodes[node].last_fault_us;

    *last_fault_us = world->now_us > 0 ? world->now_us : 1;
}

void world_fault(struct world *world, size_t node, char letter, uint64_t about)
{
    trace_add(&world->trace, TRACE_FAULT, world->now_us, node, (uint64_t)letter, about, 0);
    world_note_fault(world, node);
}

void world_note_cut_faults(struct world *world)
{
    for (size_t i = 0; i < world->options.nodes; i++)
        if (network_is_bad_at(&world->network, i))
            world_note_fault(world, i);
}

static bool is_since(uint64_t last_fault_us, uint64_t since_us)
{
    return last_fault_us != 0 && last_fault_us >= since_us;
}

/* Returns true if packets to the address that the node advertises do not reach the node. */
static bool is_elsewhere(const struct world *world, const struct node *node)
{
    if (world->addresses.all == NULL || node->core == NULL)
        return false;
    struct addr source = address_at(&world->addresses, node->source);
    return !addr_equal(&source, &node->advertised);
}

bool world_node_had_fault(const struct world *world, size_t index, uint64_t since_us)
{
    const struct node *node = &world->nodes[index];

    return node->is_paused || node->is_blocked || node->service_us > 0 ||
           is_since(node->last_fault_us, since_us) || network_is_bad_at(&world->network, index) ||
           is_elsewhere(world, node);
}

bool world_had_fault(const struct world *world, size_t node, uint64_t since_us)
{
    return is_since(world->last_fault_us, since_us) || network_is_bad(&world->network) ||
           world_node_had_fault(world, node, since_us);
}

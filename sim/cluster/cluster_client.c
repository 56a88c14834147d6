// SPDX-License-Identifier: Apache-2.0
/* cluster_client.c - clients' commands, and clients that send heartbeats */
#include "sim/cluster/cluster.h"

#include "sim/base/memory.h"
#include "sim/checks/checks.h"
#include "sim/cluster/cluster_impl.h"
#include "sim/host/host.h"
#include "sim/world/narrate.h"

#include <assert.h>

/* --- Sending commands --- */

static struct gossip *core_for(struct cluster *cluster, size_t node)
{
    assert(world_is_present(cluster->world, node) || cluster->world->nodes[node].is_blocked);
    return cluster->world->nodes[node].core;
}

void cluster_set_wait(struct cluster *cluster, uint32_t wait)
{
    cluster->wait = wait;
}

/* Numbers the command, and reports it to the trace and the checks. */
static void command_announce(struct world *world, size_t node, struct gossip_command *command)
{
    const struct command *to_home = &command->to_home;
    enum check_command kind = CHECK_HEARTBEAT;
    const char *name = "heartbeat";

    command->request = world_request(world);
    if (command->kind == GOSSIP_REGISTER) {
        const struct peer_description *peer = &command->registration->peer;

        narrate_command(world, node, command->request, "register", peer->peer_id, peer->ttl_s);
        checks_on_command(world, command->request, CHECK_REGISTER, peer->peer_id, peer->ttl_s);
        return;
    }
    if (to_home->kind == COMMAND_DEREGISTER || to_home->is_farewell) {
        kind = CHECK_DEREGISTER;
        name = to_home->is_farewell ? "farewell" : "deregister";
    } else if (to_home->kind == COMMAND_REPORT) {
        kind = CHECK_REPORT;
        name = "report";
    }
    narrate_command(world, node, command->request, name, to_home->peer_id, 0);
    checks_on_command(world, command->request, kind, to_home->peer_id, 0);
}

uint64_t cluster_ask_all(struct cluster *cluster, size_t node, struct gossip_command *commands,
                         size_t count)
{
    struct gossip *core = core_for(cluster, node);
    struct gossip_command *all[CLUSTER_REGISTER_MAX];

    assert(count >= 1 && count <= CLUSTER_REGISTER_MAX);
    for (size_t i = 0; i < count; i++) {
        command_announce(cluster->world, node, &commands[i]);
        all[i] = &commands[i];
    }
    gossip_command(core, world_time(cluster->world, node), all, count);
    host_drain(cluster->world, node);
    return commands[0].request;
}

uint64_t cluster_ask_register_all(struct cluster *cluster, size_t node,
                                  const struct gossip_registration *registrations, size_t count)
{
    struct gossip_command commands[CLUSTER_REGISTER_MAX];

    assert(count <= CLUSTER_REGISTER_MAX);
    for (size_t i = 0; i < count; i++)
        commands[i] = (struct gossip_command){
            .kind = GOSSIP_REGISTER, .registration = &registrations[i], .wait = cluster->wait};
    return cluster_ask_all(cluster, node, commands, count);
}

uint64_t cluster_ask_register_as(struct cluster *cluster, size_t node,
                                 const struct gossip_registration *registration)
{
    return cluster_ask_register_all(cluster, node, registration, 1);
}

struct gossip_registration cluster_registration(const char *peer_id, uint32_t ttl_s)
{
    return (struct gossip_registration){.peer = {.peer_id = span_of_text(peer_id),
                                                 .archetypes = {span_of_text("test")},
                                                 .archetype_count = 1,
                                                 .address = span_of_text("10.9.8.7"),
                                                 .port = 8080,
                                                 .metadata = span_of_text("{}"),
                                                 .ttl_s = ttl_s}};
}

void cluster_set_large_share(struct cluster *cluster, double share)
{
    cluster->large_share = share;
    memset(cluster->metadata, '{', sizeof(cluster->metadata));
    cluster->metadata[sizeof(cluster->metadata) - 1] = '}';
}

void cluster_add_metadata(const struct cluster *cluster, struct peer_description *peer)
{
    static const size_t sizes[] = {PEER_METADATA_SMALL_BYTES + 1, 850, 3000,
                                   PEER_METADATA_MAX_BYTES};
    struct random random = random_stream(peer->peer_id.data[peer->peer_id.len - 1], peer->port);
    size_t len = sizes[random_below(&random, sizeof(sizes) / sizeof(*sizes))];

    if (random_chance(&random, cluster->large_share))
        peer->metadata = span_of(cluster->metadata + sizeof(cluster->metadata) - len, len);
}

uint64_t cluster_ask_register(struct cluster *cluster, size_t node, const char *peer_id,
                              uint32_t ttl_s)
{
    struct gossip_registration registration = cluster_registration(peer_id, ttl_s);

    return cluster_ask_register_as(cluster, node, &registration);
}

uint64_t cluster_ask_home(struct cluster *cluster, size_t node, const struct command *command)
{
    struct gossip_command sent = {.kind = GOSSIP_TELL_HOME, .to_home = *command};

    sent.wait = command->kind == COMMAND_HEARTBEAT ? WAIT_NONE : cluster->wait;
    return cluster_ask_all(cluster, node, &sent, 1);
}

uint64_t cluster_ask_heartbeat(struct cluster *cluster, size_t node, const char *peer_id)
{
    struct command command = {.kind = COMMAND_HEARTBEAT, .peer_id = span_of_text(peer_id)};

    return cluster_ask_home(cluster, node, &command);
}

uint64_t cluster_ask_deregister(struct cluster *cluster, size_t node, const char *peer_id)
{
    struct command command = {.kind = COMMAND_DEREGISTER, .peer_id = span_of_text(peer_id)};

    return cluster_ask_home(cluster, node, &command);
}

struct answer cluster_answer(const struct cluster *cluster, uint64_t request)
{
    assert(request > 0 && request <= cluster->world->requests);
    return cluster->world->answers[request];
}

/* --- Clients that send heartbeats --- */

static struct client *find_client(const struct cluster *cluster, const char *peer_id)
{
    struct client *client = cluster->clients;

    while (client != NULL && strcmp(client->peer_id, peer_id) != 0)
        client = client->next;
    return client;
}

/* Counts the replies that have arrived, and removes their requests from the list of pending
 * ones. */
static void client_take_answers(const struct cluster *cluster, struct client *client)
{
    for (size_t i = 0; i < CLIENT_PENDING_MAX; i++) {
        if (client->pending[i] == 0 || !cluster->world->answers[client->pending[i]].is_done)
            continue;
        const struct answer *answer = &cluster->world->answers[client->pending[i]];
        client->stats.last = answer->result;
        if (answer->result == RESULT_OK)
            client->stats.ok++;
        else if (answer->result == RESULT_UNKNOWN_PEER)
            client->stats.unknown++;
        else
            client->stats.other++;
        client->pending[i] = 0;
    }
}

/* Adds a request to the list of pending ones. If the list is full, the oldest request is counted as
 * failed, as if its connection had been reset. */
static void client_ask(struct client *client, uint64_t request)
{
    size_t oldest = 0;

    for (size_t i = 1; i < CLIENT_PENDING_MAX; i++)
        if (client->pending[i] < client->pending[oldest])
            oldest = i;
    if (client->pending[oldest] != 0)
        client->stats.other++;
    client->pending[oldest] = request;
}

void client_beat(struct cluster *cluster, struct client *client)
{
    heap_insert(&cluster->world->heap, &client->beat, cluster->world->now_us + client->every_us);
    client_take_answers(cluster, client);
    if (client->alternates)
        client->turn++;
    for (size_t i = 0; i < client->node_count; i++, client->turn++) {
        size_t node = client->nodes[client->turn % client->node_count];

        if (world_is_present(cluster->world, node)) {
            client->stats.sent++;
            client_ask(client, cluster_ask_heartbeat(cluster, node, client->peer_id));
            return;
        }
    }
    client->stats.refused++;
}

void cluster_client_start(struct cluster *cluster, const char *peer_id, uint64_t every_ms,
                          const size_t *nodes, size_t node_count, bool alternates)
{
    struct client *client = memory_new(1, sizeof(*client));

    assert(node_count > 0 && node_count <= CLIENT_NODES_MAX && every_ms > 0);
    assert(find_client(cluster, peer_id) == NULL);
    client->peer_id = memory_new(1, strlen(peer_id) + 1);
    memcpy(client->peer_id, peer_id, strlen(peer_id));
    client->beat.kind = HEAP_CLIENT;
    client->every_us = every_ms * 1000;
    memcpy(client->nodes, nodes, node_count * sizeof(*nodes));
    client->node_count = node_count;
    client->alternates = alternates;
    client->next = cluster->clients;
    cluster->clients = client;
    heap_insert(&cluster->world->heap, &client->beat,
                cluster->world->now_us + random_below(&cluster->random, client->every_us));
}

static void free_client(struct cluster *cluster, struct client *client)
{
    if (client->beat.place)
        heap_remove(&cluster->world->heap, &client->beat);
    free(client->peer_id);
    free(client);
}

void cluster_client_stop(struct cluster *cluster, const char *peer_id)
{
    struct client **link = &cluster->clients;

    while (*link != NULL && strcmp((*link)->peer_id, peer_id) != 0)
        link = &(*link)->next;
    if (*link == NULL)
        return;
    struct client *client = *link;
    *link = client->next;
    free_client(cluster, client);
}

void clients_free(struct cluster *cluster)
{
    while (cluster->clients != NULL) {
        struct client *client = cluster->clients;

        cluster->clients = client->next;
        free_client(cluster, client);
    }
}

struct client_stats cluster_client_stats(const struct cluster *cluster, const char *peer_id)
{
    struct client *client = find_client(cluster, peer_id);

    if (client == NULL)
        return (struct client_stats){0};
    client_take_answers(cluster, client);
    return client->stats;
}

// SPDX-License-Identifier: Apache-2.0
/* storm_client.c - random single operations in a storm, and the faults of clients */
#include "sim/base/memory.h"
#include "sim/scenarios/storm_impl.h"

#include <inttypes.h>
#include <stdio.h>

enum { PICKS = 8 };

enum {
    LOOK_EVERY_US = 3000000,
    STRANGERS = 12, /* number of peer_ids that random operations choose from */
    BURST_GROUPS = 60,
};

void storm_clients_start(struct storm *storm)
{
    storm_peers_start(storm);
    storm->operation.kind = EVENT_OPERATION;
    storm->look.kind = EVENT_LOOK;
    double per_minute = 60 * setting(storm->settings, SET_OPERATIONS_PER_S);
    if (per_minute > 0)
        storm_schedule(storm, &storm->operation,
                       storm->world->now_us + storm_wait_us(&storm->random, per_minute));
}

/* --- Random operations --- */

/* Starts measuring how fast a registration spreads, unless another one is being measured. */
static void may_look_at(struct storm *storm, const char *id, uint64_t request)
{
    if (storm->look.entry.place)
        return;
    snprintf(storm->looked_at, sizeof(storm->looked_at), "%s", id);
    storm->look_request = request;
    storm_schedule(storm, &storm->look, storm->world->now_us + LOOK_EVERY_US);
}

/* Registers a new peer, either individually or with others in one command. Returns the request
 * number of the first. */
static uint64_t register_new(struct storm *storm, size_t node, const char *first, uint32_t ttl_s)
{
    struct gossip_registration registrations[CLUSTER_REGISTER_MAX];
    char others[CLUSTER_REGISTER_MAX][STORM_ID_BYTES];
    size_t count = 1 + storm->operations % CLUSTER_REGISTER_MAX;

    registrations[0] = cluster_registration(first, ttl_s);
    for (size_t i = 1; i < count; i++) {
        snprintf(others[i], sizeof(others[i]), "new-%" PRIu64 "-%zu", storm->operations, i);
        registrations[i] = cluster_registration(others[i], ttl_s);
    }
    return cluster_ask_register_all(storm->cluster, node, registrations, count);
}

static void register_somebody(struct storm *storm, size_t node, uint64_t number)
{
    uint32_t ttl_most_s = (uint32_t)setting(storm->settings, SET_TTL_S);
    uint32_t ttl_s = PEER_TTL_MIN_S;
    char id[STORM_ID_BYTES];

    if (ttl_most_s > ttl_s)
        ttl_s += (uint32_t)random_below(&storm->random, ttl_most_s - ttl_s);
    if (random_chance(&storm->random, 0.3)) { /* register a peer with a new peer_id */
        snprintf(id, sizeof(id), "new-%" PRIu64, storm->operations);
        may_look_at(storm, id, register_new(storm, node, id, ttl_s));
    } else {
        snprintf(id, sizeof(id), "peer-%" PRIu64, number);
        cluster_ask_register(storm->cluster, node, id, ttl_s);
    }
}

void storm_operate(struct storm *storm)
{
    double per_minute = 60 * setting(storm->settings, SET_OPERATIONS_PER_S);
    uint64_t number = random_below(&storm->random, STRANGERS);
    uint64_t act = random_below(&storm->random, 8);
    size_t node = storm_pick(storm, &storm->random);
    char id[STORM_ID_BYTES];

    storm_schedule(storm, &storm->operation,
                   storm->world->now_us + storm_wait_us(&storm->random, per_minute));
    storm->operations++;
    if (node == SIZE_MAX)
        return;
    snprintf(id, sizeof(id), "peer-%" PRIu64, number);
    if (act < 4)
        register_somebody(storm, node, number);
    else if (act < 6)
        cluster_ask_heartbeat(storm->cluster, node, id);
    else
        cluster_ask_deregister(storm->cluster, node, id);
}

void storm_look(struct storm *storm)
{
    struct answer answer = cluster_answer(storm->cluster, storm->look_request);

    if (!answer.is_done || answer.result != RESULT_OK)
        return;
    for (size_t i = 0; i < storm->nodes; i++) {
        uint64_t since_us = cluster_peer_since_us(storm->cluster, i, storm->looked_at);

        if (!world_is_present(storm->world, i) || since_us == CLUSTER_NEVER)
            continue;
        storm->visible_ms = memory_grow(storm->visible_ms, &storm->visible_capacity,
                                        storm->visible_count, sizeof(*storm->visible_ms));
        storm->visible_ms[storm->visible_count++] =
            since_us > answer.at_us ? (double)(since_us - answer.at_us) / 1000 : 0;
    }
}

/* --- Faults of clients --- */

static bool choose_client(struct storm *storm, struct fault *fault, struct random *random)
{
    for (int i = 0; i < PICKS && storm->client_count > 0; i++) {
        fault->client = &storm->clients[random_below(random, storm->client_count)];
        if (!fault->client->is_silent)
            return true;
    }
    return false;
}

bool client_begin_silent(struct storm *storm, struct fault *fault, struct random *random)
{
    if (!choose_client(storm, fault, random))
        return false;
    fault->client->is_silent = true;
    return true;
}

void client_end_silent(struct storm *storm, struct fault *fault)
{
    (void)storm;
    fault->client->is_silent = false;
}

static bool client_prompt(struct storm *storm, struct fault *fault, struct random *random,
                          enum request_kind kind, bool must_move)
{
    if (!choose_client(storm, fault, random))
        return false;
    storm_peer_prompt(storm, fault->client, kind, must_move);
    return true;
}

bool client_begin_move(struct storm *storm, struct fault *fault, struct random *random)
{
    return client_prompt(storm, fault, random, REQUEST_REPEAT, true);
}

bool client_begin_anywhere(struct storm *storm, struct fault *fault, struct random *random)
{
    return client_prompt(storm, fault, random, REQUEST_HEARTBEAT, true);
}

bool client_begin_twice(struct storm *storm, struct fault *fault, struct random *random)
{
    enum request_kind kind = random_chance(random, 0.5) ? REQUEST_UPDATE : REQUEST_REPEAT;

    return client_prompt(storm, fault, random, kind, false);
}

bool client_begin_two_nodes(struct storm *storm, struct fault *fault, struct random *random)
{
    size_t other = storm_pick(storm, random);
    char id[STORM_ID_BYTES];

    fault->node = storm_pick(storm, random);
    if (fault->node == SIZE_MAX)
        return false;
    snprintf(id, sizeof(id), "peer-%" PRIu64, random_below(random, STRANGERS));
    cluster_ask_register(storm->cluster, other, id, (uint32_t)setting(storm->settings, SET_TTL_S));
    cluster_ask_register(storm->cluster, fault->node, id,
                         (uint32_t)setting(storm->settings, SET_TTL_S));
    return true;
}

/* Registers many peers together. They have no clients, so their leases also end at the same
 * time. */
bool client_begin_burst(struct storm *storm, struct fault *fault, struct random *random)
{
    uint64_t groups = 1 + random_below(random, BURST_GROUPS);

    fault->node = storm_pick(storm, random);
    if (fault->node == SIZE_MAX)
        return false;
    for (uint64_t i = 0; i < groups; i++) {
        struct gossip_registration group[CLUSTER_REGISTER_MAX];
        char ids[CLUSTER_REGISTER_MAX][STORM_ID_BYTES];

        for (size_t k = 0; k < CLUSTER_REGISTER_MAX; k++) {
            snprintf(ids[k], sizeof(ids[k]), "burst-%" PRIu64, storm->bursts++);
            group[k] = cluster_registration(ids[k], PEER_TTL_MIN_S);
        }
        cluster_ask_register_all(storm->cluster, fault->node, group, CLUSTER_REGISTER_MAX);
    }
    return true;
}

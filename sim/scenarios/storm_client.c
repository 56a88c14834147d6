// SPDX-License-Identifier: Apache-2.0
/* storm_client.c - clients in a storm: persistent ones, and random single operations */
#include "crypto/sign.h"
#include "sim/base/memory.h"
#include "sim/scenarios/storm_impl.h"

#include <assert.h>
#include <inttypes.h>
#include <stdio.h>

enum { PICKS = 8 };

enum {
    LOOK_EVERY_US = 3000000,
    STRANGERS = 12, /* number of peer_ids that random operations choose from */
    BURST_GROUPS = 60,
    QUICK_MIN_US = 20, /* a fast client's time from a reply to its next request */
    QUICK_MAX_US = 400,
    ABSENT_BEATS = 8, /* a client that has deregistered returns within this many heartbeats */
};

static uint64_t us_of_s(double s)
{
    return (uint64_t)(s * 1e6);
}

/* --- Persistent clients --- */

static void sign_as_peer(const struct storm_client *client,
                         struct gossip_registration *registration)
{
    struct peer_description *peer = &registration->peer;
    uint8_t bytes[STATEMENT_MAX_BYTES];

    peer->is_signed = true;
    peer->peer_version = client->peer_version;
    size_t len = statement_peer_bytes(peer, bytes, sizeof(bytes));
    assert(len > 0);
    sign_make(&client->key, NULL, SIGN_PEER, bytes, len, peer->peer_signature);
}

static uint64_t send_registration(struct storm *storm, struct storm_client *client, uint16_t port)
{
    struct gossip_registration registration =
        cluster_registration(client->id, (uint32_t)setting(storm->settings, SET_TTL_S));

    registration.peer.port = port;
    registration.conn_set = client->kind == CLIENT_SOCKET;
    client->peer_version += client->sent == REQUEST_UPDATE;
    if (client->kind == CLIENT_KEY)
        sign_as_peer(client, &registration);
    registration.has_token = registration.has_shown = client->kind == CLIENT_TOKEN;
    memcpy(registration.token_hash, client->token_hash, sizeof(client->token_hash));
    memcpy(registration.shown_hash, client->token_hash, sizeof(client->token_hash));
    return cluster_ask_register_as(storm->cluster, client->node, &registration);
}

static void send_request(struct storm *storm, struct storm_client *client, size_t node,
                         enum request_kind kind)
{
    uint16_t port = model_request(storm->world, node, kind, client->id,
                                  (uint32_t)setting(storm->settings, SET_TTL_S));
    struct command command = {
        .kind = kind == REQUEST_DEREGISTER ? COMMAND_DEREGISTER : COMMAND_HEARTBEAT,
        .peer_id = span_of_text(client->id),
        .has_token = client->kind == CLIENT_TOKEN,
        .conn_set = client->kind == CLIENT_SOCKET && kind != REQUEST_DEREGISTER,
        .is_farewell = kind == REQUEST_CLOSE || kind == REQUEST_CLOSE_OLD,
    };

    memcpy(command.token_hash, client->token_hash, sizeof(client->token_hash));
    client->sent = kind;
    client->node = node;
    client->life = storm->world->nodes[node].lives;
    client->sent_us = storm->world->now_us;
    client->request = kind == REQUEST_UPDATE || kind == REQUEST_REPEAT
                          ? send_registration(storm, client, port)
                          : cluster_ask_home(storm->cluster, node, &command);
}

/* After the faults, clients only keep their peers alive, so that no write covers up an error. */
static enum request_kind choose_request(const struct storm *storm, struct storm_client *client)
{
    static const enum request_kind writes[] = {REQUEST_UPDATE, REQUEST_UPDATE, REQUEST_REPEAT,
                                               REQUEST_DEREGISTER, REQUEST_CLOSE};

    if (!client->is_registered)
        return REQUEST_UPDATE;
    if (client->next != 0)
        return client->next;
    if (storm->is_healed || !random_chance(&client->random, client->write_chance))
        return REQUEST_HEARTBEAT;
    return writes[random_below(&client->random, client->kind == CLIENT_SOCKET ? 5 : 4)];
}

static void send_next(struct storm *storm, struct storm_client *client)
{
    enum request_kind kind = choose_request(storm, client);
    size_t node = client->connected;
    bool moves = client->must_move || random_chance(&client->random, client->move_chance);

    if (node == SIZE_MAX || !storm_can_act(storm, node) || (moves && kind != REQUEST_CLOSE))
        node = storm_pick(storm, &client->random);
    client->next = 0;
    client->must_move = false;
    if (node != SIZE_MAX)
        send_request(storm, client, node, kind);
}

/* Handles the reply, or the loss of the node. Returns false if the client is still waiting. */
static bool read_reply(struct storm *storm, struct storm_client *client)
{
    struct answer answer = cluster_answer(storm->cluster, client->request);
    const struct node *node = &storm->world->nodes[client->node];
    size_t old = client->connected;

    if (!answer.is_done && node->core != NULL && node->lives == client->life)
        return false;
    if (!answer.is_done)
        model_abandon(storm->world, client->id);
    client->request = 0;
    if (client->sent == REQUEST_CLOSE_OLD)
        return true;
    bool is_ok = answer.is_done && answer.result == RESULT_OK;
    if (client->sent == REQUEST_DEREGISTER || client->sent == REQUEST_CLOSE) {
        client->is_registered = false;
        client->connected = SIZE_MAX;
    } else if (is_ok || client->sent != REQUEST_HEARTBEAT || answer.result == RESULT_UNKNOWN_PEER) {
        client->is_registered = is_ok;
    }
    if (!is_ok || !client->is_registered)
        return true;
    client->connected = client->node;
    if (client->kind == CLIENT_SOCKET && old != SIZE_MAX && old != client->node &&
        storm_can_act(storm, old))
        send_request(storm, client, old, REQUEST_CLOSE_OLD);
    return client->request == 0;
}

/* Returns the time until the next request. A write is often followed at once by another one. */
static uint64_t pause_us(const struct storm *storm, struct storm_client *client)
{
    double every_s = setting(storm->settings, SET_HEARTBEAT_S);
    bool has_left = client->sent == REQUEST_DEREGISTER || client->sent == REQUEST_CLOSE;

    if (!storm->is_healed && client->sent != REQUEST_HEARTBEAT &&
        random_chance(&client->random, client->move_chance / 3)) {
        client->next = random_chance(&client->random, 0.7) ? REQUEST_UPDATE : REQUEST_DEREGISTER;
        return QUICK_MIN_US + random_below(&client->random, QUICK_MAX_US - QUICK_MIN_US);
    }
    if (has_left)
        every_s *= 1 + (double)random_below(&client->random, ABSENT_BEATS);
    return us_of_s(every_s * (0.9 + 0.2 * random_unit(&client->random)));
}

void storm_client_step(struct storm *storm, struct storm_client *client)
{
    uint64_t now_us = storm->world->now_us;

    if (client->request == 0 && !client->is_silent)
        send_next(storm, client);
    if (client->request == 0) /* the client is silent, or no node is running */
        client->sent = REQUEST_HEARTBEAT;
    if (client->request != 0 && !read_reply(storm, client))
        storm_schedule(storm, &client->event, now_us + QUICK_MAX_US + (now_us - client->sent_us));
    else
        storm_schedule(storm, &client->event, now_us + pause_us(storm, client));
}

static void name_by_key(struct storm_client *client)
{
    uint8_t seed[KEY_SEED_BYTES];

    random_fill(&client->random, seed, sizeof(seed));
    key_pair_from_seed(seed, &client->key);
    memcpy(client->id, "ed25519:", 8);
    for (size_t i = 0; i < sizeof(client->key.public.bytes); i++)
        snprintf(client->id + 8 + 2 * i, 3, "%02x", client->key.public.bytes[i]);
}

static void make_client(struct storm *storm, struct storm_client *client, size_t number)
{
    static const double move_chances[] = {1, 0.2, 1, 0}, write_chances[] = {0.4, 0.1, 0.03};

    client->event.kind = EVENT_CLIENT;
    client->random = random_stream(storm->seed, 'C' + ((uint64_t)number << 8));
    client->kind = (enum client_kind)(number % CLIENT_KINDS);
    client->move_chance = move_chances[random_below(&client->random, 4)];
    client->write_chance = write_chances[random_below(&client->random, 3)];
    client->connected = SIZE_MAX;
    snprintf(client->id, sizeof(client->id), "client-%zu", number);
    random_fill(&client->random, client->token_hash, sizeof(client->token_hash));
    if (client->kind == CLIENT_KEY)
        name_by_key(client);
}

void storm_clients_start(struct storm *storm)
{
    double every_s = setting(storm->settings, SET_HEARTBEAT_S);

    storm->client_count = setting_count(storm->settings, SET_PEERS);
    storm->clients = memory_new(storm->client_count, sizeof(*storm->clients));
    for (size_t i = 0; i < storm->client_count; i++) {
        struct storm_client *client = &storm->clients[i];

        make_client(storm, client, i);
        double first_s = every_s * random_unit(&client->random);
        storm_schedule(storm, &client->event, storm->world->now_us + us_of_s(first_s));
    }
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

/* Makes a client send this request now, or as its next one if it is waiting for a reply. */
static bool client_prompt(struct storm *storm, struct fault *fault, struct random *random,
                          enum request_kind kind, bool must_move)
{
    if (!choose_client(storm, fault, random))
        return false;
    fault->client->next = kind;
    fault->client->must_move = must_move;
    heap_move(&storm->schedule, &fault->client->event.entry, storm->world->now_us + QUICK_MIN_US);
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

/* Uses a peer without a persistent client, because the model allows no overlapping requests. */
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

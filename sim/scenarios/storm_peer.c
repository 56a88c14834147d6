// SPDX-License-Identifier: Apache-2.0
/* storm_peer.c - the persistent clients of a storm: each peer's own program, and its operators
 *
 * The program keeps its peer registered. Operators change the peer too, often at the same moment,
 * and otherwise renew it at its home node, as a health check would. */
#include "crypto/sign.h"
#include "sim/base/memory.h"
#include "sim/scenarios/storm_impl.h"

#include <assert.h>
#include <stdio.h>

enum {
    QUICK_MIN_US = 20, /* a fast client's time from a reply to its next request */
    QUICK_MAX_US = 400,
    ABSENT_BEATS = 8,     /* a client that has deregistered returns within this many heartbeats */
    TIMEOUT_US = 2000000, /* after this, a client repeats its request at another node */
    THAW_POLL_US = 20000,
};

static size_t operator_count(const struct storm *storm)
{
    return setting_count(storm->settings, SET_OPERATORS);
}

static bool is_operator(const struct storm_client *client)
{
    return client != client->peer->clients;
}

/* --- Sending requests --- */

static struct gossip_registration registration_of(const struct cluster *cluster,
                                                  const struct storm_peer *peer,
                                                  const struct model_request *request)
{
    struct gossip_registration registration = cluster_registration(peer->id, request->ttl_s);
    uint8_t bytes[RECORD_MAX_BYTES];

    registration.peer.port = request->port;
    cluster_add_metadata(cluster, &registration.peer);
    /* The model follows one service per ID, so all its registrations share the first archetype. */
    if (!model_is_in_scope(request->port))
        registration.peer.archetypes[registration.peer.archetype_count++] = span_of_text("other");
    registration.conn_set = peer->kind == CLIENT_SOCKET;
    registration.has_token = registration.has_shown = peer->kind == CLIENT_TOKEN;
    memcpy(registration.token_hash, peer->token_hash, sizeof(peer->token_hash));
    memcpy(registration.shown_hash, peer->token_hash, sizeof(peer->token_hash));
    if (peer->kind != CLIENT_KEY)
        return registration;
    registration.peer.is_signed = true;
    registration.peer.peer_version = request->port;
    size_t len = statement_peer_bytes(&registration.peer, bytes, sizeof(bytes));
    assert(len > 0);
    sign_make(&peer->key, NULL, SIGN_PEER, bytes, len, registration.peer.peer_signature);
    return registration;
}

static struct command home_command_of(const struct storm_peer *peer,
                                      const struct model_request *request)
{
    struct command command = {.kind = COMMAND_HEARTBEAT,
                              .peer_id = span_of_text(peer->id),
                              .change = request->change,
                              .has_token = peer->kind == CLIENT_TOKEN};

    memcpy(command.token_hash, peer->token_hash, sizeof(peer->token_hash));
    if (request->kind == REQUEST_DEREGISTER) {
        command.kind = COMMAND_DEREGISTER;
    } else if (request->kind == REQUEST_REPORT) {
        command.kind = COMMAND_REPORT;
    } else {
        command.conn_set = peer->kind == CLIENT_SOCKET;
        command.is_farewell = request->kind != REQUEST_HEARTBEAT;
    }
    return command;
}

uint64_t storm_peer_send(struct cluster *cluster, const struct storm_peer *peer,
                         const struct model_request *request)
{
    struct gossip_command command = {.wait = request->wait, .is_abandoned = request->is_abandoned};
    struct span scope = span_of(MODEL_SCOPE, request->is_scoped ? sizeof(MODEL_SCOPE) : 0);
    struct gossip_registration registration;

    if (model_is_registration(request->kind)) {
        registration = registration_of(cluster, peer, request);
        registration.permit.scope = scope;
        command.kind = GOSSIP_REGISTER;
        command.registration = &registration;
    } else {
        command.kind = GOSSIP_TELL_HOME;
        command.to_home = home_command_of(peer, request);
        command.to_home.permit.scope = scope;
    }
    model_request(cluster_world(cluster), peer->id, request);
    return cluster_ask_all(cluster, request->node, &command, 1);
}

static void peer_name(struct storm *storm, struct storm_peer *peer, struct random *random)
{
    uint8_t seed[KEY_SEED_BYTES];

    snprintf(peer->id, sizeof(peer->id), "client-%zu", storm->peer_names++);
    random_fill(random, peer->token_hash, sizeof(peer->token_hash));
    if (peer->kind != CLIENT_KEY)
        return;
    random_fill(random, seed, sizeof(seed));
    key_pair_from_seed(seed, &peer->key);
    memcpy(peer->id, "ed25519:", 8);
    for (size_t i = 0; i < sizeof(peer->key.public.bytes); i++)
        snprintf(peer->id + 8 + 2 * i, 3, "%02x", peer->key.public.bytes[i]);
}

static uint64_t deliver(struct storm *storm, struct storm_client *client,
                        const struct model_request *request)
{
    if (model_peer_named(storm->world, client->peer->id)->write_count == WRITES_MAX - 1)
        peer_name(storm, client->peer, &client->random);
    return storm_peer_send(storm->cluster, client->peer, request);
}

void storm_peer_read(struct storm *storm, struct storm_unread *unread)
{
    const struct node *node = &storm->world->nodes[unread->request.node];

    if (node->core == NULL || node->lives != unread->life)
        return;
    if (node->is_paused) {
        storm_schedule(storm, &unread->event, storm->world->now_us + THAW_POLL_US);
        return;
    }
    uint64_t request = deliver(storm, unread->client, &unread->request);
    if (!unread->request.is_abandoned)
        unread->client->request = request;
}

static void send_to(struct storm *storm, struct storm_client *client, size_t node)
{
    client->sent.node = node;
    client->life = storm->world->nodes[node].lives;
    client->sent_us = storm->world->now_us;
    client->is_waiting = true;
    client->request = 0;
    if (!storm->world->nodes[node].is_paused) {
        client->request = deliver(storm, client, &client->sent);
        return;
    }
    client->unread =
        (struct storm_unread){{.kind = EVENT_UNREAD}, client, client->sent, client->life};
    storm_peer_read(storm, &client->unread);
}

/* --- Choosing requests --- */

/* Only the program has a self-certifying peer's key, or the connection that keeps a peer alive. */
static bool can_register(const struct storm_client *client)
{
    return !is_operator(client) || client->peer->kind == CLIENT_PLAIN ||
           client->peer->kind == CLIENT_TOKEN;
}

static enum request_kind choose_write(const struct storm *storm, struct storm_client *client)
{
    static const enum request_kind writes[] = {REQUEST_UPDATE, REQUEST_UPDATE, REQUEST_REPEAT,
                                               REQUEST_DEREGISTER, REQUEST_CLOSE};
    bool can_close = client->peer->kind == CLIENT_SOCKET && !is_operator(client);

    if (operator_count(storm) > 0 &&
        random_chance(&client->random, is_operator(client) ? 0.7 : 0.3))
        return REQUEST_REPORT;
    return writes[random_below(&client->random, can_close ? 5 : 4)];
}

/* After the faults, clients only keep their peers alive, so that no write covers up an error. */
static enum request_kind choose_kind(const struct storm *storm, struct storm_client *client)
{
    enum request_kind kind = client->next;

    if (!client->is_registered && !is_operator(client))
        return REQUEST_UPDATE;
    if (kind == 0 && (storm->is_healed || !random_chance(&client->random, client->write_chance)))
        return REQUEST_HEARTBEAT;
    if (kind == 0)
        kind = choose_write(storm, client);
    if (model_is_registration(kind) && !can_register(client))
        return REQUEST_REPORT;
    return kind == REQUEST_REPEAT && client->sent.port == 0 ? REQUEST_UPDATE : kind;
}

/* There are few different changes, so many of them repeat what the peer already has. */
static struct health_change choose_change(struct random *random)
{
    static const struct health_change changes[] = {
        {.state = HEALTH_HEALTHY, .weight = 1},
        {.state = HEALTH_UNHEALTHY},
        {.state = HEALTH_UNHEALTHY, .is_kept = true, .weight = 2},
        {.maintenance = MAINTENANCE_ON},
        {.maintenance = MAINTENANCE_OFF, .weight = WEIGHT_REGISTERED},
        {.state = HEALTH_HEALTHY, .maintenance = MAINTENANCE_ON},
    };

    return changes[random_below(random, sizeof(changes) / sizeof(*changes))];
}

static void choose_request(const struct storm *storm, struct storm_client *client,
                           enum request_kind kind)
{
    static const uint32_t waits[] = {WAIT_NONE, WAIT_NEARBY, WAIT_NEARBY, WAIT_ALL, 1, 2, 3};
    struct model_request *request = &client->sent;

    if (kind == REQUEST_UPDATE)
        request->port = client->peer->port = (uint16_t)(client->peer->port % UINT16_MAX + 1);
    *request = (struct model_request){.kind = kind,
                                      .port = request->port,
                                      .ttl_s = (uint32_t)setting(storm->settings, SET_TTL_S)};
    if (operator_count(storm) == 0 || kind == REQUEST_HEARTBEAT || kind >= REQUEST_CLOSE)
        return;
    if (kind == REQUEST_REPORT)
        request->change = choose_change(&client->random);
    request->wait = waits[random_below(&client->random, sizeof(waits) / sizeof(*waits))];
    if (kind == REQUEST_DEREGISTER && !is_operator(client) && request->port % 2 == 0)
        request->change.reason = span_of_text(LOSS_STOPPED);
    request->is_scoped = is_operator(client) && random_chance(&client->random, 0.3) &&
                         (!model_is_registration(kind) || model_is_in_scope(request->port));
}

/* A client with a connection waits for as long as that is open. */
static bool has_timeout(const struct storm *storm, const struct storm_client *client)
{
    return operator_count(storm) > 0 &&
           (client->peer->kind != CLIENT_SOCKET || is_operator(client));
}

/* Returns a node that considers itself the peer's home, or SIZE_MAX. */
static size_t choose_home(const struct storm *storm, struct storm_client *client)
{
    size_t first = random_below(&client->random, storm->nodes);

    for (size_t i = 0; i < storm->nodes && client->peer->kind != CLIENT_SOCKET; i++) {
        size_t node = (first + i) % storm->nodes;

        if (cluster_peer_home(storm->cluster, node, client->peer->id) == node &&
            storm_can_act(storm, node))
            return node;
    }
    return SIZE_MAX;
}

static size_t choose_node(const struct storm *storm, struct storm_client *client)
{
    bool moves = client->must_move || random_chance(&client->random, client->move_chance);
    size_t node = client->connected;

    if (is_operator(client) && client->sent.kind == REQUEST_HEARTBEAT)
        return client->peer->clients->is_silent ? SIZE_MAX : choose_home(storm, client);
    if (node == SIZE_MAX || (moves && client->sent.kind != REQUEST_CLOSE))
        node = random_below(&client->random, storm->nodes);
    /* A frozen node still accepts connections. */
    if (cluster_is_running(storm->cluster, node) && storm->world->nodes[node].is_paused &&
        has_timeout(storm, client) && !client->unread.event.entry.place)
        return node;
    return storm_can_act(storm, node) ? node : storm_pick(storm, &client->random);
}

void storm_peer_prompt(struct storm *storm, struct storm_client *client, enum request_kind kind,
                       bool must_move)
{
    uint64_t delay_us = (uint64_t)QUICK_MIN_US << random_below(&client->random, 10);

    client->next = kind;
    client->must_move = must_move;
    heap_move(&storm->schedule, &client->event.entry, storm->world->now_us + delay_us);
}

static void send_next(struct storm *storm, struct storm_client *client)
{
    struct storm_client *other =
        &client->peer->clients[random_below(&client->random, 1 + operator_count(storm))];

    choose_request(storm, client, choose_kind(storm, client));
    size_t node = choose_node(storm, client);
    client->next = 0;
    client->must_move = false;
    if (node == SIZE_MAX)
        return;
    send_to(storm, client, node);
    if (other != client && client->sent.kind != REQUEST_HEARTBEAT && !storm->is_healed &&
        random_chance(&client->random, 0.5))
        storm_peer_prompt(storm, other, choose_write(storm, other), true);
}

/* --- Replies --- */

static void time_out(struct storm *storm, struct storm_client *client)
{
    size_t node = storm_pick(storm, &client->random);

    if (node == SIZE_MAX)
        return;
    client->unread.request.is_abandoned = true;
    send_to(storm, client, node);
}

/* Handles the reply, a timeout, or the loss of the node. */
static void read_reply(struct storm *storm, struct storm_client *client)
{
    struct answer answer =
        client->request != 0 ? cluster_answer(storm->cluster, client->request) : (struct answer){0};
    const struct node *node = &storm->world->nodes[client->sent.node];
    enum request_kind kind = client->sent.kind;
    size_t old = client->connected;

    if (!answer.is_done && node->core != NULL && node->lives == client->life) {
        if (has_timeout(storm, client) && storm->world->now_us >= client->sent_us + TIMEOUT_US)
            time_out(storm, client);
        return;
    }
    client->is_waiting = false;
    if (kind == REQUEST_CLOSE_OLD || kind == REQUEST_REPORT)
        return;
    bool is_ok = answer.is_done && answer.result == RESULT_OK;
    if (kind == REQUEST_DEREGISTER || kind == REQUEST_CLOSE) {
        client->is_registered = false;
        client->connected = SIZE_MAX;
    } else if (is_ok || kind != REQUEST_HEARTBEAT || answer.result == RESULT_UNKNOWN_PEER) {
        client->is_registered = is_ok;
    }
    if (!is_ok || !client->is_registered)
        return;
    client->connected = client->sent.node;
    if (client->peer->kind == CLIENT_SOCKET && old != SIZE_MAX && old != client->connected &&
        storm_can_act(storm, old)) {
        choose_request(storm, client, REQUEST_CLOSE_OLD);
        send_to(storm, client, old);
    }
}

/* Returns the time until the next request. A write is often followed at once by another one. */
static uint64_t pause_us(const struct storm *storm, struct storm_client *client)
{
    double every_s = setting(storm->settings, SET_HEARTBEAT_S);
    enum request_kind kind = client->sent.kind;

    if (!storm->is_healed && kind != REQUEST_HEARTBEAT &&
        random_chance(&client->random, client->move_chance / 3)) {
        client->next = choose_write(storm, client);
        return QUICK_MIN_US + random_below(&client->random, QUICK_MAX_US - QUICK_MIN_US);
    }
    if (!is_operator(client) && (kind == REQUEST_DEREGISTER || kind == REQUEST_CLOSE))
        every_s *= 1 + (double)random_below(&client->random, ABSENT_BEATS);
    return (uint64_t)(1e6 * every_s * (0.9 + 0.2 * random_unit(&client->random)));
}

void storm_peer_step(struct storm *storm, struct storm_client *client)
{
    uint64_t now_us = storm->world->now_us;

    if (!client->is_waiting && !client->is_silent)
        send_next(storm, client);
    if (client->is_waiting)
        read_reply(storm, client);
    else /* the client is silent, or no node is running */
        client->sent.kind = REQUEST_HEARTBEAT;
    if (client->is_waiting)
        storm_schedule(storm, &client->event, now_us + QUICK_MAX_US + (now_us - client->sent_us));
    else
        storm_schedule(storm, &client->event, now_us + pause_us(storm, client));
}

static void client_start(struct storm *storm, struct storm_client *client, size_t number)
{
    static const double move_chances[] = {1, 0.2, 1, 0}, write_chances[] = {0.4, 0.1, 0.03};

    client->event.kind = EVENT_CLIENT;
    client->random = random_stream(storm->seed, 'C' + ((uint64_t)number << 8));
    client->move_chance = move_chances[random_below(&client->random, 4)];
    client->write_chance = write_chances[random_below(&client->random, 3)];
    client->connected = SIZE_MAX;
    double first_s = setting(storm->settings, SET_HEARTBEAT_S) * random_unit(&client->random);
    storm_schedule(storm, &client->event, storm->world->now_us + (uint64_t)(1e6 * first_s));
}

void storm_peers_start(struct storm *storm)
{
    size_t peer_count = setting_count(storm->settings, SET_PEERS), each = 1 + operator_count(storm);

    cluster_set_large_share(storm->cluster, setting(storm->settings, SET_LARGE_METADATA));
    storm->client_count = peer_count * each;
    storm->peers = memory_new(peer_count, sizeof(*storm->peers));
    storm->clients = memory_new(storm->client_count, sizeof(*storm->clients));
    for (size_t i = 0; i < storm->client_count; i++) {
        storm->clients[i].peer = &storm->peers[i / each];
        client_start(storm, &storm->clients[i], i);
    }
    for (size_t i = 0; i < peer_count; i++) {
        struct storm_peer *peer = &storm->peers[i];

        peer->kind = (enum client_kind)(i % CLIENT_KINDS);
        peer->clients = &storm->clients[i * each];
        peer_name(storm, peer, &peer->clients->random);
    }
}

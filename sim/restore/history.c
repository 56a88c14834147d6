// SPDX-License-Identifier: Apache-2.0
/* history.c - stops and starts nodes, and records what their clients were told meanwhile */
#include "sim/restore/history.h"

#include <stdio.h>

#include "gossip/health/placement.h"
#include "gossip/wire/peer_health.h"
#include "sim/base/memory.h"

enum { CHECK_PLACES = 256, CHECK_INTERVAL_S = 60, CHECK_US = 4000, CHECK_STATUS = 200 };
enum { FIRST_PORT = 10000, STEP_MS = 1000, BOOT_MS = 10000 };

struct history_check {
    struct heap_entry done; /* must be first, because check_finish casts it */
    uint64_t number;
    unsigned result;
};

uint64_t history_now_ms(const struct history *history)
{
    return cluster_now_us(history->cluster) / 1000;
}

static bool are_connected(const struct history *history, size_t a, size_t b)
{
    return a == b || (history->nodes[a].network_ms == 0 && history->nodes[b].network_ms == 0);
}

static void command_send(struct history *history, size_t node, struct gossip_command *command)
{
    struct cluster *cluster = history->cluster;

    gossip_command(cluster_core(cluster, node), cluster_time(cluster, node), &command, 1);
    cluster_drain(cluster, node);
}

/* --- Health checks --- */

static struct history_check *check_cancel(struct history *history, size_t peer, size_t node)
{
    struct history_check *check = &history->checks[peer * HISTORY_NODES + node];

    if (check->done.place)
        heap_remove(&cluster_world(history->cluster)->heap, &check->done);
    return check;
}

static bool check_start(struct guest *guest, size_t node, const struct gossip_event *event)
{
    struct history *history = (struct history *)guest;
    struct world *world = cluster_world(history->cluster);
    struct record record;

    if (event->kind != GOSSIP_EVENT_CHECK)
        return false;
    statement_record_of(event->check.record, &record);
    struct history_check *check =
        check_cancel(history, intern_add(&world->peer_ids, record.peer.peer_id), node);
    bool passes = are_connected(history, node, record.peer.port % HISTORY_NODES);
    *check = (struct history_check){.done.kind = HEAP_GUEST,
                                    .number = event->check.number,
                                    .result = passes ? CHECK_STATUS : SEEN_SILENT};
    if (check->number != 0)
        heap_insert(&world->heap, &check->done, world->now_us + CHECK_US);
    return false;
}

static void check_finish(struct guest *guest, struct heap_entry *entry)
{
    struct history *history = (struct history *)guest;
    const struct history_check *check = (struct history_check *)entry;
    size_t index = (size_t)(check - history->checks);
    struct gossip_check_result result = {.peer_id =
                                             span_of_text(history->peers[index / HISTORY_NODES].id),
                                         .number = check->number,
                                         .result = check->result,
                                         .has_connected = check->result == CHECK_STATUS};

    command_send(history, index % HISTORY_NODES,
                 &(struct gossip_command){.kind = GOSSIP_CHECK_RESULT, .check = result});
}

/* --- Writes --- */

/* Returns true if the node has acknowledged the write. */
static bool write_send(struct history *history, size_t node, struct history_peer *peer,
                       struct gossip_command command)
{
    struct cluster *cluster = history->cluster;
    uint64_t limit_ms = history_now_ms(history) + HISTORY_MINUTE_MS;

    command.request = world_request(cluster_world(cluster));
    command.wait = WAIT_NEARBY;
    command_send(history, node, &command);
    while (!cluster_answer(cluster, command.request).is_done && history_now_ms(history) < limit_ms)
        history_run_for(history, 1);
    assert(cluster_answer(cluster, command.request).is_done);
    if (cluster_answer(cluster, command.request).result != RESULT_OK)
        return false;
    peer->is_deregistered = command.kind != GOSSIP_REGISTER;
    peer->written_ms = history_now_ms(history);
    for (size_t i = 0; i < HISTORY_NODES; i++) {
        peer->is_witness[i] = cluster_is_running(cluster, i) && are_connected(history, node, i);
        peer->is_saved[i] = false;
    }
    return true;
}

/* The service runs on the node's host, which its port identifies. */
static void peer_register(struct history *history, size_t node, struct history_peer *peer)
{
    struct gossip_registration registration = cluster_registration(peer->id, HISTORY_TTL_S);
    struct health health = {.by = cluster_tag(history->cluster, node),
                            .since_ms = cluster_time(history->cluster, node).wall_ms,
                            .at = {ADDR_IPV4, {10, 9, 8, 7}, 0},
                            .path = span_of_text("/"),
                            .interval_s = CHECK_INTERVAL_S};
    uint8_t data[OBSERVED_MAX_BYTES];

    history->last_port += HISTORY_NODES;
    registration.peer.port = health.at.port = (uint16_t)(history->last_port + node);
    registration.peer.is_permanent = peer->is_permanent;
    registration.peer.placement.origin = placement_origin(health.by);
    registration.peer.placement.is_pinned = !peer->can_move;
    registration.seen = health_write(&health, data);
    if (!write_send(
            history, node, peer,
            (struct gossip_command){.kind = GOSSIP_REGISTER, .registration = &registration}))
        return;
    peer->port = health.at.port;
    peer->home = node;
    peer->has_home_disk = true;
}

static void group_deregister(struct history *history, size_t node, size_t group)
{
    for (size_t i = 0; i < HISTORY_GROUP; i++) {
        struct history_peer *peer = &history->peers[group * HISTORY_GROUP + i];
        struct command command = {.kind = COMMAND_DEREGISTER, .peer_id = span_of_text(peer->id)};

        (void)write_send(history, node, peer,
                         (struct gossip_command){.kind = GOSSIP_TELL_HOME, .to_home = command});
    }
}

void history_write(struct history *history, size_t node, size_t round)
{
    assert(round < HISTORY_ROUNDS);
    group_deregister(history, node, 2 * round);
    for (size_t i = 0; i < HISTORY_GROUP; i++)
        peer_register(history, node, &history->peers[(2 * round + 1) * HISTORY_GROUP + i]);
}

void history_deregister_rest(struct history *history, size_t node, size_t round)
{
    group_deregister(history, node, 2 * round + 1);
}

uint16_t history_listed_port(const struct history *history, size_t node,
                             const struct history_peer *peer)
{
    struct gossip_peer_info info;
    struct record record;

    if (!gossip_peer_find(cluster_core(history->cluster, node), span_of_text(peer->id), &info) ||
        !info.visible)
        return 0;
    statement_record_of(info.record, &record);
    return record.peer.port;
}

/* --- Nodes --- */

static void network_update(struct history *history)
{
    cluster_uncut(history->cluster);
    for (size_t node = 0; node < HISTORY_NODES; node++)
        if (history->nodes[node].network_ms != 0)
            cluster_isolate(history->cluster, node);
}

void history_run_for(struct history *history, uint64_t ms)
{
    for (uint64_t step_ms; ms > 0; ms -= step_ms) {
        step_ms = ms < STEP_MS ? ms : STEP_MS;
        cluster_run_for(history->cluster, step_ms);
        for (struct history_node *it = history->nodes; it < history->nodes + HISTORY_NODES; it++)
            if (it->network_ms != 0 && it->network_ms <= history_now_ms(history)) {
                it->network_ms = 0;
                network_update(history);
            }
    }
}

void history_stop(struct history *history, size_t node)
{
    for (size_t i = 0; i < HISTORY_PEERS; i++) {
        struct history_peer *peer = &history->peers[i];

        peer->is_saved[node] |= history_listed_port(history, node, peer) == peer->port;
        (void)check_cancel(history, i, node);
    }
    history->nodes[node].stopped_ms = history_now_ms(history);
    cluster_crash(history->cluster, node);
}

void history_start(struct history *history, size_t node, unsigned start)
{
    struct history_node *it = &history->nodes[node];

    it->start = start;
    it->started_ms = history_now_ms(history);
    it->network_ms = start & START_LATE_NETWORK ? it->started_ms + HISTORY_MINUTE_MS : 0;
    network_update(history);
    if (start & START_OLD_DATE)
        cluster_set_clock(history->cluster, node,
                          BOOT_MS - (int64_t)(it->started_ms - it->stopped_ms));
    for (size_t i = 0; i < HISTORY_PEERS && (start & START_EMPTY); i++) {
        struct history_peer *peer = &history->peers[i];

        peer->is_witness[node] = peer->is_saved[node] = false;
        peer->has_home_disk &= peer->home != node;
    }
    cluster_restart(history->cluster, node, start & START_EMPTY ? DISK_NONE : DISK_LATEST);
}

void history_boot_alone(struct history *history, size_t node, bool reaches_hosts)
{
    struct history_node *it = &history->nodes[node];
    uint64_t run_ms = HISTORY_TTL_S * UINT64_C(2000);

    history_start(history, node, 0);
    it->has_booted_alone = true;
    it->has_reached_hosts = reaches_hosts;
    it->network_ms = reaches_hosts ? 0 : it->started_ms + run_ms;
    history_run_for(history, run_ms);
    history_stop(history, node);
}

static void history_free(struct guest *guest)
{
    struct history *history = (struct history *)guest;

    for (size_t i = 0; i < (size_t)HISTORY_PEERS * HISTORY_NODES; i++)
        (void)check_cancel(history, i / HISTORY_NODES, i % HISTORY_NODES);
    free(history->checks);
    free(history);
}

struct history *history_new(struct cluster *cluster)
{
    struct history *history = memory_new(1, sizeof *history);
    struct world *world = cluster_world(cluster);

    history->guest = (struct guest){check_start, check_finish, history_free};
    history->cluster = cluster;
    history->checks = memory_new((size_t)HISTORY_PEERS * HISTORY_NODES, sizeof *history->checks);
    history->last_port = FIRST_PORT;
    world->guest = &history->guest;
    world->config.check_places = CHECK_PLACES;
    world->config.takes_over_checks = true;
    for (size_t node = 0; node < HISTORY_HOMES; node++)
        cluster_start(cluster, node);
    history_run_for(history, HISTORY_MINUTE_MS);
    for (size_t i = 0; i < HISTORY_PEERS; i++) {
        struct history_peer *peer = &history->peers[i];
        size_t home = i / HISTORY_KINDS % HISTORY_HOMES;

        peer->is_permanent = i & 1;
        peer->can_move = i & 2;
        snprintf(peer->id, sizeof peer->id, "%s-%s-n%zu-%zu",
                 peer->is_permanent ? "permanent" : "checked",
                 peer->can_move ? "movable" : "pinned", home, i / HISTORY_GROUP);
        (void)intern_add(&world->peer_ids, span_of_text(peer->id)); /* its number is `i` */
        peer_register(history, home, peer);
    }
    /* The limits on memory follow from the TTLs that the cluster has been given. */
    (void)cluster_register_ttl(cluster, 0, "plain", HISTORY_TTL_S);
    history_run_for(history, 10 * HISTORY_MINUTE_MS);
    return history;
}

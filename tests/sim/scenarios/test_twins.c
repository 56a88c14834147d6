// SPDX-License-Identifier: Apache-2.0
/* test_twins.c - invariant I15: the same operations give the same logs, no matter how the network
 * delivers them
 *
 * Runs two simulations with the same nodes, keys, starts and client commands, each command at the
 * same microsecond. One network delivers packets once and in order, while the other loses, repeats
 * and reorders them. After the faults, both must end with the same logs and show the same peers. */
#include "sim/base/random.h"
#include "sim/checks/check.h"
#include "sim/cluster/cluster_impl.h"

#include <criterion/criterion.h>
#include <inttypes.h>
#include <stdio.h>

enum {
    PEERS_PER_NODE = 4,
    BEGIN_MS = 20000, /* all nodes join before this time, without faults */
    END_MS = 50000,
    OPERATION_EVERY_MS = 25,
    SHARED = 8, /* number of peers that are registered on two nodes at the same time */
    SHARED_TTL_S = 300,
    PART_MS = 8000, /* time to delete the losing record of a peer that is registered twice */
    SETTLE_MS = 60000,
};

/* Runs a random client command. Each peer stays on one node and never repeats a registration, so
 * that its operations do not depend on what the network delivers. */
static void operate(struct cluster *cluster, struct random *random)
{
    uint64_t number = random_below(random, PEERS_PER_NODE * cluster_nodes(cluster));
    size_t home = number % cluster_nodes(cluster);
    uint32_t ttl_s = PEER_TTL_MIN_S + (uint32_t)random_below(random, 20);
    char id[24];

    snprintf(id, sizeof(id), "twin-%" PRIu64, number);
    struct gossip_registration registration = cluster_registration(id, ttl_s);
    registration.peer.port = (uint16_t)(cluster_now_us(cluster) / 1000);
    uint64_t choice = random_below(random, 5);
    /* A request for an unknown peer would wait for the other nodes. */
    switch (cluster_sees_peer(cluster, home, id) ? choice : 2) {
    case 0: cluster_ask_deregister(cluster, home, id); break;
    case 1: cluster_ask_heartbeat(cluster, home, id); break;
    default: cluster_ask_register_as(cluster, home, &registration); break;
    }
}

/* Registers a peer on two home nodes in the same microsecond, so that only the order of the nodes
 * decides which record wins. Nothing is registered afterwards, or the versions would depend on when
 * the losing node learns of the other record. */
static void register_at_two(struct cluster *cluster, size_t number)
{
    size_t nodes = cluster_nodes(cluster);
    char id[24];

    snprintf(id, sizeof(id), "shared-%zu", number);
    cluster_ask_register(cluster, number % nodes, id, SHARED_TTL_S);
    cluster_ask_register(cluster, (number + 1 + number / nodes) % nodes, id, SHARED_TTL_S);
}

static void run_until(struct cluster *cluster, uint64_t at_us)
{
    while (cluster_step(cluster, at_us))
        ;
}

/* Keep packet loss low. Otherwise live nodes might be accused and their peers hidden, but both
 * simulations must end with the same peers. */
static struct network_faults wild_faults(const struct cluster *cluster)
{
    struct network_faults faults = cluster_faults(cluster);

    faults.loss = 0.05;
    faults.duplicate = 0.3;
    faults.reorder = 0.3;
    faults.reorder_us = 40000;
    return faults;
}

static struct cluster *live(uint64_t seed, size_t nodes, bool is_wild)
{
    struct random random = random_stream(seed, 't');
    struct cluster *cluster = cluster_new(&(struct cluster_options){
        .nodes = nodes, .seed = seed, .network_seed = seed + 1 + is_wild});
    struct network_faults faults = wild_faults(cluster);

    cluster_boot(cluster);
    run_until(cluster, BEGIN_MS * 1000);
    if (is_wild)
        cluster_set_faults(cluster, &faults);
    for (uint64_t at_ms = BEGIN_MS; at_ms < END_MS; at_ms += OPERATION_EVERY_MS) {
        run_until(cluster, at_ms * 1000);
        operate(cluster, &random);
    }
    for (size_t i = 0; i < SHARED; i++)
        register_at_two(cluster, i);
    run_until(cluster, (END_MS + PART_MS) * 1000);
    cluster_set_faults(cluster, NULL);
    run_until(cluster, (END_MS + SETTLE_MS) * 1000);
    return cluster;
}

static bool is_same_log(const struct gossip_log_info *a, const struct gossip_log_info *b)
{
    return a->applied == b->applied && a->live_count == b->live_count &&
           a->head_version == b->head_version && a->state == b->state;
}

static bool are_logs_equal(const struct world *calm, struct world *wild, size_t node)
{
    const struct gossip *core = wild->nodes[node].core;
    struct gossip_log_info log, other;
    size_t count = gossip_log_count(calm->nodes[node].core);

    for (size_t i = 0; i < count; i++) {
        gossip_log_at(calm->nodes[node].core, i, &log);
        if (gossip_log_find(core, log.home, log.epoch, &other) && is_same_log(&log, &other))
            continue;
        check_failed(wild, node, I15,
                     "the log of n%zd is at %" PRIu64 " in order, and at %" PRIu64 " out of order",
                     (ssize_t)world_node_of_tag(calm, log.home), log.applied, other.applied);
        return false;
    }
    if (gossip_log_count(core) == count)
        return true;
    check_failed(wild, node, I15, "%zu logs in order, %zu out of order", count,
                 gossip_log_count(core));
    return false;
}

static bool are_views_equal(const struct world *calm, struct world *wild, size_t node)
{
    struct gossip_status a, b;

    gossip_status_now(calm->nodes[node].core, &a);
    gossip_status_now(wild->nodes[node].core, &b);
    if (a.view_digest[0] == b.view_digest[0] && a.view_digest[1] == b.view_digest[1])
        return true;
    check_failed(wild, node, I15,
                 "%" PRIu64 " peers are visible in order, %" PRIu64 " out of order",
                 a.peers_visible, b.peers_visible);
    return false;
}

static bool are_equal(struct cluster *calm, struct cluster *wild)
{
    bool is_equal = true;

    check_asked(cluster_world(wild), I15);
    for (size_t i = 0; i < cluster_nodes(calm); i++)
        is_equal = are_logs_equal(cluster_world(calm), cluster_world(wild), i) &&
                   are_views_equal(cluster_world(calm), cluster_world(wild), i) && is_equal;
    return is_equal;
}

Test(twins, the_same_operations_in_any_order_give_the_same_logs)
{
    for (uint64_t seed = 1; seed <= 3; seed++) {
        struct cluster *calm = live(seed, 3 + 2 * seed, false);
        struct cluster *wild = live(seed, 3 + 2 * seed, true);

        cr_assert(are_equal(calm, wild), "seed %lu", (unsigned long)seed);
        cr_assert(cluster_check(calm) && cluster_check(wild));
        cluster_free(calm);
        cluster_free(wild);
    }
}

Test(twins, one_operation_more_is_caught)
{
    struct cluster *calm = live(4, 3, false), *wild = live(4, 3, true);

    cr_assert_eq(cluster_register(wild, 1, "one more"), RESULT_OK);
    cr_assert_not(are_equal(calm, wild));
    cluster_failures(wild);
    cluster_free(calm);
    cluster_free(wild);
}

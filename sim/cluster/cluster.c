// SPDX-License-Identifier: Apache-2.0
/* cluster.c - creates a cluster, and starts and stops its nodes */
#include "sim/cluster/cluster.h"

#include "sim/base/memory.h"
#include "sim/checks/check.h"
#include "sim/checks/checks.h"
#include "sim/cluster/cluster_impl.h"
#include "sim/cluster/flap.h"
#include "sim/host/drive.h"
#include "sim/host/host.h"
#include "sim/host/life.h"

#include <assert.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

/* --- Creating and freeing --- */

static uint32_t us_of_ms(double ms)
{
    return ms > 0 ? (uint32_t)(ms * 1000) : 0;
}

static uint64_t choose_seed(const struct cluster_options *options)
{
    const char *given = getenv("AURORA_SEED");

    /* aurora-node reads host names from the same variable. */
    if (given != NULL && *given != '\0' && given[strspn(given, "0123456789")] == '\0' &&
        !options->has_final_seed)
        return strtoull(given, NULL, 10);
    return options->seed ? options->seed : 1;
}

static struct network_faults faults_of(const struct cluster_options *options)
{
    return (struct network_faults){
        .latency_us = us_of_ms(options->latency_ms != 0 ? options->latency_ms : 1),
        .latency_sigma = options->latency_sigma,
        .latency_pareto = options->latency_pareto,
        .bandwidth_bytes_per_s = options->bandwidth_bytes_per_s,
        .queue_packets = options->queue_packets,
        .jitter_us = us_of_ms(options->jitter_ms),
        .loss = options->loss,
        .burst_enter = options->burst_enter,
        .burst_leave = options->burst_leave,
        .burst_loss = options->burst_loss,
        .duplicate = options->duplicate,
        .reorder = options->reorder,
        .flip = options->flip,
        .hides_refusals = options->hides_refusals,
        .false_refusal = options->false_refusal,
    };
}

struct cluster *cluster_new(const struct cluster_options *options)
{
    struct cluster *cluster = memory_new(1, sizeof(*cluster));
    double spread_ms = options->start_spread_ms != 0 ? options->start_spread_ms : 100;
    struct world_options world = {
        .nodes = options->nodes ? options->nodes : 3,
        .seeds = options->seeds ? options->seeds : 1,
        .seed = choose_seed(options),
        .network_seed = options->network_seed,
        .cluster = options->name ? options->name : "world",
        .foreign = options->foreign,
        .processor = options->processor,
        .trace = options->trace,
        .has_no_memo = options->has_no_memo,
        .clock_us = options->clock_us,
        .config = options->config,
        .faults = faults_of(options),
    };

    cluster->world = world_new(&world);
    cluster->world->checks = checks_new(cluster->world);
    cluster->world->config.variant = gossip_variant(options->detector);
    cluster->start_spread_us = us_of_ms(spread_ms);
    cluster->random = random_stream(world.seed, 'l');
    return cluster;
}

void cluster_free(struct cluster *cluster)
{
    struct world *world = cluster->world;

    if (world->failures > world->failures_acknowledged) {
        fprintf(stderr, "seed %" PRIu64 ": %" PRIu64 " checks failed\n", world->options.seed,
                world->failures);
        abort();
    }
    for (size_t i = 0; i < world->options.nodes; i++)
        if (world->nodes[i].core != NULL)
            host_end(world, i, true);
    if (world->guest != NULL && world->guest->release != NULL)
        world->guest->release(world->guest);
    clients_free(cluster);
    flaps_free(world);
    checks_free(world->checks);
    world_free(world);
    free(cluster);
}

struct world *cluster_world(struct cluster *cluster)
{
    return cluster->world;
}

uint64_t cluster_seed(const struct cluster *cluster)
{
    return cluster->world->options.seed;
}

size_t cluster_nodes(const struct cluster *cluster)
{
    return cluster->world->options.nodes;
}

/* --- Time --- */

uint64_t cluster_now_us(const struct cluster *cluster)
{
    return cluster->world->now_us;
}

/* --- Starting and stopping nodes --- */

void cluster_start_all(struct cluster *cluster)
{
    for (size_t i = 0; i < cluster_nodes(cluster); i++)
        if (!cluster_is_running(cluster, i))
            cluster_start(cluster, i);
}

void cluster_start(struct cluster *cluster, size_t node)
{
    node_start(cluster->world, node, DISK_LATEST);
}

void cluster_crash(struct cluster *cluster, size_t node)
{
    host_stop(cluster->world, node);
}

void cluster_crash_all(struct cluster *cluster)
{
    for (size_t i = 0; i < cluster_nodes(cluster); i++)
        if (cluster_is_running(cluster, i))
            cluster_crash(cluster, i);
}

void cluster_restart(struct cluster *cluster, size_t node, enum disk disk)
{
    if (cluster_is_running(cluster, node))
        cluster_crash(cluster, node);
    node_start(cluster->world, node, disk);
}

void cluster_set_later(struct cluster *cluster, size_t node, bool is_later)
{
    assert(!cluster_is_running(cluster, node));
    cluster->world->nodes[node].is_later = is_later;
}

void cluster_start_copy(struct cluster *cluster, size_t from, size_t to)
{
    assert(from != to);
    if (cluster_is_running(cluster, to))
        cluster_crash(cluster, to);
    node_start_copy(cluster->world, from, to);
}

void cluster_copy_disk(struct cluster *cluster, size_t index)
{
    struct node *node = &cluster->world->nodes[index];

    drive_copy(cluster->world, node, &node->old_disk);
}

void cluster_leave(struct cluster *cluster, size_t node)
{
    assert(cluster_is_running(cluster, node));
    gossip_leave(cluster_core(cluster, node), cluster_time(cluster, node));
    cluster_drain(cluster, node);
}

bool cluster_is_running(const struct cluster *cluster, size_t node)
{
    return cluster->world->nodes[node].core != NULL;
}

struct gossip *cluster_core(struct cluster *cluster, size_t node)
{
    return cluster->world->nodes[node].core;
}

struct gossip_time cluster_time(struct cluster *cluster, size_t node)
{
    return world_time(cluster->world, node);
}

void cluster_drain(struct cluster *cluster, size_t node)
{
    host_drain(cluster->world, node);
}

uint64_t cluster_tag(const struct cluster *cluster, size_t node)
{
    return cluster->world->nodes[node].tag;
}

struct gossip_status cluster_status(const struct cluster *cluster, size_t node)
{
    struct gossip_status status = {0};

    if (cluster->world->nodes[node].core != NULL)
        gossip_status_now(cluster->world->nodes[node].core, &status);
    return status;
}

struct gossip_stats cluster_stats(const struct cluster *cluster)
{
    enum { NUMBERS = sizeof(struct gossip_stats) / sizeof(uint64_t) };
    uint64_t sum[NUMBERS] = {0}, own[NUMBERS];
    struct gossip_stats stats;

    static_assert(sizeof(sum) == sizeof(stats), "every field is a count");
    for (size_t i = 0; i < cluster_nodes(cluster); i++) {
        if (cluster->world->nodes[i].core == NULL)
            continue;
        memcpy(own, gossip_stats_now(cluster->world->nodes[i].core), sizeof(own));
        for (size_t k = 0; k < NUMBERS; k++)
            sum[k] += own[k];
    }
    memcpy(&stats, sum, sizeof(stats));
    return stats;
}

struct addr cluster_addr(const struct cluster *cluster, size_t node)
{
    return cluster->world->nodes[node].addr;
}

uint64_t cluster_epoch(const struct cluster *cluster, size_t node)
{
    return cluster->world->nodes[node].epoch;
}

/* --- Invariants --- */

bool cluster_check(struct cluster *cluster)
{
    struct world *world = cluster->world;

    for (size_t i = 0; i < world->options.nodes; i++)
        if (world->nodes[i].core != NULL)
            check_view(world, i);
    return cluster_failures(cluster) == 0;
}

bool cluster_check_settled(struct cluster *cluster)
{
    struct world *world = cluster->world;

    if (check_settle_rule(world) == I6) {
        check_views_equal(world, true);
        for (size_t i = 0; i < world->options.nodes; i++)
            if (world_is_present(world, i))
                check_logs_proved(world, i, true);
    }
    check_later(world);
    return cluster_check(cluster);
}

uint64_t cluster_failures(struct cluster *cluster)
{
    cluster->world->failures_acknowledged = cluster->world->failures;
    return cluster->world->failures;
}

uint64_t cluster_trace_hash(const struct cluster *cluster)
{
    return cluster->world->trace.hash;
}

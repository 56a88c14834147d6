// SPDX-License-Identifier: Apache-2.0
/* storm.c - runs a storm (a world with random faults): boot, faults, heal and convergence, with
 * measurements */
#include "sim/scenarios/storm_impl.h"

#include "sim/base/memory.h"
#include "sim/checks/bounds.h"
#include "sim/checks/check.h"
#include "sim/checks/checks.h"
#include "sim/checks/verdict.h"
#include "sim/cluster/cluster_impl.h"

#include <assert.h>

enum {
    HEARD_MS = 2000,
    QUIET_MS = 20000,
    RECHECK_MS = 10000,
    START_SPREAD_MOST_S = 15,
    /* How many polls, 100 ms apart, must find a seed stopped before it is started again. */
    SEED_DOWN_LOOKS = 50
};

/* --- Measurements --- */

static void take_sample(struct storm *storm)
{
    double *value = storm->cell->out->value;
    size_t at = storm->samples, running = 0;
    double alive = NAN, least = NAN, most = NAN;

    if (at >= STORM_SAMPLES)
        return;
    for (size_t i = 0; i < storm->nodes; i++) {
        if (!cluster_is_running(storm->cluster, i))
            continue;
        running++;
        alive = fmin(alive, cluster_status(storm->cluster, i).members_alive);
        least = fmin(least, (double)cluster_peers_visible(storm->cluster, i));
        most = fmax(most, (double)cluster_peers_visible(storm->cluster, i));
    }
    value[STORM_AT_S + at] = (double)(storm->world->now_us - storm->began_us) / 1e6;
    value[STORM_RUNNING + at] = (double)running;
    value[STORM_ALIVE_LEAST + at] = alive;
    value[STORM_PEERS_LEAST + at] = least;
    value[STORM_PEERS_MOST + at] = most;
    storm->samples++;
    storm_schedule(storm, &storm->sample, storm->world->now_us + storm->sample_every_us);
}

/* Returns the mean traffic of the running nodes since each of them started. */
static double bytes_per_node_s(const struct storm *storm)
{
    double bytes = 0, lived_s = 0;

    for (size_t i = 0; i < storm->nodes; i++) {
        if (!cluster_is_running(storm->cluster, i))
            continue;
        bytes += (double)cluster_status(storm->cluster, i).stats.bytes_out;
        lived_s += (double)(storm->world->now_us - storm->world->nodes[i].started_us) / 1e6;
    }
    return bytes / lived_s;
}

static void tell_measures(struct storm *storm)
{
    double *value = storm->cell->out->value, *visible = storm->visible_ms;
    size_t count = storm->visible_count;

    value[STORM_SECONDS] = (double)(storm->world->now_us - storm->began_us) / 1e6;
    value[STORM_FALSE_DEATHS] = (double)cluster_false_deaths(storm->cluster);
    value[STORM_BYTES_PER_NODE_S] = bytes_per_node_s(storm);
    value[STORM_LOOKED_AT] = (double)count;
    value[STORM_VISIBLE_P50_MS] = count ? percentile(visible, count, 50) : NAN;
    value[STORM_VISIBLE_P99_MS] = count ? percentile_told(visible, count, 99) : NAN;
    value[STORM_VISIBLE_MAX_MS] = count ? percentile(visible, count, 100) : NAN;
    if (storm->services != NULL) {
        value[STORM_MISROUTED_S] = services_wrong_traffic(storm->services).misrouted_s;
        value[STORM_MISSING_S] = services_wrong_traffic(storm->services).missing_s;
    }
}

/* --- Boot --- */

static void storm_start_node(struct storm *storm, size_t node)
{
    if (!cluster_is_running(storm->cluster, node))
        cluster_start(storm->cluster, node);
}

/* Starts the nodes at random times, while faults are already active. */
static void start_in_the_storm(struct storm *storm)
{
    double spread_s = (double)START_SPREAD_MOST_S * random_unit(&storm->random);

    spread_s *= random_unit(&storm->random);
    storm->starts = memory_new(cluster_nodes(storm->cluster), sizeof(*storm->starts));
    for (size_t i = 0; i < cluster_nodes(storm->cluster); i++) {
        struct storm_start *start = &storm->starts[i];
        double at_s = spread_s * random_unit(&storm->random);

        start->event.kind = EVENT_NODE_START;
        start->node = i;
        storm_schedule(storm, &start->event, storm->world->now_us + (uint64_t)(1e6 * at_s));
    }
}

void storm_add_others(const struct run *run, struct cluster_options *options)
{
    if (setting(&run->settings, SET_ADDRESS_REUSE) > 0)
        options->foreign = 1 + options->nodes / 4 + 1;
    options->nodes += options->foreign;
}

void storm_omit_faults(struct settings *settings, struct random *random)
{
    double chance = 0.6 * random_unit(random);

    for (enum setting i = SET_CUT; i < SETTINGS; i++)
        if (!random_chance(random, chance) && setting_info(i)->group == GROUP_FAULT &&
            !settings->is_given[i])
            settings->value[i] = 0;
}

static void boot(struct storm *storm)
{
    storm->began_us = storm->world->now_us;
    if (setting(storm->settings, SET_START) > 0)
        cell_boot(storm->cell, storm->cluster);
    else
        start_in_the_storm(storm);
    storm_clients_start(storm);
    storm->sample.kind = EVENT_SAMPLE;
    storm_schedule(storm, &storm->sample, storm->world->now_us);
}

/* --- Running scheduled events --- */

static void run_event(struct storm *storm, struct storm_event *event)
{
    switch (event->kind) {
    case EVENT_NODE_START: storm_start_node(storm, ((struct storm_start *)event)->node); break;
    case EVENT_FAULT_START: storm_fault_next(storm, (struct storm_source *)event); break;
    case EVENT_FAULT_END: storm_fault_over(storm, (struct fault *)event); break;
    case EVENT_CLIENT: storm_peer_step(storm, (struct storm_client *)event); break;
    case EVENT_UNREAD: storm_peer_read(storm, (struct storm_unread *)event); break;
    case EVENT_OPERATION: storm_operate(storm); break;
    case EVENT_LOOK: storm_look(storm); break;
    case EVENT_SAMPLE: take_sample(storm); break;
    }
}

/* Runs the world until end_us, including all scheduled events of the storm. */
static void storm_run_until(struct storm *storm, uint64_t end_us)
{
    while (storm->world->now_us < end_us || heap_next_us(&storm->schedule) <= end_us) {
        uint64_t next_us = heap_next_us(&storm->schedule);

        while (cluster_step(storm->cluster, next_us < end_us ? next_us : end_us))
            ;
        if (next_us <= end_us)
            run_event(storm, (struct storm_event *)heap_pop(&storm->schedule));
    }
}

/* Restarts seeds that stopped. A seed stops when it learns that a copy with the same key has run in
 * a later epoch, even if that copy is gone. An operator would restart the seed, because some nodes
 * may know only the seeds. When it rejoins, it learns of that epoch and begins a later one. */
static void start_seeds(struct storm *storm, unsigned *looks)
{
    size_t seeds = setting_count(storm->settings, SET_SEEDS), down = SIZE_MAX;

    for (size_t i = 0; i < seeds && i < storm->nodes; i++)
        if (!cluster_is_running(storm->cluster, i) && !storm->is_copy[i])
            down = i;
    *looks = down == SIZE_MAX ? 0 : *looks + 1;
    if (*looks < SEED_DOWN_LOOKS)
        return;
    storm_start_node(storm, down);
    *looks = 0;
}

/* Waits until all nodes agree, checking ten times a second. Clients stay active in the meantime. */
static bool wait_converged(struct storm *storm, uint64_t bound_ms)
{
    uint64_t end_us = storm->world->now_us + bound_ms * 1000;
    unsigned looks = 0;

    while (!cluster_holds_everywhere(storm->cluster, settled())) {
        if (storm->world->now_us >= end_us)
            return false;
        start_seeds(storm, &looks);
        storm_run_until(storm, storm->world->now_us + 100000);
    }
    return true;
}

static uint64_t hidden_ms(const struct storm *storm)
{
    bool are_clocks_wrong = setting(storm->settings, SET_CLOCK_SKEW) > 0 ||
                            setting(storm->settings, SET_CLOCK_JUMP_HOUR) > 0 ||
                            setting(storm->settings, SET_CLOCK_JUMP_DECADE) > 0;

    return are_clocks_wrong ? bound_hidden_us(&storm->world->config) / 1000 : 0;
}

/* After a restart of all nodes, a saved member that stays down is listed again until it has been
 * declared dead (gossip/membership/recall.c). Until then, it might have any peer. */
static void wait_absent_members_dead(struct storm *storm, size_t node)
{
    const struct world *world = storm->world;
    uint64_t end_us = world->now_us + bound_detect_us(&world->config, storm->nodes);
    size_t running_count = 0;

    for (size_t i = 0; i < storm->nodes; i++)
        running_count += cluster_is_running(storm->cluster, i);
    while (world->nodes[node].seen.voters > running_count && world->now_us < end_us)
        storm_run_until(storm, world->now_us + 100000);
}

/* A client registers again only after "unknown peer", so a converged node must be able to say it.
 * A malicious member can prevent that, by claiming writes that it never sends. */
static void check_unknown_peer(struct storm *storm)
{
    size_t node = random_below(&storm->random, storm->nodes);
    enum gossip_result result = RESULT_UNREACHABLE;

    for (size_t i = 0; i < storm->nodes; i++)
        if (storm->world->nodes[i].is_byzantine)
            return;
    if (!cluster_is_running(storm->cluster, node))
        return;
    for (int attempt = 0; attempt < 3 && result != RESULT_UNKNOWN_PEER; attempt++) {
        if (attempt > 0)
            wait_absent_members_dead(storm, node);
        result = cluster_heartbeat(storm->cluster, node, "never-registered");
    }
    if (result != RESULT_UNKNOWN_PEER)
        cell_late(storm->cell, I6, "node %zu has converged, but cannot rule out a peer", node);
}

/* Returns how long nodes may disagree again after they first agreed. When a record expires, an
 * older one from a dead home node can reappear on the nodes that have it, until its own ttl
 * ends. */
static uint64_t recheck_ms(const struct storm *storm)
{
    return RECHECK_MS + hidden_ms(storm) + (uint64_t)(setting(storm->settings, SET_TTL_S) * 1000);
}

static void convergence_failed(struct storm *storm, const char *what, uint64_t healed_us)
{
    /* Print which nodes disagree, and on what. */
    cluster_wait_everywhere(storm->cluster, settled(), 0);
    struct span id = divergence_find_peer(storm->world);
    cell_late(storm->cell, I6, "the cluster %s %.0f s after the faults ended%s%.*s", what,
              (double)(storm->world->now_us - healed_us) / 1e6,
              id.len > 0 ? "; nodes differ on peer " : "", (int)id.len, (const char *)id.data);
}

static void heal(struct storm *storm)
{
    double *value = storm->cell->out->value;
    uint64_t healed_us = storm->world->now_us;
    uint64_t bound_ms = bound_converge_us(&storm->world->config, storm->nodes, healed_us,
                                          (uint32_t)setting(storm->settings, SET_TTL_S)) /
                            1000 +
                        hidden_ms(storm);

    storm_faults_heal(storm);
    storm_service_heal(storm);
    storm->is_healed = true;
    checks_on_heal(storm->world);
    if (storm->operation.entry.place)
        heap_remove(&storm->schedule, &storm->operation.entry);
    value[STORM_BOUND_MS] = (double)bound_ms;
    value[STORM_CONVERGED_MS] = NAN;
    if (!wait_converged(storm, bound_ms)) {
        convergence_failed(storm, "had not converged", healed_us);
        return;
    }
    value[STORM_CONVERGED_MS] = (double)(storm->world->now_us - healed_us) / 1000;
    /* Even with equal views, some nodes may lack data in a later release's formats, which views do
     * not include. Give them time to fetch it. */
    if (setting(storm->settings, SET_UPGRADE) > 0) {
        storm_run_until(storm, storm->world->now_us + HEARD_MS * 1000);
        wait_converged(storm, bound_ms);
    }
    cluster_check_settled(storm->cluster);
    storm_run_until(storm, storm->world->now_us + QUIET_MS * 1000);
    if (!wait_converged(storm, recheck_ms(storm))) {
        convergence_failed(storm, "converged, but had diverged again", healed_us);
        return;
    }
    cluster_check_settled(storm->cluster);
    check_unknown_peer(storm);
}

void storm_live(struct cell *cell, struct cluster *cluster)
{
    struct storm *storm = memory_new(1, sizeof(*storm));
    double faults_s = setting(&cell->run->settings, SET_FAULTS_S);
    double whole_s = cell->run->duration_s;

    storm->cell = cell;
    storm->settings = &cell->run->settings;
    storm->nodes = cell->place.nodes;
    storm->seed = cluster_seed(cluster);
    storm->random = random_stream(storm->seed, 'x');
    storm->is_copy = memory_new(storm->nodes, sizeof(*storm->is_copy));
    storm->cluster = cluster;
    storm->world = cluster_world(cluster);
    storm->sample_every_us = (uint64_t)(1e6 * fmax(whole_s, 2 * faults_s) / STORM_SAMPLES);
    verdict_set_hazards(storm->world, storm_hazards(storm));
    storm_service_start_all(storm);
    boot(storm);
    storm_faults_start(storm);
    storm_run_until(storm, storm->began_us + (uint64_t)(1e6 * faults_s));
    heal(storm);
    storm_run_until(storm, storm->began_us + (uint64_t)(1e6 * whole_s));
    tell_measures(storm);
    storm_faults_free(storm);
    heap_free(&storm->schedule);
    free(storm->starts);
    free(storm->peers);
    free(storm->instances);
    free(storm->clients);
    free(storm->is_copy);
    free(storm->visible_ms);
    free(storm);
}

// SPDX-License-Identifier: Apache-2.0
/* cell.c - creates, runs and evaluates the worlds of a scenario */
#include "sim/scenarios/grid.h"

#include "sim/base/pool.h"

#include <assert.h>
#include <inttypes.h>
#include <math.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

enum { BOOT_BOUND_MS = 10 * 60 * 1000, POPULATED_MS = 5000 };
/* In clusters of at least this size, nodes know each other at the start, because joining would take
 * minutes of real time. */
enum { KNOWN_FROM = 1000 };

uint64_t cell_seed(const struct cell *cell, size_t repetition)
{
    struct random random = {cell->run->seed};

    /* Repetition 0 skips this loop and uses the run's seed unchanged, because that is the world
     * that people usually look at. */
    for (size_t i = 0; i < repetition; i++)
        random.state = random_next(&random);
    return random.state ? random.state : 1;
}

struct cluster *cell_cluster(struct cell *cell)
{
    const struct scenario *scenario = cell->run->scenario;
    struct gossip_config config;
    struct cluster_options options;

    cell->place = grid_place(cell->run, cell->index);
    options = (struct cluster_options){
        .nodes = cell->place.nodes,
        .seed = cell_seed(cell, cell->place.repetition),
        .has_final_seed = true,
        .config = &config,
        .trace = cell->run->trace,
        .clock_us = &cell->out->now_us,
    };
    settings_to_config(&cell->run->settings, &config);
    settings_to_cluster(&cell->run->settings, &options);
    options.detector = cell->place.detector;
    if (scenario->losses != NULL)
        options.loss = 0; /* the network loses nothing until cell_lose is called */
    if (scenario->change != NULL)
        scenario->change(cell->run, &options);
    return cluster_new(&options);
}

void cell_lose(const struct cell *cell, struct cluster *cluster)
{
    struct network_faults faults = cluster_faults(cluster);

    faults.loss = cell->place.loss;
    cluster_set_faults(cluster, &faults);
}

const void *cell_kind(const struct cell *cell)
{
    return grid_kind(cell->run, cell->place.kind);
}

bool cell_is_known(const struct cell *cell, size_t nodes)
{
    const struct settings *settings = &cell->run->settings;

    return setting(settings, SET_START) > 0 ||
           (nodes >= KNOWN_FROM && !settings->is_given[SET_START]);
}

bool cell_boot(struct cell *cell, struct cluster *cluster)
{
    if (cell_is_known(cell, cluster_nodes(cluster))) {
        cluster_boot_known(cluster);
        return true;
    }
    if (cluster_boot_within(cluster, BOOT_BOUND_MS) != CLUSTER_NEVER)
        return true;
    cell_late(cell, cell_settle_rule(cluster),
              "seed %" PRIu64 ": the nodes had not all discovered each other after %d s",
              cluster_seed(cluster), BOOT_BOUND_MS / 1000);
    outcome_void(cell->out, cell->run->scenario);
    return false;
}

void cell_live(struct cell *cell)
{
    const struct scenario *scenario = cell->run->scenario;
    struct cluster *cluster = cell_cluster(cell);

    if (scenario->losses != NULL && !scenario->starts_itself)
        cell_lose(cell, cluster);
    if (scenario->starts_itself || cell_boot(cell, cluster)) {
        if (scenario->quiet_ms > 0)
            cluster_run_for(cluster, scenario->quiet_ms);
        scenario->live(cell, cluster);
    }
    cell_end(cell, cluster);
}

void cell_populate(const struct cell *cell, struct cluster *cluster, uint32_t ttl_s,
                   uint64_t heartbeat_ms)
{
    char id[32];

    for (size_t i = 0; i < setting_count(&cell->run->settings, SET_PEERS); i++) {
        size_t home = i % cluster_nodes(cluster);

        snprintf(id, sizeof(id), "peer-%zu", i);
        cluster_register_ttl(cluster, home, id, ttl_s);
        if (heartbeat_ms > 0)
            cluster_client_start(cluster, id, heartbeat_ms, &home, 1, false);
    }
    cluster_run_for(cluster, POPULATED_MS);
}

enum invariant cell_settle_rule(struct cluster *cluster)
{
    return check_settle_rule(cluster_world(cluster));
}

double cell_settle(struct cell *cell, struct cluster *cluster, uint64_t bound_ms)
{
    uint64_t took_ms = cluster_wait_everywhere(cluster, settled(), bound_ms);

    if (took_ms != CLUSTER_NEVER)
        return (double)took_ms;
    cell_late(cell, cell_settle_rule(cluster),
              "seed %" PRIu64 ": the registry had not converged after %" PRIu64 " s",
              cluster_seed(cluster), bound_ms / 1000);
    return INFINITY;
}

static void outcome_note(struct outcome *out, const char *text)
{
    if (out->text[0] == '\0')
        snprintf(out->text, sizeof(out->text), "%s", text);
}

/* Adds to a counter without exceeding its maximum, which long runs can reach. */
static void add_count(uint32_t *sum, uint64_t more)
{
    uint64_t total = *sum + (more < UINT32_MAX ? more : UINT32_MAX);

    *sum = total < UINT32_MAX ? (uint32_t)total : UINT32_MAX;
}

void cell_end(struct cell *cell, struct cluster *cluster)
{
    struct world *world = cluster_world(cluster);
    struct outcome *out = cell->out;

    for (size_t i = 0; i < INVARIANTS; i++) {
        add_count(&out->broken[i], world->broken[i]);
        add_count(&out->asked[i], world->asked[i]);
    }
    if (cluster_failures(cluster) > 0)
        outcome_note(out, world->first_broken);
    if (!trace_flush(&world->trace))
        out->is_trace_lost = true;
    out->trace_hash = trace_mix(out->trace_hash, cluster_trace_hash(cluster));
    out->events += world->steps;
    out->now_us = cluster_now_us(cluster);
    cluster_free(cluster);
}

void outcome_void(struct outcome *out, const struct scenario *scenario)
{
    for (size_t i = 0; i < scenario->values; i++)
        out->value[i] = NAN;
}

void cell_late(struct cell *cell, enum invariant which, const char *format, ...)
{
    char text[FAILURE_MAX_BYTES];
    va_list arguments;

    va_start(arguments, format);
    vsnprintf(text, sizeof(text), format, arguments);
    va_end(arguments);
    cell->out->is_late = true;
    if (which != I_NONE) {
        cell->out->asked[which]++;
        cell->out->broken[which]++;
    }
    outcome_note(cell->out, text);
    fprintf(stderr, "%s\n", text);
}

struct branch {
    struct cell *cell;
    void (*live)(struct cell *, void *);
    void *context;
    bool *is_done;
};

static void live_branch(void *context, size_t index)
{
    struct branch *branch = context;

    (void)index;
    branch->live(branch->cell, branch->context);
    *branch->is_done = true;
}

bool cell_branch(struct cell *cell, void (*live)(struct cell *, void *), void *context)
{
    struct branch branch = {cell, live, context, pool_shared(sizeof(bool))};
    struct pool_end end = pool_branch(live_branch, &branch);
    bool is_done = *branch.is_done && end.signal == 0 && end.status == 0;
    char text[FAILURE_MAX_BYTES];

    pool_shared_free(branch.is_done, sizeof(bool));
    if (is_done)
        return true;
    snprintf(text, sizeof(text), "a branch of cell %zu crashed (signal %d, status %d)", cell->index,
             end.signal, end.status);
    outcome_note(cell->out, text);
    cell->out->has_crashed = true;
    return false;
}

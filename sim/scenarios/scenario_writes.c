// SPDX-License-Identifier: Apache-2.0
/* scenario_writes.c - writes: many tiny storms, in which several clients change a few peers */
#include "sim/scenarios/grid.h"
#include "sim/scenarios/storm.h"

/* How long a world runs after the faults. The model compares nodes after 15 s of contact. */
static constexpr double COMPARE_S = 30;

/* Half of the networks are slow, so that more writes overlap, and some also lose packets. */
static void writes_change(const struct run *run, struct cluster_options *options)
{
    struct random random = random_stream(options->seed, 'N');

    if (random_chance(&random, 0.5) && !run->settings.is_given[SET_LATENCY_MS])
        options->latency_ms = 20;
    if (random_chance(&random, 0.25) && !run->settings.is_given[SET_LOSS])
        options->loss = 0.03;
    storm_add_others(run, options);
}

static void writes_live(struct cell *cell, struct cluster *cluster)
{
    struct random random = random_stream(cluster_seed(cluster), 'W');
    struct run run = *cell->run;
    struct cell storm = *cell;

    storm_omit_faults(&run.settings, &random);
    if (random_chance(&random, 0.2) && !run.settings.is_given[SET_TTL_S])
        run.settings.value[SET_TTL_S] = PEER_TTL_MIN_S; /* so that peers also expire */
    if (run.duration_s == 0)
        run.duration_s = setting(&run.settings, SET_FAULTS_S) + COMPARE_S;
    storm.run = &run;
    storm_live(&storm, cluster);
}

const struct scenario scenario_writes = {
    .name = "writes",
    .what = "several clients change the same peers during faults, and no write may be lost",
    .anchor = "like etcd's robustness tests, this compares random requests with a reference model",
    .nodes = 3,
    .sizes = (const size_t[]){3, 5, 0},
    .takes = TAKES(
        {SET_REPETITIONS, 10}, {SET_PEERS, 8}, {SET_OPERATORS, 2}, {SET_TTL_S, 60},
        {SET_HEARTBEAT_S, 3}, {SET_OPERATIONS_PER_S, 0.01}, {SET_FAULTS_S, 30}, {SET_START, 1},
        {SET_SEEDS, 3}, {SET_DELETE_KEEP_S, 90}, {SET_CUT, 8}, {SET_CUT_ONE_WAY, 4}, {SET_CRASH, 8},
        {SET_LEAVE, 4}, {SET_PAUSE, 8}, {SET_BLOCK, 4}, {SET_CLOCK_SKEW, 6},
        {SET_CLOCK_JUMP_HOUR, 2}, {SET_CLIENT_SILENT, 60}, {SET_REPLACE, 6}, {SET_CRASH_ALL, 4},
        {SET_POWER_CUT, 6}, {SET_DISK_SLOW, 8}, {SET_DISK_FULL, 8}, {SETTINGS_FAULTS, 0}),
    .change = writes_change,
    .starts_itself = true,
    .values = STORM_VALUES,
    .live = writes_live,
    .figures = FIGURES({"converged_ms", grid_most, STORM_CONVERGED_MS, NULL, 0}),
    .tell = storm_tell_faults,
};

// SPDX-License-Identifier: Apache-2.0
/* scenario_services.c - services: many tiny storms, in which nodes check a few services */
#include "sim/scenarios/grid.h"
#include "sim/scenarios/storm.h"

static void services_live(struct cell *cell, struct cluster *cluster)
{
    struct random random = random_stream(cluster_seed(cluster), 'W');
    struct run run = *cell->run;
    struct cell storm = *cell;

    storm_omit_faults(&run.settings, &random);
    storm.run = &run;
    storm_live(&storm, cluster);
}

const struct scenario scenario_services = {
    .name = "services",
    .what = "services and nodes fail, and clients must be sent to exactly those that work",
    .anchor = "the simulator knows which services work, and compares each node's choice with that",
    .nodes = 3,
    .sizes = (const size_t[]){3, 5, 0},
    .takes =
        TAKES({SET_REPETITIONS, 10}, {SET_SERVICES, 8}, {SET_PEERS, 1}, {SET_TTL_S, 15},
              {SET_HEARTBEAT_S, 5}, {SET_OPERATIONS_PER_S, 0.01}, {SET_FAULTS_S, 120},
              {SET_START, 1}, {SET_SEEDS, 3}, {SET_CUT, 2}, {SET_CUT_ONE_WAY, 1}, {SET_CRASH, 2},
              {SET_LEAVE, 2}, {SET_PAUSE, 2}, {SET_CLOCK_SKEW, 3}, {SET_CLOCK_JUMP_HOUR, 1},
              {SET_CRASH_ALL, 0.5}, {SET_SERVICE_FAILURE, 6}, {SET_SERVICE_REPLACE, 4},
              {SET_SERVICE_SECOND_ID, 2}, {SET_SERVICE_WEIGHT, 30}, {SET_HOST_DEATH, 1},
              {SET_HOST_ADDRESS, 2}, {SET_ROUTE_LOSS, 2}, {SET_SCHEDULE, 0}, {SETTINGS_FAULTS, 0}),
    .change = storm_add_others,
    .starts_itself = true,
    .values = STORM_VALUES,
    .live = services_live,
    .figures = FIGURES({"converged_ms", grid_most, STORM_CONVERGED_MS, NULL, 0},
                       {"misrouted_s", grid_sum, STORM_MISROUTED_S, NULL, 0},
                       {"missing_s", grid_sum, STORM_MISSING_S, NULL, 0}),
    .tell = storm_tell_faults,
};

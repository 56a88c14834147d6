// SPDX-License-Identifier: Apache-2.0
/* scenario_storm.c - storm: one world with the faults that the user sets */
#include "sim/scenarios/grid.h"
#include "sim/scenarios/storm.h"

void storm_tell_faults(const struct run *run, const struct outcome *outcomes, struct report *report)
{
    struct sheet *sheet = report_sheet(report, "faults", "fault|setting:g|times");

    for (enum setting i = SET_CUT; i < SETTINGS; i++) {
        double times = grid_sum(run, outcomes, STORM_FAULTS + (size_t)i - SET_CUT);

        if (setting_info(i)->group != GROUP_FAULT ||
            (times == 0 && setting(&run->settings, i) == 0))
            continue;
        sheet_text(sheet, setting_info(i)->name);
        sheet_number(sheet, setting(&run->settings, i));
        sheet_number(sheet, times);
        if (times == 0)
            report_untested(report, setting_info(i)->name);
    }
}

static void plot_samples(const struct outcome *outcome, struct report *report)
{
    struct plot *members = report_plot(report, "members", "time (s)", "nodes");
    struct plot *peers = report_plot(report, "peers", "time (s)", "visible peers");
    const double *value = outcome->value;

    for (size_t i = 0; i < STORM_SAMPLES && (i == 0 || value[STORM_AT_S + i] > 0); i++) {
        double at_s = value[STORM_AT_S + i];

        plot_point(members, "running", at_s, value[STORM_RUNNING + i]);
        plot_point(members, "seen as alive (minimum over all nodes)", at_s,
                   value[STORM_ALIVE_LEAST + i]);
        plot_point(peers, "maximum over all nodes", at_s, value[STORM_PEERS_MOST + i]);
        plot_point(peers, "minimum over all nodes", at_s, value[STORM_PEERS_LEAST + i]);
    }
}

static void storm_tell(const struct run *run, const struct outcome *outcomes, struct report *report)
{
    storm_tell_faults(run, outcomes, report);
    plot_samples(outcomes, report);
}

const struct scenario scenario_storm = {
    .name = "storm",
    .what = "injects the specified faults, then checks that the cluster recovers in time",
    .anchor =
        "like TigerBeetle's simulator, this checks safety during faults, and liveness afterwards",
    .nodes = 8,
    .takes = TAKES({SET_REPETITIONS, 0}, {SET_PEERS, 0}, {SET_TTL_S, 0}, {SET_HEARTBEAT_S, 0},
                   {SET_OPERATIONS_PER_S, 0}, {SET_CHURN_PER_MIN, 0}, {SET_TRAITORS, 0},
                   {SET_FAULTS_S, 0}, {SET_OPERATORS, 0}, {SET_SERVICES, 0},
                   {SET_LARGE_METADATA, 0}, {SET_SCHEDULE, 0}, {SETTINGS_FAULTS, 0}),
    .change = storm_add_others,
    .starts_itself = true,
    .values = STORM_VALUES,
    .live = storm_live,
    .figures = FIGURES({"converged_ms", grid_most, STORM_CONVERGED_MS, NULL, 0},
                       {"converged_bound_ms", grid_most, STORM_BOUND_MS, NULL, 0},
                       {"false_positives", grid_sum, STORM_FALSE_DEATHS, NULL, 0},
                       {"visible_p50_ms", grid_most, STORM_VISIBLE_P50_MS, NULL, 0},
                       {"visible_p99_ms", grid_most, STORM_VISIBLE_P99_MS, NULL, 0},
                       {"visible_max_ms", grid_most, STORM_VISIBLE_MAX_MS, NULL, 0},
                       {"bytes_per_node_s", grid_most, STORM_BYTES_PER_NODE_S, NULL, 0}),
    .tell = storm_tell,
};

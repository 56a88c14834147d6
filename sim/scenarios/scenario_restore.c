// SPDX-License-Identifier: Apache-2.0
/* scenario_restore.c - restore: every way in which three nodes can stop and return
 *
 * A world is one combination of downtimes. Simulating its day costs far more than a return, so each
 * schedule of returns continues in a copy of that world. */
#include <stdio.h>
#include <string.h>

#include "sim/restore/judge.h"
#include "sim/scenarios/grid.h"

enum { VALUE_SCHEDULES, VALUE_FAILED, VALUE_JUDGEMENTS, VALUES = VALUE_JUDGEMENTS + JUDGEMENTS };
/* A node's choice is turn * START_WAYS + start. Turns are ten minutes apart. */
enum { NO_RETURN = HISTORY_HOMES * START_WAYS, CHOICES };
enum { NUMBERS = CHOICES * CHOICES * CHOICES, LONG_HOURS = 25, WRITE_DELAY_MS = 30000 };
/* Whether node 0 boots alone during the outage, and whether it then reaches the other services. */
enum lone_boot { LONE_NEVER, LONE_HOSTS_OFF, LONE_HOSTS_ON };
enum { WEEKEND_HOURS = 60, LONE_BOOT_HOUR = 16 };

static const struct outage {
    const char *label;
    unsigned hours[HISTORY_HOMES]; /* how long each node is off, in descending order */
    enum lone_boot lone_boot;
} outages[] = {
    {"25, 25, 1", {25, 25, 1}, LONE_NEVER},
    {"25, 1, 1", {25, 1, 1}, LONE_NEVER},
    {"25, 25, 25", {25, 25, 25}, LONE_NEVER},
    {"1, 1, 1", {1, 1, 1}, LONE_NEVER},
    {"25, 1, 0", {25, 1, 0}, LONE_NEVER},
    {"25, 25, 0", {25, 25, 0}, LONE_NEVER},
    {"1, 1, 0", {1, 1, 0}, LONE_NEVER},
    {"25, 0, 0", {25, 0, 0}, LONE_NEVER},
    {"1, 0, 0", {1, 0, 0}, LONE_NEVER},
    {"61 (lone boot, hosts off), 60, 60", {61, 60, 60}, LONE_HOSTS_OFF},
    {"61 (lone boot, hosts on), 60, 60", {61, 60, 60}, LONE_HOSTS_ON},
};

struct schedule {
    struct history *history;
    const struct outage *outage;
    unsigned choices[HISTORY_HOMES];
};

/* Returns false if the number is no schedule, or only swaps the nodes of another one. */
static bool schedule_decode(struct schedule *schedule, unsigned number)
{
    const unsigned *hours = schedule->outage->hours;
    unsigned turns = 0, returning = 0;

    for (size_t node = 0; node < HISTORY_HOMES; node++, number /= CHOICES) {
        unsigned choice = schedule->choices[node] = number % CHOICES;

        if ((hours[node] == 0 && choice != NO_RETURN) ||
            (node > 0 && hours[node] == hours[node - 1] && choice < schedule->choices[node - 1]))
            return false;
        returning += choice != NO_RETURN;
        turns |= choice == NO_RETURN ? 0 : 1U << choice / START_WAYS;
    }
    return (turns == 1 || turns == (1U << returning) - 1) &&
           (returning > 0 || hours[HISTORY_HOMES - 1] == 0);
}

static void schedule_describe(const struct schedule *schedule, char *text, size_t bytes)
{
    snprintf(text, bytes, "off for %s h", schedule->outage->label);
    for (size_t node = 0; node < HISTORY_HOMES; node++) {
        unsigned choice = schedule->choices[node];

        if (choice != NO_RETURN)
            snprintf(text + strlen(text), bytes - strlen(text), "; n%zu at +%u min%s%s%s", node,
                     choice / START_WAYS * 10, choice & START_EMPTY ? ", empty" : "",
                     choice & START_OLD_DATE ? ", old date" : "",
                     choice & START_LATE_NETWORK ? ", late network" : "");
    }
}

static void schedule_run(struct cell *cell, void *context)
{
    const struct schedule *schedule = context;
    struct history *history = schedule->history;
    char label[256];

    for (unsigned turn = 0; turn < HISTORY_HOMES; turn++) {
        size_t started = SIZE_MAX;

        for (size_t node = 0; node < HISTORY_HOMES; node++) {
            if (schedule->choices[node] / START_WAYS != turn)
                continue;
            if (turn > 0)
                history_run_for(history, 10 * HISTORY_MINUTE_MS - WRITE_DELAY_MS);
            history_start(history, node, schedule->choices[node] % START_WAYS);
            started = node;
        }
        history_run_for(history, WRITE_DELAY_MS * (uint64_t)(started != SIZE_MAX));
        if (turn == 0 && started != SIZE_MAX)
            history_write(history, started, HISTORY_ROUNDS - 1);
    }
    schedule_describe(schedule, label, sizeof label);
    cell->out->value[VALUE_SCHEDULES]++;
    cell->out->value[VALUE_FAILED] +=
        !judge_history(history, label, cell->out->value + VALUE_JUDGEMENTS);
    cell_end(cell, history->cluster);
}

/* Stops the nodes that are off for this long, and writes at a remaining one. */
static void outage_step(const struct schedule *schedule, unsigned hours, size_t round)
{
    for (size_t node = 0; node < HISTORY_HOMES; node++)
        if (schedule->outage->hours[node] == hours)
            history_stop(schedule->history, node);
    history_run_for(schedule->history, WRITE_DELAY_MS);
    if (cluster_is_running(schedule->history->cluster, HISTORY_HOMES - 1))
        history_write(schedule->history, HISTORY_HOMES - 1, round);
}

/* Node 0 misses Friday's last writes, and yet stops last, because it runs briefly on Saturday. */
static void weekend_run(const struct schedule *schedule)
{
    struct history *history = schedule->history;

    outage_step(schedule, WEEKEND_HOURS + 1, 0);
    history_run_for(history, HISTORY_HOUR_MS);
    outage_step(schedule, WEEKEND_HOURS, 1);
    history_run_for(history, LONE_BOOT_HOUR * HISTORY_HOUR_MS);
    history_boot_alone(history, 0, schedule->outage->lone_boot == LONE_HOSTS_ON);
    history_run_for(history, (WEEKEND_HOURS - LONE_BOOT_HOUR - 2) * HISTORY_HOUR_MS);
}

static void restore_live(struct cell *cell, struct cluster *cluster)
{
    struct schedule schedule = {history_new(cluster), cell_kind(cell), {0}};
    struct random random = random_stream(cluster_seed(cluster), 'R');
    size_t wanted = setting_count(&cell->run->settings, SET_SAMPLE), left = 0;

    /* Only the first round's deletions have run out when the nodes return. */
    if (schedule.outage->lone_boot != LONE_NEVER) {
        weekend_run(&schedule);
    } else if (schedule.outage->hours[0] == LONG_HOURS) {
        outage_step(&schedule, LONG_HOURS, 0);
        history_run_for(schedule.history, (LONG_HOURS - 2) * HISTORY_HOUR_MS);
    }
    for (unsigned hours = 2; hours > 0; hours--) {
        outage_step(&schedule, hours, 3 - hours);
        history_run_for(schedule.history, HISTORY_HOUR_MS);
    }
    for (unsigned number = 0; number < NUMBERS; number++)
        left += schedule_decode(&schedule, number);
    for (unsigned number = 0; number < NUMBERS; number++)
        if (schedule_decode(&schedule, number) && random_below(&random, left--) < wanted) {
            wanted--;
            (void)cell_branch(cell, schedule_run, &schedule);
        }
}

static bool restore_fits(const struct run *run, char *error, size_t error_bytes)
{
    snprintf(error, error_bytes, "this scenario has a fixed number of nodes; leave out --nodes");
    return run_nodes(run) == HISTORY_HOMES;
}

static void restore_change(const struct run *run, struct cluster_options *options)
{
    (void)run;
    options->nodes = HISTORY_NODES;
}

const struct scenario scenario_restore = {
    .name = "restore",
    .what = "three nodes stop and return in every order, with old dates, late networks or no data",
    .nodes = HISTORY_HOMES,
    .ends_itself = true,
    .takes = TAKES({SET_REPETITIONS, 1}, {SET_SEEDS, HISTORY_HOMES}, {SET_SAMPLE, 0}),
    .fits = restore_fits,
    .kinds = KINDS(outages),
    .change = restore_change,
    .starts_itself = true,
    .values = VALUES,
    .live = restore_live,
    .sheet = "Schedules, and the results of their peers",
    .columns = "hours_off|schedules|failed|right|forgotten|home_returned|expired|hidden|"
               "lone_boot|wrong_dates|revived|lost",
    .figures = FIGURES({"schedules", grid_sum, VALUE_SCHEDULES, NULL, 0},
                       {"failed_schedules", grid_sum, VALUE_FAILED, NULL, 0},
                       {"revived_peers", grid_sum, VALUE_JUDGEMENTS + JUDGED_REVIVED, NULL, 0},
                       {"lost_peers", grid_sum, VALUE_JUDGEMENTS + JUDGED_LOST, NULL, 0}),
    .note = "The columns from 'forgotten' to 'wrong_dates' count the documented limits of "
            "restoring. 'revived' and 'lost' count violations.",
};

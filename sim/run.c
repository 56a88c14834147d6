// SPDX-License-Identifier: Apache-2.0
/* run.c - `aurora-sim run`: runs a scenario's worlds (cells) in parallel and reports their
 * results */
#include "sim/outputs.h"

#include "sim/base/memory.h"
#include "sim/base/number.h"
#include "sim/base/pool.h"
#include "sim/cluster/dependency.h"
#include "sim/report/report_data.h"
#include "sim/report/result.h"
#include "sim/scenarios/batch.h"
#include "sim/scenarios/grid.h"

#include <assert.h>
#include <inttypes.h>

struct live_run {
    struct run run;
    struct outputs outputs;
    size_t cells, first; /* total number of worlds (cells); the first one to run */
    struct batch batch;  /* the worlds to run */
};

/* --- Checking the options --- */

bool run_check(const struct run *run)
{
    const struct scenario *scenario = run->scenario;
    char error[300];

    if (run_nodes(run) < scenario->nodes_least)
        return cli_error("--nodes: invalid value '%zu'; %s requires %zu to %d nodes",
                         run_nodes(run), scenario->name, scenario->nodes_least, NODES_MAX);
    if (scenario->ends_itself && run->duration_s > 0)
        return cli_error("--duration does not apply to %s, which stops automatically",
                         scenario->name);
    for (const enum setting *i = scenario->ignores; i != NULL && *i != SETTINGS; i++)
        if (run->settings.is_given[*i])
            return cli_error("the setting '%s' does not apply to %s; remove it",
                             setting_info(*i)->name, scenario->name);
    return scenario->fits == NULL || scenario->fits(run, error, sizeof(error)) ||
           cli_error("%s", error);
}

/* Removes settings that have no effect here, and prints a warning. Otherwise the report would list
 * these settings as if they had influenced the results. */
static void leave_out_idle(struct settings *settings)
{
    enum setting dependency, idle;

    while ((idle = setting_without_dependency(settings, &dependency)) != SETTINGS) {
        fprintf(stderr, "aurora-sim: the setting '%s' has no effect without '%s'\n",
                setting_info(idle)->name, setting_info(dependency)->name);
        settings->is_given[idle] = false;
    }
}

static void live_cell(void *context, size_t world, struct outcome *out)
{
    const struct live_run *live = context;
    struct cell cell = {.run = &live->run, .index = live->first + world, .out = out};

    cell_live(&cell);
}

/* Prepares the batch: all worlds (cells), or the one given by --cell. */
static bool choose_cells(struct live_run *live, const struct cli *cli)
{
    live->cells = grid_cells(&live->run);
    live->first = cli->cell == CLI_ALL_CELLS ? 0 : cli->cell;
    live->batch = (struct batch){
        .name = live->run.scenario->name,
        .count = cli->cell == CLI_ALL_CELLS ? live->cells : 1,
        .values = live->run.scenario->values,
        .expected_s = run_duration_s(&live->run),
        .live = live_cell,
        .context = live,
    };
    assert(live->cells > 0);
    return live->first < live->cells ||
           cli_error("--cell: invalid value '%zu'; with these settings, %s has cells 0 to %zu",
                     cli->cell, live->run.scenario->name, live->cells - 1);
}

/* --- Reporting the results --- */

static void result_tell(struct live_run *live, struct result *result)
{
    struct outcome *outcomes = live->batch.outcomes;
    size_t crashed = 0;

    if (!result->is_whole) {
        report_note(result->report,
                    "Only cell %zu (of 0 to %zu) was run, so there are no summary results.",
                    live->first, live->cells - 1);
        return;
    }
    for (size_t i = 0; i < live->cells; i++)
        if (!outcomes[i].is_done) {
            outcome_void(&outcomes[i], live->run.scenario);
            crashed++;
        }
    grid_tell(&live->run, outcomes, result->report);
    if (crashed > 0)
        report_note(result->report,
                    "%zu of %zu runs crashed and are missing from the results above.", crashed,
                    live->cells);
}

/* --- Printing how to repeat a run --- */

void run_print_command(const struct run *run, FILE *file, const char *program)
{
    fprintf(file, "%s run %s --seed %" PRIu64, program, run->scenario->name, run->seed);
    if (run->nodes != 0)
        fprintf(file, " --nodes %zu", run->nodes);
    if (run->duration_s > 0) {
        fputs(" --duration ", file);
        number_print(file, run->duration_s, "");
    }
    for (enum setting i = 0; i < SETTINGS; i++)
        if (run->settings.is_given[i])
            setting_print(file, &run->settings, i);
}

/* Prints what failed, with the seed and a command that reproduces it. */
static void result_explain(const struct result *result, const struct run *run, const char *program)
{
    char what[OUTCOME_TEXT_BYTES];

    if (result->status == EXIT_HELD)
        return;
    outcome_describe(result->worst, what, sizeof(what));
    fprintf(stderr,
            "aurora-sim: seed %" PRIu64 ", cell %zu: %s\naurora-sim: to reproduce: ", result->seed,
            result->worst_cell, what);
    run_print_command(run, stderr, program);
    fprintf(stderr, " --cell %zu\n", result->worst_cell);
}

static char *command_of(const struct run *run)
{
    char *text = NULL;
    size_t bytes = 0;
    FILE *memory = open_memstream(&text, &bytes);

    if (memory == NULL)
        abort();
    run_print_command(run, memory, "aurora-sim");
    fclose(memory);
    return text;
}

/* Returns the scenario's duration, or the duration of the longest world if it varies. */
static double lasted_s(const struct live_run *live)
{
    uint64_t most_us = 0;

    if (!live->run.scenario->ends_itself && live->run.scenario->duration_s > 0)
        return run_duration_s(&live->run);
    for (size_t i = 0; i < live->batch.count; i++)
        if (live->batch.outcomes[i].now_us > most_us)
            most_us = live->batch.outcomes[i].now_us;
    return (double)(most_us / 1000) / 1000;
}

static enum exit_status conclude(struct live_run *live, const struct cli *cli, double began_s)
{
    const struct run *run = &live->run;
    char *command = command_of(run);
    struct result result = {
        .scenario = run->scenario->name,
        .what = run->scenario->what,
        .anchor = run->scenario->anchor,
        .command = command,
        .settings = &run->settings,
        .seed = run->seed,
        .nodes = run_nodes(run),
        .duration_s = lasted_s(live),
        .report = report_new(),
        .first_cell = live->first,
        .cells = live->batch.count,
        .is_whole = live->batch.count == live->cells,
        .wall_s = progress_now_s() - began_s,
    };

    result_sum(&result, live->batch.outcomes);
    result_tell(live, &result);
    enum exit_status status = outputs_write(&live->outputs, &result, report_write_text);
    result_explain(&result, run, cli->program);
    free(command);
    report_free(result.report);
    return status;
}

static enum exit_status run_cells(struct live_run *live, const struct cli *cli)
{
    double began_s = progress_now_s();
    enum exit_status status = EXIT_INTERRUPTED;

    if (!outputs_open(&live->outputs, cli))
        return EXIT_USAGE;
    live->run.trace = output_name(&live->outputs.to[OUTPUT_TRACE]);
    if (batch_run(&live->batch))
        status = conclude(live, cli, began_s);
    else if (outputs_stop_trace(&live->outputs))
        fprintf(stderr, "aurora-sim: interrupted; %s contains the trace up to this point\n",
                cli->trace);
    batch_free(&live->batch);
    return status;
}

int run_main(const struct cli *cli)
{
    struct live_run live = {
        .run =
            {
                .scenario = cli->scenario,
                .settings = cli->settings,
                .seed = cli->seed,
                .nodes = cli->nodes,
                .duration_s = cli->duration_s,
            },
    };

    if (!run_check(&live.run) || !choose_cells(&live, cli))
        return EXIT_USAGE;
    leave_out_idle(&live.run.settings);
    live.batch.pool = pool_new(cli->trace != NULL ? 1 : cli->workers);
    enum exit_status status = run_cells(&live, cli);
    /* Delete unfinished files first: pool_free unblocks signals, and a second interrupt would then
     * end the process. */
    outputs_drop(&live.outputs);
    pool_free(live.batch.pool);
    return (int)status;
}

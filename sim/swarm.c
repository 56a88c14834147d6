// SPDX-License-Identifier: Apache-2.0
/* swarm.c - `aurora-sim swarm` and `replay`: runs many random worlds in parallel, or repeats one of
 * them */
#include "sim/swarm.h"

#include "sim/base/memory.h"
#include "sim/base/pool.h"
#include "sim/base/progress.h"
#include "sim/outputs.h"
#include "sim/scenarios/batch.h"
#include "sim/scenarios/storm.h"

#include <inttypes.h>
#include <math.h>
#include <stdio.h>
#include <unistd.h>

enum {
    SEEDS_USUAL = 100,
    WORLD_WALL_S = 900, /* a world that takes longer is considered hung and killed */
    /* Every 16th seed runs twice, and must give the same trace hash (invariant I14). */
    TWICE_EVERY = 16,
};
#define MINUTES_USUAL 10.0

extern const struct scenario scenario_storm;

struct totals {
    uint64_t worlds, failed, events;
    uint64_t broken[INVARIANTS], asked[INVARIANTS];
    double virtual_s, late, crashed, faults[SETTINGS];
    double *converged_ms; /* time from the end of all faults until each world converged */
    size_t converged_count, converged_capacity;
    double slowest; /* longest convergence time, as a share of its limit */
    uint64_t slowest_seed;
    enum exit_status status;
};

/* Worlds with successive seeds. `replay` uses a swarm of one world. */
struct swarm {
    const struct cli *cli;
    double minutes;
    enum fault_schedule schedule;
    uint64_t first;    /* seed of the first world */
    const char *trace; /* file to append the trace to, or NULL */
    struct batch batch;
    struct totals totals;
};

static void swarm_init(struct swarm *swarm, const struct cli *cli, const char *name,
                       void (*live)(void *, size_t, struct outcome *))
{
    *swarm = (struct swarm){
        .cli = cli,
        .minutes = cli->minutes > 0 ? cli->minutes : MINUTES_USUAL,
        .schedule = (enum fault_schedule)setting_count(&cli->settings, SET_SCHEDULE),
        .batch =
            {
                .name = name,
                .pool = pool_new(cli->workers),
                .values = STORM_VALUES,
                .live = live,
                .context = swarm,
            },
    };
}

/* --- Running a world --- */

static void live_seed(const struct swarm *swarm, uint64_t seed, struct outcome *out)
{
    struct run run = {.scenario = &scenario_storm, .trace = swarm->trace};
    struct cell cell = {.run = &run, .out = out};

    swarm_draw(&run, seed, swarm->cli->nodes, swarm->minutes, swarm->schedule);
    run.settings.value[SET_MEMO] = swarm->cli->settings.value[SET_MEMO];
    cell_live(&cell);
}

/* Runs a world a second time and checks that its trace hash is the same (invariant I14). */
static void live_again(const struct swarm *swarm, uint64_t seed, struct outcome *first)
{
    double *value = memory_new(STORM_VALUES, sizeof(*value));
    struct outcome second = {.value = value};

    live_seed(swarm, seed, &second);
    first->asked[I14]++;
    if (second.trace_hash != first->trace_hash) {
        first->broken[I14]++;
        if (first->text[0] == '\0')
            snprintf(first->text, sizeof(first->text),
                     "I14: two runs with the same seed gave different traces");
    }
    free(value);
}

static void print_broken(FILE *to, const struct outcome *out)
{
    if (!out->is_done)
        fprintf(to, " crashed (signal %d)", out->signal);
    for (size_t i = 0; i < INVARIANTS; i++)
        if (out->broken[i] > 0 && i == I_NONE)
            fprintf(to, " world:%" PRIu32, out->broken[i]);
        else if (out->broken[i] > 0)
            fprintf(to, " I%zu:%" PRIu32, i, out->broken[i]);
    if (out->is_late)
        fprintf(to, " timed out");
}

/* --- Running the swarm --- */

static void swarm_live(void *context, size_t world, struct outcome *out)
{
    const struct swarm *swarm = context;
    uint64_t seed = swarm->first + world;

    /* Hide the world's messages, which would drown out the list of failed seeds. `replay` shows
     * them. */
    if (freopen("/dev/null", "w", stderr) == NULL)
        _exit(1);
    alarm(WORLD_WALL_S);
    live_seed(swarm, seed, out);
    if (seed % TWICE_EVERY == 0)
        live_again(swarm, seed, out);
}

static void print_command(FILE *to, const struct swarm *swarm, uint64_t seed)
{
    fprintf(to, "%s replay %" PRIu64, swarm->cli->program, seed);
    if (swarm->cli->nodes > 0)
        fprintf(to, " --nodes %zu", swarm->cli->nodes);
    if (swarm->minutes != MINUTES_USUAL)
        fprintf(to, " --minutes %g", swarm->minutes);
    if (swarm->schedule == SCHEDULE_SINGLE)
        fprintf(to, " --schedule single");
}

static void add_convergence(struct totals *totals, uint64_t seed, const struct outcome *out)
{
    double took_ms = out->value[STORM_CONVERGED_MS], bound_ms = out->value[STORM_BOUND_MS];

    if (!out->is_done || isnan(took_ms) || bound_ms <= 0)
        return;
    totals->converged_ms = memory_grow(totals->converged_ms, &totals->converged_capacity,
                                       totals->converged_count, sizeof(*totals->converged_ms));
    totals->converged_ms[totals->converged_count++] = took_ms;
    if (took_ms / bound_ms < totals->slowest)
        return;
    totals->slowest = took_ms / bound_ms;
    totals->slowest_seed = seed;
}

static void add_up(struct swarm *swarm, const struct outcome *out)
{
    struct totals *totals = &swarm->totals;
    uint64_t seed = swarm->first + out->world;
    enum exit_status status = outcome_status(out);

    totals->worlds++;
    totals->events += out->events;
    totals->virtual_s += (double)out->now_us / 1e6;
    for (size_t i = 0; i < INVARIANTS; i++) {
        totals->broken[i] += out->broken[i];
        totals->asked[i] += out->asked[i];
    }
    for (size_t i = 0; i < SETTINGS - SET_CUT; i++)
        totals->faults[i] += out->value[STORM_FAULTS + i];
    add_convergence(totals, seed, out);
    if (status == EXIT_HELD)
        return;
    totals->failed++;
    totals->late += out->is_late;
    totals->crashed += !out->is_done;
    totals->status = outcome_worse(totals->status, status);
    progress_clear(&swarm->batch.progress);
    printf("seed %" PRIu64 ":", seed);
    print_broken(stdout, out);
    printf(" (%s)\n    ", out->text);
    print_command(stdout, swarm, seed);
    putchar('\n');
    fflush(stdout);
}

/* --- Printing the results --- */

static void print_checks(const uint64_t *asked, const uint64_t *broken)
{
    printf("invariants (violations/checks):");
    for (size_t i = 1; i < INVARIANTS; i++)
        if (asked[i] > 0 || broken[i] > 0)
            printf("  I%zu %" PRIu64 "/%" PRIu64, i, broken[i], asked[i]);
    printf("\nnot checked:");
    for (size_t i = 1; i < INVARIANTS; i++)
        if (asked[i] == 0 && broken[i] == 0)
            printf(" I%zu", i);
    putchar('\n');
}

static void print_faults(const double *faults)
{
    printf("faults:");
    for (size_t i = 0; i < SETTINGS - SET_CUT; i++)
        if (faults[i] > 0)
            printf("  %s %.0f", setting_info((enum setting)(SET_CUT + i))->name, faults[i]);
    putchar('\n');
}

/* Returns a percentile of the convergence times, or NAN if no world converged. */
static double converged_s(const struct totals *totals, double p)
{
    return totals->converged_count > 0
               ? percentile(totals->converged_ms, totals->converged_count, p) / 1000
               : NAN;
}

static void print_totals(const struct swarm *swarm, double took_s)
{
    const struct totals *totals = &swarm->totals;

    printf("%" PRIu64 " runs, %" PRIu64 " failed (%.0f timed out, %.0f crashed)\n", totals->worlds,
           totals->failed, totals->late, totals->crashed);
    printf("%.1f simulated hours, %" PRIu64 " events in %.1f s: %.0f events/s\n",
           totals->virtual_s / 3600, totals->events, took_s, (double)totals->events / took_s);
    printf("time to converge after the faults ended: p50 %.1f s, p99 %.1f s, max %.1f s; closest "
           "to its time limit (%.0f%%): seed %" PRIu64 "\n",
           converged_s(totals, 50), converged_s(totals, 99), converged_s(totals, 100),
           100 * totals->slowest, totals->slowest_seed);
    print_faults(totals->faults);
    print_checks(totals->asked, totals->broken);
}

static void write_json(FILE *file, const struct swarm *swarm, double took_s)
{
    const struct totals *totals = &swarm->totals;

    fprintf(file, "{\"worlds\":%" PRIu64 ",\"failed\":%" PRIu64 ",\"late\":%.0f,\"crashed\":%.0f,",
            totals->worlds, totals->failed, totals->late, totals->crashed);
    fprintf(file, "\"virtual_s\":%.0f,\"wall_s\":%.3f,\"events\":%" PRIu64 ",\"pass\":%s,",
            totals->virtual_s, took_s, totals->events, totals->failed ? "false" : "true");
    if (totals->converged_count > 0)
        fprintf(file, "\"converged_p50_s\":%.3f,\"converged_p99_s\":%.3f,\"converged_max_s\":%.3f,",
                converged_s(totals, 50), converged_s(totals, 99), converged_s(totals, 100));
    fprintf(file, "\"checks\":{");
    for (size_t i = 1; i < INVARIANTS; i++)
        fprintf(file, "%s\"I%zu\":\"%s\"", i > 1 ? "," : "", i,
                totals->broken[i]  ? "broken"
                : totals->asked[i] ? "held"
                                   : "not checked");
    fprintf(file, "},\"faults\":{");
    for (size_t i = 0; i < SETTINGS - SET_CUT; i++)
        if (setting_info((enum setting)(SET_CUT + i))->group == GROUP_FAULT)
            fprintf(file, "%s\"%s\":%.0f", i > 0 ? "," : "",
                    setting_info((enum setting)(SET_CUT + i))->name, totals->faults[i]);
    fprintf(file, "}}\n");
}

static void run_swarm(struct swarm *swarm, FILE *json)
{
    double began_s = progress_now_s();
    const struct outcome *out;

    batch_begin(&swarm->batch);
    while ((out = batch_next(&swarm->batch)) != NULL)
        add_up(swarm, out);
    batch_free(&swarm->batch);
    double took_s = progress_now_s() - began_s;
    print_totals(swarm, took_s);
    if (json != NULL)
        write_json(json, swarm, took_s);
    free(swarm->totals.converged_ms);
}

int swarm_main(const struct cli *cli)
{
    struct swarm swarm;
    struct output json;
    bool is_written = false;

    swarm_init(&swarm, cli, "swarm", swarm_live);
    swarm.first = cli->first ? cli->first : 1;
    swarm.batch.count = cli->seeds ? (size_t)cli->seeds : SEEDS_USUAL;
    swarm.batch.reuses_outcomes = true;
    if (output_open(&json, "--json", cli->json)) {
        run_swarm(&swarm, json.file);
        is_written = output_finish(&json);
    }
    pool_free(swarm.batch.pool);
    if (is_written && swarm.batch.ended < swarm.batch.count)
        return EXIT_INTERRUPTED;
    if (!is_written && swarm.totals.status == EXIT_HELD)
        return EXIT_USAGE;
    return (int)swarm.totals.status;
}

/* --- Replaying a world --- */

/* Prints the world's settings as a `run storm` command. */
static void print_drawn(const struct run *run, const char *program)
{
    struct settings usual;

    settings_default(&usual);
    usual.value[SET_TRAITORS] = 0;
    printf("%s run storm --seed %" PRIu64 " --nodes %zu --duration %.17g", program, run->seed,
           run->nodes, run->duration_s);
    for (enum setting i = 0; i < SETTINGS; i++)
        if (setting(&run->settings, i) != setting(&usual, i))
            setting_print(stdout, &run->settings, i);
    putchar('\n');
}

static void live_replay(void *context, size_t world, struct outcome *out)
{
    const struct swarm *swarm = context;

    live_seed(swarm, swarm->first + world, out);
}

static void print_replay(const struct outcome *out, uint64_t seed)
{
    uint64_t asked[INVARIANTS], broken[INVARIANTS];

    for (size_t i = 0; i < INVARIANTS; i++) {
        asked[i] = out->asked[i];
        broken[i] = out->broken[i];
    }
    printf("%.1f s simulated, %" PRIu64 " events, trace %016" PRIx64 "\n",
           (double)out->now_us / 1e6, out->events, out->trace_hash);
    printf("converged %.1f s after the faults ended (limit: %.0f s); live nodes were declared dead "
           "%.0f times\n",
           out->value[STORM_CONVERGED_MS] / 1000, out->value[STORM_BOUND_MS] / 1000,
           out->value[STORM_FALSE_DEATHS]);
    print_faults(out->value + STORM_FAULTS);
    print_checks(asked, broken);
    printf("seed %" PRIu64 ":", seed);
    print_broken(stdout, out);
    printf(outcome_status(out) == EXIT_HELD ? " all checked invariants held\n" : " (%s)\n",
           out->text);
}

static enum exit_status replay_run(struct swarm *swarm, struct outputs *outputs)
{
    struct run drawn = {.scenario = &scenario_storm};
    struct output *trace = &outputs->to[OUTPUT_TRACE];
    enum exit_status status = EXIT_INTERRUPTED;
    bool is_written = true;

    swarm_draw(&drawn, swarm->first, swarm->cli->nodes, swarm->minutes, swarm->schedule);
    print_drawn(&drawn, swarm->cli->program);
    fflush(stdout);
    if (batch_run(&swarm->batch)) {
        const struct outcome *out = swarm->batch.outcomes;

        print_replay(out, swarm->first);
        status = outcome_status(out);
        is_written = out->is_trace_lost ? output_lose(trace) : output_finish(trace);
    } else {
        outputs_stop_trace(outputs);
    }
    batch_free(&swarm->batch);
    return is_written || status != EXIT_HELD ? status : EXIT_USAGE;
}

int replay_main(const struct cli *cli)
{
    struct swarm swarm;
    struct outputs outputs = {0};
    enum exit_status status = EXIT_USAGE;

    swarm_init(&swarm, cli, "replay", live_replay);
    swarm.first = cli->seed;
    swarm.batch.count = 1;
    if (outputs_open(&outputs, cli)) {
        swarm.trace = output_name(&outputs.to[OUTPUT_TRACE]);
        status = replay_run(&swarm, &outputs);
    }
    outputs_drop(&outputs);
    pool_free(swarm.batch.pool);
    return (int)status;
}

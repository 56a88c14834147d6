// SPDX-License-Identifier: Apache-2.0
/* cli.h - the parsed command line of aurora-sim */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include "sim/cluster/settings.h"
#include "sim/report/outcome.h"

enum cli_command {
    CLI_HELP = 0,
    CLI_VERSION,
    CLI_LIST,
    CLI_SETTINGS,
    CLI_RUN,
    CLI_SWARM,
    CLI_REPLAY,
    CLI_PLAN,
    CLI_DETECT,
    CLI_LIMITS,
    CLI_SWEEP,
    CLI_WHY,
    CLI_COMMANDS
};

#define CLI_ALL_CELLS SIZE_MAX
enum { CLI_WORDS_MAX = 3, CLI_RANGES_MAX = 16, CLI_NAME_BYTES = 32, CLI_VALUES_BYTES = 400 };

struct run;
struct scenario;

/* A setting (or "nodes") with several values to try, such as "loss" and "0,5%,10%". */
struct cli_range {
    char name[CLI_NAME_BYTES], values[CLI_VALUES_BYTES];
};

struct cli {
    enum cli_command command;
    const char *topic; /* help topic, or NULL for the general help */
    /* Scenario for `run`, `settings` and surveys. If it is NULL, `settings` lists all settings. */
    const struct scenario *scenario;
    /* Defaults, changed by the scenario's presets and then by --set. */
    struct settings settings;
    uint64_t seed;                /* --seed (default 1), or the SEED of replay */
    size_t nodes;                 /* number of nodes, or 0 if not given */
    double duration_s;            /* virtual duration, or 0 if not given */
    const char *json, *csv, *svg; /* output files; "-" means stdout, NULL no output */
    const char *trace;
    /* Name by which the program was called, used in the commands that it prints. */
    const char *program;
    size_t workers; /* number of parallel processes; default: one per core */
    size_t cell;    /* number of the only cell (world) to run, or CLI_ALL_CELLS */
    uint64_t seeds; /* swarm: number of worlds, or 0 if not given */
    uint64_t first; /* swarm: the first seed; default: 1 */
    double minutes; /* swarm and replay: duration of each world, or 0 */
    /* Arguments of the command: `plan` takes a file; `why` takes a trace, an observer and a
     * subject; `replay` takes the URL of a run in the browser simulator (/sim). */
    const char *word[CLI_WORDS_MAX];
    struct cli_range range[CLI_RANGES_MAX]; /* for detect, limits and sweep */
    size_t ranges;
};

/* Parses the command line. If it is invalid, prints a line on stderr that explains the mistake and
 * how to correct it, and returns false. */
bool cli_read(struct cli *, int argc, char **argv);
/* Prints an error on stderr. Always returns false. */
bool cli_error(const char *format, ...) __attribute__((format(printf, 1, 2)));

/* The help text, in help.c. */
void help_print(const char *topic); /* NULL prints the general help */
bool help_has(const char *topic);

/* The subcommands. Each returns an exit_status. */
int settings_main(const struct cli *);
int run_main(const struct cli *);   /* in run.c */
int swarm_main(const struct cli *); /* in swarm.c */
/* The two forms of `aurora-sim replay`: replay_main repeats one random world of `aurora-sim swarm`
 * (swarm.c), and replay_page_main a run in the browser simulator (/sim), given its URL. */
int replay_main(const struct cli *);
int replay_page_main(const struct cli *);
int plan_main(const struct cli *);   /* in planning.c */
int survey_main(const struct cli *); /* in survey.c: detect, limits, sweep */
int why_main(const struct cli *);    /* in why.c */

/* Defined in help_questions.c. */
extern const char help_plan[], help_detect[], help_limits[], help_sweep[], help_why[];

/* Checks whether the options fit the scenario. If not, prints the reason and returns false. In
 * run.c. */
bool run_check(const struct run *);
/* Prints a command that repeats this run, with all options that were given. In run.c. */
void run_print_command(const struct run *, FILE *, const char *program);

// SPDX-License-Identifier: Apache-2.0
/* scenario.h - defines a scenario: its worlds (cells), what happens in each, and the report
 *
 * A scenario consists mostly of data: cell.c creates its worlds and grid.c the tables, so the
 * scenario only has to describe what happens in one world. Each cell runs in its own process, so
 * that several run in parallel and a crash affects only one. Outcomes are plain numbers in shared
 * memory. All randomness comes from the cell's seed, so results do not depend on the order in which
 * cells finish. */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "sim/checks/check.h"
#include "sim/cluster/cluster.h"
#include "sim/cluster/settings.h"
#include "sim/report/outcome.h"
#include "sim/report/report.h"

/* One invocation of `aurora-sim run`. */
struct run {
    const struct scenario *scenario;
    struct settings settings;
    uint64_t seed;
    size_t nodes;      /* number of nodes, or 0 for the scenario's default size or sizes */
    double duration_s; /* virtual duration of each world, or 0 for the scenario's default */
    const char *trace; /* trace file; worlds then run one at a time and append to it */
};

/* The parameters that vary between the worlds of a run. */
struct place {
    enum gossip_detector detector;
    double loss;
    size_t kind; /* index in the scenario's kinds or sizes */
    size_t nodes, repetition;
};

struct cell {
    const struct run *run;
    size_t index;
    struct outcome *out;
    struct place place; /* the world's parameters, set by cell_cluster */
};

/* The kinds of worlds that a scenario compares: an array of structs whose first field is a label
 * (const char *). */
struct kinds {
    const void *all;
    size_t bytes, count;
};
#define KINDS(array)                                              \
    {                                                             \
        array, sizeof(*(array)), sizeof(array) / sizeof(*(array)) \
    }

/* A summary figure for the whole run, aggregated from one measured value of every world. */
struct figure {
    const char *name;
    /* Aggregate function, such as grid_most. */
    double (*of)(const struct run *, const struct outcome *, size_t value);
    size_t value;
    const char *source; /* source of the reference value, or NULL if there is none */
    double reference;
};
#define FIGURES(...) ((const struct figure[]){__VA_ARGS__, {.name = NULL}})

struct scenario {
    const char *name;
    const char *what;   /* description for `aurora-sim list`, one line */
    const char *anchor; /* published result to compare with, and its source, one line; or NULL */
    size_t nodes;
    size_t nodes_least; /* smallest useful number of nodes; 0 means 1 */
    /* Approximate virtual duration of one world, or 0 if it varies. --duration overrides it. */
    double duration_s;
    /* The scenario ends when all steps are done, so --duration has no effect. */
    bool ends_itself;
    const struct taken *takes; /* settings that the scenario uses: TAKES(...) */
    /* Common settings that have no effect in this scenario, terminated by SETTINGS; or NULL. */
    const enum setting *ignores;
    /* Checks combinations of settings, for example that there are no more faulty nodes than nodes.
     * If they are invalid, writes a line to `error` that explains the mistake and how to correct
     * it, and returns false. NULL means that all combinations are valid. */
    bool (*fits)(const struct run *, char *error, size_t error_bytes);

    /* --- The worlds: one for each combination of detector, loss, kind and repetition --- */
    bool has_detectors; /* compare all three failure detectors unless the user chose one */
    /* Packet loss rates to compare unless the user set one, followed by -1. NULL means only the
     * rate that is set. */
    const double *losses;
    /* Cluster sizes to compare unless --nodes is given, followed by 0; or NULL. */
    const size_t *sizes;
    struct kinds kinds; /* kinds of worlds to compare; empty if all are alike */
    /* Run the cells in order of kind, starting with the largest worlds, so that the last cells to
     * finish are short. */
    bool has_largest_first;
    /* Returns the number of kinds of worlds, if it depends on settings; or NULL. */
    size_t (*count_kinds)(const struct run *);
    /* Changes the options of each world; or NULL. */
    void (*change)(const struct run *, struct cluster_options *);

    /* --- What happens in each world --- */
    /* If true, `live` must start the nodes and set the packet loss itself. Otherwise, it gets a
     * world that has been booted and has run for quiet_ms. */
    bool starts_itself;
    uint64_t quiet_ms;
    size_t values; /* number of values that `live` measures */
    void (*live)(struct cell *, struct cluster *);

    /* --- The report: a table with a row per world, figures, and whatever `tell` adds --- */
    /* Title and columns of the table with a row per world, or NULL. The first table of a report is
     * also written as CSV. */
    const char *sheet, *columns;
    const struct figure *figures;
    void (*tell)(const struct run *, const struct outcome *outcomes, struct report *);
    const char *note; /* explains how to read the results; or NULL */
};

/* All scenarios, in the order shown by `aurora-sim list`. Ends with NULL. */
extern const struct scenario *const scenarios[];
const struct scenario *scenario_find(const char *name); /* returns NULL if not found */
/* Sets the scenario's default settings. */
void scenario_settings(const struct scenario *, struct settings *);

static inline size_t run_nodes(const struct run *run)
{
    return run->nodes ? run->nodes : run->scenario->nodes;
}

static inline size_t run_repetitions(const struct run *run)
{
    return setting_count(&run->settings, SET_REPETITIONS);
}

static inline double run_duration_s(const struct run *run)
{
    return run->duration_s > 0 ? run->duration_s : run->scenario->duration_s;
}

/* --- Functions for scenarios --- */

/* Creates the cell's world, runs the scenario in it and frees it. */
void cell_live(struct cell *);
/* Returns the description of this kind of world, an item of scenario.kinds. */
const void *cell_kind(const struct cell *);
/* Returns the seed of a repetition. It is the same in all cells, so that detectors are compared
 * under the same conditions. */
uint64_t cell_seed(const struct cell *, size_t repetition);
/* Creates the cell's world with all nodes stopped. Its virtual time appears in the progress
 * line. */
struct cluster *cell_cluster(struct cell *);
/* Makes the network lose packets from now on, at the rate that this world (cell) tests. */
void cell_lose(const struct cell *, struct cluster *);
/* Returns true if nodes should know each other from the start: if SET_START says so, or by default
 * in large worlds. */
bool cell_is_known(const struct cell *, size_t nodes);
/* Starts all nodes and waits until they know each other. Returns false if this takes more than ten
 * minutes, and reports that with cell_late. */
bool cell_boot(struct cell *, struct cluster *);
/* Registers SET_PEERS peers, spread evenly over the nodes, then waits for 5 s. With heartbeat_ms >
 * 0, each peer has a client that sends heartbeats. */
void cell_populate(const struct cell *, struct cluster *, uint32_t ttl_s, uint64_t heartbeat_ms);
/* Waits until all nodes agree again and returns how many milliseconds that took. Returns INFINITY
 * and calls cell_late if the time limit is exceeded. */
double cell_settle(struct cell *, struct cluster *, uint64_t bound_ms);
/* Adds the world's checks, trace hash and steps to the outcome, and frees the world. */
void cell_end(struct cell *, struct cluster *);
/* Reports that something took too long, which violates the given invariant (I_NONE: none). Only the
 * first message is kept. */
void cell_late(struct cell *, enum invariant, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
/* Returns the invariant that is violated if the world does not converge: I6, or I_NONE if the
 * network is too bad to expect convergence. */
enum invariant cell_settle_rule(struct cluster *);
/* Marks all values as not measured, so that the report shows "-" instead of 0. */
void outcome_void(struct outcome *, const struct scenario *);

/* Runs `live` in a copy (fork) of this process and waits for it, so that many experiments can
 * continue from the same state of a world. `live` writes to the cell's own outcome and must call
 * cell_end for the world. Each copy counts the steps before the fork again. Returns false if the
 * copy crashed, which the outcome records. */
bool cell_branch(struct cell *, void (*live)(struct cell *, void *), void *context);

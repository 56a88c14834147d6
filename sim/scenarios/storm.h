// SPDX-License-Identifier: Apache-2.0
/* storm.h - one world in two phases: first the configured faults, while safety is checked; then all
 * faults end, and all nodes must agree within a time limit (bounds.h)
 *
 * Each kind of fault and each client is a Poisson process with its own random generator. Removing
 * one kind of fault therefore does not change the times of the others, which helps to reduce a
 * failing world to its cause. */
#pragma once

#include "sim/scenarios/limits.h"
#include "sim/scenarios/scenario.h"

/* Indices into outcome.value. */
enum storm_value {
    STORM_SECONDS = 0,  /* virtual duration of the whole world */
    STORM_CONVERGED_MS, /* from the end of the faults until all nodes agreed, or NAN */
    STORM_BOUND_MS,     /* time limit for convergence */
    STORM_FALSE_DEATHS, /* how many times any node declared a running one DEAD */
    STORM_BYTES_PER_NODE_S,
    STORM_LOOKED_AT, /* number of measurements of how soon nodes saw a new registration */
    STORM_VISIBLE_P50_MS,
    STORM_VISIBLE_P99_MS,
    STORM_VISIBLE_MAX_MS,
    STORM_MISROUTED_S, /* as in struct wrong_traffic */
    STORM_MISSING_S,
    /* First of the fault counters. A setting's counter is at STORM_FAULTS + setting - SET_CUT. */
    STORM_FAULTS,
    /* First of STORM_SAMPLES slots with the time of each sample for the plots, in seconds. */
    STORM_AT_S = STORM_FAULTS + SETTINGS - SET_CUT,
    STORM_RUNNING = STORM_AT_S + STORM_SAMPLES,
    /* Samples of how many live members a node sees: the minimum over all nodes. */
    STORM_ALIVE_LEAST = STORM_RUNNING + STORM_SAMPLES,
    STORM_PEERS_LEAST = STORM_ALIVE_LEAST + STORM_SAMPLES,
    STORM_PEERS_MOST = STORM_PEERS_LEAST + STORM_SAMPLES,
    STORM_VALUES = STORM_PEERS_MOST + STORM_SAMPLES
};

enum fault_severity {
    SEVERITY_NONE,     /* not a fault, or part of normal operation, such as a client that moves */
    SEVERITY_ORDINARY, /* one thing fails, and then recovers */
    SEVERITY_SEVERE,
    SEVERITY_DISHONEST,
};

enum fault_severity storm_severity(enum setting);
/* Adds the nodes of a second cluster if SET_ADDRESS_REUSE needs them. */
void storm_add_others(const struct run *, struct cluster_options *);
/* Faults hide each other, so this turns off most of those that the user has not set. */
void storm_omit_faults(struct settings *, struct random *);
/* Runs one world with random faults, and stores the measurements. */
void storm_live(struct cell *, struct cluster *);
/* Reports how often each fault occurred. */
void storm_tell_faults(const struct run *, const struct outcome *outcomes, struct report *);
